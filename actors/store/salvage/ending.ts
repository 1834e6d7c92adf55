/**
 * The stream writes with which a salvaged log ends, just before the entry of the rescue (R42). Pure.
 *
 *   a checkpoint of the table --> the truncations, with what follows from them for jobs (R89)
 */
import { logWithFollowUps } from '../../../database/decide/jobs/followUps.ts';
import { encodedWriteOf, FollowUps } from '../../../database/decide/jobs/followUpWrites.ts';
import { type DecisionContext, momentAt, truncationOf } from '../../../database/decide/streams/lifetime.ts';
import { streamLimits } from '../../../database/schema/limits.ts';
import { Checkpoint } from '../../../database/table/checkpoint.ts';
import type { StreamTable } from '../../../database/table/table.ts';
import type { Epoch, Index } from '../../../protocol/epoch.ts';
import { type Batch, encodeBatch } from '../../../protocol/formats/batch.ts';
import type { EncodedWrite } from '../../../protocol/formats/write.ts';
import type { Cut } from './census.ts';

const ownWrite = { tag: { origin: 0, boot: 0, n: 0 }, seen: 0 };

/** Where the entries begin. `moment.at` is the Lamport time of the first one. */
export interface Opening {
  readonly epoch: Epoch;
  readonly index: Index;
  readonly nextId: number;
  readonly moment: DecisionContext;
  /** The log format of the batches. */
  readonly format: number;
}

/** Returns the checkpoint and the truncations. There is at least one batch. */
export function closingWrites(table: StreamTable, cuts: readonly Cut[], opening: Opening): Batch[] {
  const { epoch, nextId: firstId, format } = opening;
  let { index, moment } = opening;
  const batches: Batch[] = [];
  const append = (writes: readonly EncodedWrite[]): void => {
    const count = writes.reduce((sum, write) => sum + write.count, 0);
    const header = { epoch, type: 'streams', baseIndex: index, baseLamport: moment.at, firstId, count } as const;
    batches.push(encodeBatch(header, writes, null, format));
    index += count;
    moment = momentAt(moment, moment.at + count);
  };

  const draft = table.draft();
  const checkpoint = new Checkpoint(draft, table.sizes.partBytes);
  do append([encodedWriteOf(ownWrite, undefined, [{ head: checkpoint.nextPart(), messages: [] }], moment)]);
  while (!checkpoint.isComplete);

  for (const { id, point } of cuts) {
    // The follow-ups of an earlier truncation may have deleted the stream.
    const row = draft.get(id);
    if (!row) continue;
    const journal = new FollowUps(draft, streamLimits, moment, (steps, at) => draft.apply(steps, at));
    logWithFollowUps(journal, [{ head: truncationOf(row, point, moment.now), messages: [] }]);
    append(journal.finish());
  }
  return batches;
}
