/**
 * One client's position in all streams below a prefix. It uses no index, but scans the log. So it returns only the streams' own
 * messages, in log order, and only as far back as the log's start. A trim is an error only if it removed a message that the reader
 * would have returned. Truncated messages are left out, like those of deleted streams.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isError, type StreamsFacade, type StreamsView } from '../../actors/facade.ts';
import { HttpError, refusalOf } from '../../api/errors.ts';
import { withoutAnySpentLetters } from '../../database/decide/jobs/spentLetters.ts';
import { readableWritesOf } from '../../database/reading/readableWrites.ts';
import { hasGapBefore, isOutdated, messagesIn, type StreamMessage } from '../../database/reading/reading.ts';
import { streamSizes } from '../../database/schema/limits.ts';
import type { StreamRow } from '../../database/schema/rows.ts';
import { type NameRange, rangeBelow } from '../../database/table/streams/streamMap.ts';
import type { Index, Lamport } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { pieceBytes } from '../load/limits.ts';
import { firstPiece, offsetGone, type Reader, unreadable } from './reader.ts';

/** One call scans at most this much, and may then return nothing but a later offset. */
const maxScanBytes = 16 * 1024 * 1024;

export class PrefixReader implements Reader {
  readonly row = null;
  readonly isAtEnd = false;
  readonly #streams: StreamsFacade;
  readonly #prefix: string;
  readonly #upTo: Lamport;
  #view: StreamsView;
  offset: Lamport;
  /** The entries up to this index are all at or before `offset`. Null until it has been searched for. */
  #index: Index | null = null;

  constructor(
    streams: StreamsFacade,
    view: StreamsView,
    prefix: string,
    after: Lamport,
    upTo = Number.POSITIVE_INFINITY,
  ) {
    this.#upTo = upTo;
    this.#streams = streams;
    this.#prefix = prefix;
    this.#view = view;
    this.offset = after;
  }

