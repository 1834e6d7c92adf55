/**
 * When each ready stream of a group became ready, as a Lamport time (R128). A group that gets its streams in another order, such as from a
 * checkpoint, sorts them by that.
 *
 * A stream's row usually tells the time, and always does for a plain job. So this stores only the times that differ from their rows.
 *
 * A checkpoint lists the stored times, and a restore logs the offsets from its backup as such times. Only the leader's order counts,
 * so the nodes need not agree on it.
 */
import type { Lamport } from '../../../protocol/epoch.ts';
import type { Position } from '../../schema/groupRows.ts';
import type { StreamId, StreamRow } from '../../schema/rows.ts';

/** Beyond this many, a group goes by the rows. That bounds its memory, and its part of a checkpoint. */
const maxStored = 2_000_000;

/** The earliest time at which the stream can have become ready. */
function timeInRow({ job, first, tail, count }: StreamRow, position: Position | undefined): Lamport {
  if (job) return Math.max(tail, job.since ?? 0);
  if (!position || position.count === 0) return first;
  return position.count === count - 1 ? tail : position.offset;
}

export class ReadyTimes {
  readonly stored = new Map<StreamId, Lamport>();

  /** The stream must be ready. */
  of(row: StreamRow, position: Position | undefined): Lamport {
    return this.stored.get(row.id) ?? timeInRow(row, position);
  }
  /** The same for a plain job that is waiting. */
  ofJob(id: StreamId): Lamport {
    return this.stored.get(id) ?? id + 1;
  }

  set(row: StreamRow, position: Position | undefined, since: Lamport): void {
    if (since === timeInRow(row, position)) this.delete(row.id);
    else if (this.stored.size < maxStored || this.stored.has(row.id)) this.stored.set(row.id, since);
  }
  /** Call this when the stream is no longer ready. */
  delete(id: StreamId): void {
    if (this.stored.size > 0) this.stored.delete(id);
  }
}
