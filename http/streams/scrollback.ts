/** Reads a stream or a prefix backwards, for a client that wants its newest messages. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { StreamsFacade, StreamsView } from '../../actors/facade.ts';
import { HttpError, refusalOf } from '../../api/errors.ts';
import { withoutAnySpentLetters, withoutSpentLetters } from '../../database/decide/jobs/spentLetters.ts';
import { isOutdated, messagesIn, partsOf, rangeOfPart, type StreamMessage } from '../../database/reading/reading.ts';
import { streamSizes } from '../../database/schema/limits.ts';
import type { StreamRow } from '../../database/schema/rows.ts';
import { rangeBelow } from '../../database/table/streams/streamMap.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { pieceBytes } from '../load/limits.ts';
import { failureOf } from './answers.ts';
import { indexesAround, messagesBelow } from './prefixReader.ts';
import { firstPiece, offsetGone, unreadable } from './reader.ts';

/**
 * Returns up to `count` messages before an offset, oldest first. There are fewer if they are large, or if older ones have been
 * trimmed or truncated. An empty list always means the beginning of the stream.
 */
export async function messagesBefore(
  streams: StreamsFacade,
  view: StreamsView,
  stream: StreamRow,
  before: Lamport,
  count: number,
): Promise<readonly StreamMessage[] | HttpError> {
  let found: StreamMessage[] = [];
  const isFull = (): boolean => found.length >= count || firstPiece(found).length < found.length;
  const sources = partsOf(view.table, stream);
  let lacksPart = false;
  for (const { row, upTo } of sources.toReversed()) {
    const parts = [...(row.copy?.parts ?? [])];
    const after = Math.max(parts.at(-1)?.last ?? 0, view.start - 1, row.cut.offset);
    const last = Math.min(upTo, before - 1);
    if (last <= Math.max(row.id, row.cut.offset)) continue;
    const backFrom = { last, count: count - found.length };
    let chunks =
      last > after ? await streams.read({ id: row.id, after, tail: row.tail, maxBytes: pieceBytes, backFrom }) : [];
    if ('kind' in chunks) return refusalOf(chunks);
    found = [...messagesIn(stream, chunks, after, last), ...found];
    // The rest of a kept stream is in its copy (R51).
    for (
      let part = parts.pop();
      part && !isFull() && (!chunks[0] || chunks[0].previous <= part.last);
      part = parts.pop()
    ) {
      if ((parts.at(-1)?.last ?? 0) >= last) continue;
      chunks = await streams.read(rangeOfPart(part));
      if ('kind' in chunks) return refusalOf(chunks);
      lacksPart = chunks.length === 0;
      if (lacksPart) break;
      found = [...messagesIn(stream, chunks, row.cut.offset, last), ...found];
    }
    if (isFull() || chunks[0]?.earlier !== 0) break;
  }
  // A trim during these reads could have left a hole, and so could compaction (R144).
  const now = streams.view();
  if (now.kind !== 'view') return unreadable;
  // The row that stands in for a lost source has no id.
  const rows = [stream, ...sources.map(({ row }) => row).filter(({ id }) => id > 0)];
  const mayHaveHole = lacksPart || !isWhole(found, stream, before, count);
  if (now.start > view.start || (mayHaveHole && rows.some((row) => isOutdated(row, now.table.get(row.id))))) {
    const row = now.table.get(stream.id);
    return row ? messagesBefore(streams, now, row, before, count) : failureOf('notFound', stream.name);
  }
  if (lacksPart) return unreadable;
  if (found.length === 0 && stream.first > 0 && stream.first < before)
    return offsetGone(stream.name, 0, stream.cut.count > 0 ? 'truncated' : 'trimmed');
  return withoutSpentLetters(now.table, stream, firstPiece(found.slice(-count).reverse()).reverse());
}

/** Whether the messages themselves show that they are the last `count` before an offset, or all of those. */
function isWhole(messages: readonly StreamMessage[], stream: StreamRow, before: Lamport, count: number): boolean {
  const [first] = messages;
  if (!first || stream.settings.fork || messages.at(-1)?.offset !== Math.min(stream.tail, before - 1)) return false;
  const areEnough = messages.length >= count || first.count === stream.cut.count + 1;
  return areEnough && messages.every((message, i) => message.count === first.count + i);
}

const windowBytes = 128 * 1024;
const maxWindows = 64;

/**
 * The same for a prefix. It has no index, so this scans the log backwards, and gives up after some megabytes. Unless it has reached the
 * beginning, `previous` is the offset to continue before.
 */
export async function prefixMessagesBefore(
  streams: StreamsFacade,
  view: StreamsView,
  prefix: string,
  before: Lamport,
  count: number,
): Promise<{ readonly messages: readonly StreamMessage[]; readonly previous: Lamport | null } | HttpError> {
  // If the prefix has few streams, their rows say which part of the log can have messages.
  const { streams: some, rest } = view.table.streams.step(rangeBelow(prefix), streamSizes.sweepRows);
  const rows = some.flatMap(({ row }) =>
    !row.isDeleted && row.count > row.cut.count && row.first < before ? row : [],
  );
  const first = rest ? 1 : Math.min(...rows.map((row) => Math.max(row.id, row.first)));
  let previous = Math.min(before, 1 + (rest ? view.commit : Math.max(0, ...rows.map(({ tail }) => tail))));
  if (previous <= first) return { messages: [], previous: null };
  if (previous <= view.start) return offsetGone(`${prefix}*`, 0);
  const indexes = await indexesAround(streams, view, previous - 1);
  if (indexes instanceof HttpError) return indexes;

  const floor = Math.max(0, view.startIndex - 1);
  let found: StreamMessage[] = [];
  let [high, span] = [indexes.through, count];
  for (let i = 0; i < maxWindows && high > floor && previous > first && found.length < count; i++) {
    if (i > 0) await nextTurn();
    const read = await streams.scan(Math.max(floor, high - span), windowBytes);
    if ('kind' in read) return refusalOf(read);
    const batches = read.filter(({ baseIndex }) => baseIndex <= high);
    if (!batches[0]) return unreadable;
    // A window that falls short of `high` would leave a hole, so it is read again, with fewer entries.
    const isShort = (batches.at(-1)?.endIndex ?? 0) < high;
    span = Math.ceil(isShort ? span / 4 : span * 1.5);
    if (isShort) continue;
    // The log's start may lie inside a compacted batch.
    found = [
      ...withoutAnySpentLetters(view.table, messagesBelow(view, prefix, batches, view.start - 1, previous - 1)),
      ...found,
    ];
    high = batches[0].baseIndex - 1;
    previous = Math.min(previous, high > floor ? batches[0].baseLamport : view.start);
    if (firstPiece(found).length < found.length) break;
  }
  const messages = firstPiece(found.slice(-count).reverse()).reverse();
  if (messages.length < found.length) previous = messages[0]?.offset ?? previous;
  return { messages, previous: previous > first ? previous : null };
}
