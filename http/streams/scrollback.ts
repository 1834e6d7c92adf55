/** Reads a stream backwards, for a client that wants its newest messages. */
import type { StreamsFacade, StreamsView } from '../../actors/facade.ts';
import type { Lamport } from '../../actors/protocol/epoch.ts';
import { messagesIn, partsOf, rangeOfPart, type StreamMessage } from '../../actors/protocol/streams/reading.ts';
import type { StreamRow } from '../../actors/protocol/streams/rows.ts';
import { type HttpError, refusalOf } from '../answer/errors.ts';
import { failureOf } from './answers.ts';
import { firstPiece, offsetGone, pieceBytes, unreadable } from './reader.ts';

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
  for (const { row, upTo } of partsOf(view.table, stream).toReversed()) {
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
      if (chunks.length === 0) return unreadable;
      found = [...messagesIn(stream, chunks, row.cut.offset, last), ...found];
    }
    if (isFull() || chunks[0]?.earlier !== 0) break;
  }
  // A trim during these reads could have left a hole.
  const now = streams.view();
  if (now.kind !== 'view') return unreadable;
  if (now.start > view.start) {
    const row = now.table.get(stream.id);
    return row ? messagesBefore(streams, now, row, before, count) : failureOf('notFound', stream.name);
  }
  if (found.length === 0 && stream.first > 0 && stream.first < before)
    return offsetGone(stream.name, 0, stream.cut.count > 0 ? 'truncated' : 'trimmed');
  return firstPiece(found.slice(-count).reverse()).reverse();
}
