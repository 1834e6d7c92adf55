/** One client's position in a stream. It returns every message once and in order, or says that some are gone (R50). */

import { isError, type StreamsFacade, type StreamsView } from '../../actors/facade.ts';
import { HttpError, refusalOf } from '../../api/errors.ts';
import { withoutSpentLetters } from '../../database/decide/jobs/spentLetters.ts';
import {
  hasGapBefore,
  isOutdated,
  messagesIn,
  type Part,
  partsOf,
  rangeFor,
  type StreamMessage,
  type StreamRange,
  upToGap,
} from '../../database/reading/reading.ts';
import { lastOffsetOf, type StreamChunk } from '../../database/schema/chunks.ts';
import { offsetText } from '../../database/schema/envelopes.ts';
import type { StreamRow } from '../../database/schema/rows.ts';
import { bytesOf } from '../../database/schema/steps.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { beginsInArchive } from '../load/archiveWait.ts';
import { pieceBytes } from '../load/limits.ts';
import { failureOf } from './answers.ts';

export interface Reader {
  /** The stream as of the last `refresh`, or null if this reads a prefix. */
  readonly row: StreamRow | null;
  /** Everything up to this offset has been returned. */
  readonly offset: Lamport;
  /** Whether the reader has returned all that was committed at the last `refresh`. */
  readonly isUpToDate: boolean;
  /** Whether no message will ever follow. */
  readonly isAtEnd: boolean;
  /** Whether `next` may have to wait for the archive. */
  readonly mayNeedArchive: boolean;
  /**
   * Calls `changed` after each commit that concerns the reader. While `isStalled`, it keeps no new messages in memory. Returns the
   * function that ends the subscription.
   */
  watch(changed: () => void, isStalled?: () => boolean): () => void;
  /** Catches up with this node's commit. Returns why reading cannot go on, if so. */
  refresh(): HttpError | undefined;
  next(): Promise<readonly StreamMessage[] | HttpError>;
}

/** Yields each range that must be read from the disk, and is resumed with what was found there. */
export type Reading<Result> = Generator<StreamRange, Result | HttpError, readonly StreamChunk[]>;

export async function readWith<Result>(streams: StreamsFacade, reading: Reading<Result>): Promise<Result | HttpError> {
  let step = reading.next();
  while (!step.done) {
    const chunks = await streams.read(step.value);
    if ('kind' in chunks) return refusalOf(chunks);
    step = reading.next(chunks);
  }
  return step.value;
}

export class StreamReader implements Reader {
  protected readonly streams: StreamsFacade;
  readonly #readBytes: number;
  row: StreamRow;
  #parts: readonly Part[];
  offset: Lamport;
  /** Messages that commits have handed to this reader, which saves reading them from the disk. */
  #fresh: StreamChunk[] = [];
  #freshBytes = 0;

  constructor(streams: StreamsFacade, view: StreamsView, row: StreamRow, after: Lamport, readBytes = pieceBytes) {
    this.#readBytes = readBytes;
    this.streams = streams;
    this.row = row;
    this.#parts = partsOf(view.table, row);
    this.offset = Math.min(after, row.tail);
  }

  get isUpToDate(): boolean {
    return this.offset >= this.row.tail;
  }
  get isAtEnd(): boolean {
    return this.isUpToDate && this.row.isClosed;
  }
  get mayNeedArchive(): boolean {
    const view = this.streams.view();
    if (isError(view) || this.offset + 1 >= view.localStart) return false;
    const row = this.#parts.find(({ upTo }) => upTo > this.offset)?.row;
    return row !== undefined && !this.#freshOf(row) && beginsInArchive(view, rangeFor(row, this.offset, view.start, 1));
  }

  watch(changed: () => void, isStalled?: () => boolean): () => void {
    return this.streams.watch(this.row.id, (chunk) => {
      if (isStalled?.()) this.#dropFreshUpTo(Number.POSITIVE_INFINITY);
      else if (chunk && chunk.messages.length > 0 && this.#freshBytes < pieceBytes) {
        this.#fresh.push(chunk);
        this.#freshBytes += bytesOf(chunk.messages);
      }
      changed();
    });
  }

