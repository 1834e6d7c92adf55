/**
 * Estimates how much space the kept streams take, and how much a disk must leave free so that it can be trimmed (R38).
 *
 * The log frees space only at its start. Before the start can pass a kept message or the table's checkpoint, that must be written again at
 * the end. So freeing space needs space:
 *
 *   | the log | space for new data | space for removals | working space for a trim |
 *                                  |<---------------- the reserve ---------------->|
 *
 * In all, the reserve is up to four segments, plus a sixth of the kept data, between 400 and 1,400 bytes for each stream, and over
 * twice the values of the pending timers.
 */
import type { StreamSizes } from '../schema/limits.ts';
import { type StreamRow, unsettledBytesOf } from '../schema/rows.ts';

/** The sums that the stream table keeps. */
export interface TableSize {
  readonly size: number;
  readonly keptBytes: number;
  readonly copyOverhead: number;
  readonly copyAhead: number;
  readonly checkpointBytes: number;
}

/** What a copy needs besides the messages themselves. */
const overheadBytes = { stream: 80, message: 16 };
/** Cancelling a job and deleting its record logs about this much. */
const removalBytes = 200;
/** Where space is short, a stream is copied in this many parts. Each part needs a place in its row, so none should be tiny. */
const tightCopies = { parts: 8, minPartBytes: 1024 };

export const copyOverheadOf = ({ count, cut }: StreamRow): number =>
  count > cut.count ? overheadBytes.stream + overheadBytes.message * (count - cut.count) : 0;

export const tightPartBytesOf = (row: StreamRow, { partBytes }: StreamSizes): number =>
  Math.min(partBytes, Math.max(tightCopies.minPartBytes, Math.ceil(copyBytesOf(row) / tightCopies.parts)));

export const copyBytesOf = (row: StreamRow): number => unsettledBytesOf(row) + copyOverheadOf(row);

/** A part is filled up with later messages, whose old places are not free yet. This is the most that a stream can add in that way. */
export const copyAheadOf = (row: StreamRow, sizes: StreamSizes): number =>
  row.count > row.cut.count + 1 ? Math.min(unsettledBytesOf(row), tightPartBytesOf(row, sizes)) : 0;

/** The size of a log that holds only the kept streams and one checkpoint. */
export const liveBytesOf = ({ keptBytes, copyOverhead, checkpointBytes }: TableSize): number =>
  keptBytes + copyOverhead + checkpointBytes;

export const minLogPerKeptByte = 2;
/** Retention can hold the log at this size or above. In a smaller log, it would do little else than copy the kept streams. */
export const steadyLogBytesOf = (table: TableSize): number =>
  Math.ceil(Math.max(minLogPerKeptByte * table.keptBytes, 1.5 * liveBytesOf(table)));

/** Nothing but barriers, markers and the last entries of a trim may use this space. */
export const lastRoomOf = (segmentBytes: number): number => segmentBytes / 16;

/** With this much free space, a trim can go through the whole log, one segment at a time. */
export function workingRoomOf(table: TableSize, segmentBytes: number): number {
  const copies = table.keptBytes + table.copyOverhead;
  // The nodes' segments end at different entries, so some free theirs a step later. Copies can also be a little larger than what they free.
  const step = Math.min(copies, 2 * segmentBytes + table.copyAhead + copies / 32);
  return Math.ceil(segmentBytes / 4 + step + 1.25 * table.checkpointBytes);
}

/** A disk with less free space than this refuses new data. */
export function reserveOf(table: TableSize, segmentBytes: number): number {
  // Without streams, the rest of the last segment is enough.
  if (table.size === 0) return 0;
  const inFlight = segmentBytes / 2;
  // A crash can waste a checkpoint, and the nodes of a local cluster share one disk.
  const spare = table.checkpointBytes + Math.min(table.keptBytes + table.copyOverhead, segmentBytes);
  return workingRoomOf(table, segmentBytes) + inFlight + spare + removalBytes * table.size;
}

/** A full disk accepts data again with this much free space. The next step of a trim should not make it full again. */
export const roomToResumeOf = (reserve: number, segmentBytes: number): number =>
  reserve + Math.min(reserve / 3, 1.5 * segmentBytes);
