/** What a reader of a stream must read, and whether retention has removed any of it (R48, R50). */
import type { Lamport } from '../../protocol/epoch.ts';
import { lastOffsetOf, type StreamChunk } from '../schema/chunks.ts';
import type { Envelope } from '../schema/envelopes.ts';
import type { CopyPart, StreamId, StreamRow } from '../schema/rows.ts';
import type { StreamTable } from '../table/table.ts';

export interface StreamMessage extends Envelope {
  /** The number of messages that were appended to its own stream, up to and including this one. */
  readonly count: number;
}

/** The own messages of `row`, up to an offset. */
export interface Part {
  readonly row: StreamRow;
  readonly upTo: Lamport;
}

/** A stream consists of the parts that it inherits, oldest first, and then its own messages. Empty parts are left out. */
export function partsOf(table: Pick<StreamTable, 'sourceOf'>, stream: StreamRow): readonly Part[] {
  const parts: Part[] = [];
  let limit = stream.tail;
  for (let row: StreamRow | undefined = stream; row; row = table.sourceOf(row)) {
    if (row.count > 0 && row.id < limit) parts.unshift({ row, upTo: Math.min(limit, row.tail) });
    const { fork } = row.settings;
    limit = Math.min(limit, fork?.upTo ?? 0);
    // A rescue may have lost the source (R42). A row without messages stands in for it, so that reading it finds a gap.
    if (fork?.first && fork.first <= limit && !table.sourceOf(row))
      parts.unshift({ row: { ...row, id: 0, tail: 0, copy: null }, upTo: limit });
  }
  return parts;
}

/** The offset of the last truncated message. A fork inherits the truncation that its source had when it was made. */
export const cutOf = (table: Pick<StreamTable, 'sourceOf'>, stream: StreamRow): Lamport =>
  Math.max(0, ...partsOf(table, stream).map(({ row, upTo }) => Math.min(row.cut.offset, upTo)));

/** A stream's own messages after `after`, up to `tail`. The tail must come from a view of this node. */
export interface StreamRange {
  readonly id: StreamId;
  readonly after: Lamport;
  readonly tail: Lamport;
  /** The result has about this size, and at least one write. */
  readonly maxBytes: number;
  /** Selects the newest writes instead of the oldest: enough for `count` messages up to the offset `last`. */
  readonly backFrom?: { readonly last: Lamport; readonly count: number };
  /**
   * Later streams whose first writes are wanted too, by ascending id. The range must be the first write of its own stream. The result
   * may lack any of them.
   */
  readonly neighbours?: readonly StreamId[];
}

/** The range of a stream that was created with one message. */
export const rangeOfFirst = (id: StreamId): StreamRange => ({ id, after: id, tail: id + 1, maxBytes: 1 });

/** The index lists each part of a copy, and each reply, like a stream of its own, with one message. */
export const rangeOfPart = ({ at }: Pick<CopyPart, 'at'>): StreamRange => rangeOfFirst(at);

/** Where the stream's own messages after `after` are: in its copy, or in the log from its start on. */
export function rangeFor({ id, tail, copy }: StreamRow, after: Lamport, start: Lamport, maxBytes: number): StreamRange {
  const part = copy?.parts.find(({ last }) => last > after);
  return part ? rangeOfPart(part) : { id, after: Math.max(after, start - 1), tail, maxBytes };
}

/** Whether messages after `after` are missing before `chunk`, which is the first write that could still be read. */
export const hasGapBefore = (chunk: StreamChunk | undefined, after: Lamport): boolean =>
  chunk === undefined || (chunk.earlier > 0 && chunk.previous > after);

/**
 * The first chunks, up to a gap between them. Each part of the log is compacted at its own time, so a read that began before a
 * truncation or a deletion may find older messages without the newer ones (R144).
 */
export function upToGap(chunks: readonly StreamChunk[]): readonly StreamChunk[] {
  const gap = chunks.findIndex((chunk, i) => i > 0 && hasGapBefore(chunk, lastOffsetOf(chunks[i - 1] as StreamChunk)));
  return gap < 0 ? chunks : chunks.slice(0, gap);
}

/** Whether compaction may have removed something that `row` points to, given the stream's current row (R144). */
export function isOutdated(row: StreamRow, current: StreamRow | undefined): boolean {
  if (!current || current.cut.offset > row.cut.offset) return true;
  if (!row.copy) return false;
  const named = new Set(current.copy?.parts.map(({ at }) => at));
  return row.copy.parts.some(({ at }) => !named.has(at));
}

export function messagesIn(
  row: StreamRow,
  chunks: readonly StreamChunk[],
  after: Lamport,
  upTo: Lamport,
): StreamMessage[] {
  const found: StreamMessage[] = [];
  for (const { at, earlier, messages, time, due } of chunks)
    for (let i = Math.max(0, after - at); i < messages.length && at + i < upTo; i++)
      found.push({ row, offset: at + 1 + i, value: messages[i] as Buffer, time, due, count: earlier + 1 + i });
  return found;
}