  refresh(): HttpError | undefined {
    const view = this.streams.view();
    if (isError(view)) return refusalOf(view);
    const row = this.#rowIn(view);
    if (row instanceof HttpError) return row;
    this.row = row;
    this.#parts = partsOf(view.table, row);
    return undefined;
  }
  #rowIn({ table }: StreamsView): StreamRow | HttpError {
    const row = table.get(this.row.id);
    return row && !row.isDeleted ? row : failureOf(row ? 'deleted' : 'notFound', this.row.name);
  }

  /** Returns the next messages. The list is empty only if the reader is up to date. */
  next(): Promise<readonly StreamMessage[] | HttpError> {
    return readWith(this.streams, this.reading());
  }

  /** `next` without promises, so that the simulator can run it in virtual time. */
  *reading(): Reading<readonly StreamMessage[]> {
    for (const { row, upTo } of this.#parts) {
      if (upTo <= this.offset) continue;
      if (row.cut.offset > this.offset) return offsetGone(this.row.name, this.offset, 'truncated');
      const chunks = this.#freshOf(row) ?? (yield* this.#read(row));
      if (chunks instanceof HttpError) return chunks;
      const messages = firstPiece(messagesIn(this.row, chunks, this.offset, upTo));
      this.offset = messages.at(-1)?.offset ?? upTo;
      this.#dropFreshUpTo(this.offset);
      if (messages.length === 0) continue;
      const view = this.streams.view();
      return isError(view) ? refusalOf(view) : withoutSpentLetters(view.table, row, messages);
    }
    this.offset = this.row.tail;
    return [];
  }

  /** The fresh chunks that continue from this reader's offset. A commit may have been missed, for example while it was stalled. */
  #freshOf(row: StreamRow): readonly StreamChunk[] | undefined {
    const chunks: StreamChunk[] = [];
    let tail = this.offset;
    for (const chunk of row === this.row ? this.#fresh : []) {
      if (chunk.at >= row.tail || hasGapBefore(chunk, tail)) break;
      if (lastOffsetOf(chunk) <= tail) continue;
      chunks.push(chunk);
      tail = lastOffsetOf(chunk);
    }
    return chunks.length > 0 ? chunks : undefined;
  }
  /** Later chunks must stay. Otherwise a reader that is a little late would have to go to the disk, and fall further behind. */
  #dropFreshUpTo(offset: Lamport): void {
    this.#fresh = this.#fresh.filter((chunk) => lastOffsetOf(chunk) > offset);
    this.#freshBytes = this.#fresh.reduce((sum, { messages }) => sum + bytesOf(messages), 0);
  }

  /** Loss is judged by the committed start, and never by which files this node happens to have. */
  *#read(row: StreamRow): Reading<readonly StreamChunk[]> {
    const before = this.streams.view();
    if (isError(before)) return refusalOf(before);
    const asked = before.table.get(row.id) ?? row;
    const range = rangeFor(asked, this.offset, before.start, this.#readBytes);
    const chunks = range.after < range.tail ? yield range : [];
    if (!hasGapBefore(chunks[0], this.offset)) return upToGap(chunks);
    const view = this.streams.view();
    if (isError(view)) return refusalOf(view);
    // A trim or compaction may have removed what was deleted or truncated meanwhile. The reader must be told of that cause (R144).
    const current = this.#rowIn(view);
    if (current instanceof HttpError) return current;
    if (current.cut.offset > this.offset) return offsetGone(this.row.name, this.offset, 'truncated');
    // A kept stream may have moved to a new copy during the read.
    if (view.start > before.start || isOutdated(asked, view.table.get(row.id) ?? asked)) return yield* this.#read(row);
    return this.offset + 1 >= view.start ? unreadable : offsetGone(this.row.name, this.offset);
  }
}

/** Reads what is left of a stream. It passes over the messages that are deleted or truncated before it gets them (R144). */
export class SkippingReader extends StreamReader {
  override *reading(): Reading<readonly StreamMessage[]> {
    for (;;) {
      const messages = yield* super.reading();
      if (!(messages instanceof HttpError)) return messages;
      const view = this.streams.view();
      if (isError(view)) return messages;
      const { id, tail } = this.row;
      const removedTo = Math.min(tail, view.table.get(id)?.cut.offset ?? tail);
      if (removedTo <= this.offset) return messages;
      this.offset = removedTo;
    }
  }
}

export const unreadable = new HttpError('LOG_NOT_CAUGHT_UP', 'this node cannot read that part of its log');
export const offsetGone = (stream: string, after: Lamport, how = 'trimmed'): HttpError =>
  new HttpError('OFFSET_GONE', `messages after ${offsetText(after)} have been ${how}`, { stream });

/** Each message counts this much more, so that a piece of tiny messages stays small in envelopes too. */
const envelopeBytes = 64;

/** The first messages that fit into a piece, and at least one. */
export function firstPiece(messages: StreamMessage[]): StreamMessage[] {
  let bytes = 0;
  const over = messages.findIndex(({ value }, i) => {
    bytes += value.length + envelopeBytes;
    return i > 0 && bytes > pieceBytes;
  });
  return over < 0 ? messages : messages.slice(0, over);
}