  get isUpToDate(): boolean {
    return this.offset >= Math.min(this.#view.commit, this.#upTo);
  }
  get mayNeedArchive(): boolean {
    const { start, localStart } = this.#view;
    if (start === localStart || this.offset + 1 >= localStart) return false;
    const { rows, rest } = this.#step(localStart, rangeBelow(this.#prefix));
    return rows.length > 0 || rest !== null;
  }
  watch(changed: () => void): () => void {
    return this.#streams.watch(this.#prefix, changed);
  }
  refresh(): HttpError | undefined {
    const view = this.#streams.view();
    if (isError(view)) return refusalOf(view);
    this.#view = view;
    return undefined;
  }

  async next(): Promise<readonly StreamMessage[] | HttpError> {
    for (let scanned = 0; scanned < maxScanBytes && !this.isUpToDate;) {
      if (scanned > 0) await nextTurn(); // Batches that are in memory arrive at once, so a scan would hold up heartbeats.
      const refusal = this.offset + 1 < this.#view.start && (await this.#skipToStart());
      if (refusal) return refusal;
      if (this.#index === null && this.offset + 1 < this.#view.localStart) await this.#skipToOldestStream();
      if (this.isUpToDate) break;
      const index = this.#index ?? (await indexAt(this.#streams, this.#view, this.offset));
      if (index instanceof HttpError) return index;
      const batches = await this.#streams.scan(index, pieceBytes);
      if ('kind' in batches) return refusalOf(batches);
      const last = batches.at(-1);
      if (!last) return this.refresh() ?? (this.offset + 1 < this.#view.start ? this.next() : unreadable);
      // If the node has discarded its table meanwhile (R134), the old one lacks the streams of these batches.
      const view = this.#streams.view();
      if (isError(view)) return refusalOf(view);
      const all = messagesBelow(view, this.#prefix, batches, this.offset, this.#upTo);
      const messages = firstPiece(all);
      this.offset =
        messages.length < all.length ? (messages.at(-1)?.offset ?? 0) : Math.min(last.endLamport, this.#upTo);
      this.#index = batches.findLast(({ endLamport }) => endLamport <= this.offset)?.endIndex ?? index;
      if (messages.length > 0) return withoutAnySpentLetters(view.table, messages);
      for (const { bytes } of batches) scanned += bytes.length;
    }
    return [];
  }

  /** The streams that may have messages between the offset and `end`. A stream's id is the time of its creation. */
  async *#changedBefore(end: Lamport): AsyncIterable<readonly StreamRow[]> {
    for (let range: NameRange | null = rangeBelow(this.#prefix); range;) {
      const { rows, rest } = this.#step(end, range);
      yield rows;
      range = rest;
      if (rest) await nextTurn();
    }
  }
  #step(end: Lamport, range: NameRange): { readonly rows: StreamRow[]; readonly rest: NameRange | null } {
    const { streams, rest } = this.#view.table.streams.step(range, streamSizes.sweepRows);
    const mayHave = ({ isDeleted, id, count, cut, tail }: StreamRow): boolean =>
      !isDeleted && count > cut.count && id < end && tail > this.offset;
    return { rows: streams.map(({ row }) => row).filter(mayHave), rest };
  }

  /** Skips the part of the archive that is older than all of the streams. For new streams, that is all of it. */
  async #skipToOldestStream(): Promise<void> {
    let oldest = this.#view.localStart;
    for await (const rows of this.#changedBefore(oldest)) oldest = Math.min(oldest, ...rows.map(({ id }) => id));
    this.offset = Math.max(this.offset, oldest - 1);
  }

  /** Moves to the log's start, unless one of the streams had a message between the offset and there (R50). */
  async #skipToStart(): Promise<HttpError | undefined> {
    const { start } = this.#view;
    const gone = offsetGone(`${this.#prefix}*`, this.offset);
    for await (const changed of this.#changedBefore(start)) {
      if (changed.some(({ tail }) => tail < start)) return gone;
      for (const row of changed) {
        const { id, tail, cut } = row;
        const chunks = await this.#streams.read({ id, after: start - 1, tail, maxBytes: 1 });
        if ('kind' in chunks) return refusalOf(chunks);
        const [first] = chunks;
        if (!hasGapBefore(first, Math.max(this.offset, cut.offset))) continue;
        // Another trim may have overtaken this read, and so may compaction (R144).
        const refusal = this.refresh();
        if (refusal) return refusal;
        if (this.#view.start > start || isOutdated(row, this.#view.table.get(id))) return this.#skipToStart();
        return first ? gone : unreadable;
      }
    }
    this.offset = start - 1;
    this.#index = null;
    return undefined;
  }
}

/** The entries up to `before` lie at or before an offset, and those after `through` lie beyond it. */
interface IndexesAround {
  readonly before: Index;
  readonly through: Index;
}

/**
 * Finds the batch of an offset by a binary search. Every entry takes at least one Lamport time, which narrows it down if the offset is
 * recent. Both bounds hold even if a later scan finds other batches there, because one of the two is compacted and the other is not.
 */
export async function indexesAround(
  streams: StreamsFacade,
  view: StreamsView,
  offset: Lamport,
): Promise<IndexesAround | HttpError> {
  const { commit, commitIndex, startIndex, localStart, localStartIndex } = view;
  const firstIndex = offset + 1 >= localStart ? localStartIndex : startIndex;
  let low = Math.max(firstIndex - 1, commitIndex - (commit - offset));
  let through = commitIndex;
  for (let high = commitIndex; low < high;) {
    const batches = await streams.scan(Math.floor((low + high) / 2), 1);
    if ('kind' in batches) return refusalOf(batches);
    const [batch] = batches;
    if (!batch) break;
    if (batch.endLamport <= offset) low = batch.endIndex;
    else {
      high = batch.baseIndex - 1;
      through = Math.min(through, batch.endIndex);
    }
  }
  return { before: low, through };
}

/** The end of the batches that lie at or before an offset. */
export async function indexAt(streams: StreamsFacade, view: StreamsView, offset: Lamport): Promise<Index | HttpError> {
  const indexes = await indexesAround(streams, view, offset);
  return indexes instanceof HttpError ? indexes : indexes.before;
}

/** The messages of a prefix that these batches hold between two offsets. */
export function messagesBelow(
  { table }: { readonly table: Pick<StreamsView['table'], 'named'> },
  prefix: string,
  batches: readonly Batch[],
  after: Lamport,
  upTo: Lamport,
): StreamMessage[] {
  const found: StreamMessage[] = [];
  for (const { steps, firstAt } of batches.flatMap(readableWritesOf)) {
    let next = firstAt;
    for (const { head, messages } of steps) {
      const at = next;
      next += 1 + messages.length;
      if (head.kind !== 'append' || !head.name.startsWith(prefix)) continue;
      const row = table.named(head.name);
      if (row?.id !== head.id || row.isDeleted) continue;
      const chunk = { at, previous: head.previous, earlier: head.earlier, time: head.time, due: head.due, messages };
      found.push(...messagesIn(row, [chunk], Math.max(after, row.cut.offset), upTo));
    }
  }
  return found;
}
