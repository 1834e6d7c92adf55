/**
 * Compacts a log while it is restored (R69). The chunks hold every write as it was made, which may be far more than the disks
 * ever held. So a first pass builds the tables that a node had at the point, and the copy leaves out what they call dead.
 */
import { Compaction } from '../../database/compaction/compaction.ts';
import type { Judge } from '../../database/compaction/judge.ts';
import { sweepNamedParts } from '../../database/compaction/namedParts.ts';
import type { Boundary } from '../../database/reading/archiveObject.ts';
import { streamSizes } from '../../database/schema/limits.ts';
import { CommittedStreams } from '../../database/table/committed.ts';
import { KeyTable } from '../../protocol/dedup/keyTable.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import type { Task } from '../archive/tasks.ts';
import { keyMemory } from '../node.ts';
import { startAt } from './points.ts';

/** Takes each batch in turn, and returns those that are to be written now. */
export type Compactor = (batch: Batch) => readonly Batch[];

/** `readLog` must visit all batches from the log's start to the point. */
export function* compactorAt(
  point: Boundary,
  segmentBytes: number,
  readLog: (visit: (batch: Batch) => void) => Task,
): Task<Compactor> {
  if (!point.configuration || point.configuration.horizon <= startAt(point)) return (batch) => [batch];
  const { horizon, tableFrom } = point.configuration;
  const streams = new CommittedStreams(streamSizes, tableFrom);
  const keys = new KeyTable(keyMemory);
  keys.knownFrom = startAt(point);
  yield* readLog((batch) => {
    keys.commit(batch);
    if (batch.configuration) keys.forgetShortLived(batch.configuration.shortKeyFloor);
    if (batch.baseIndex >= tableFrom) streams.commit(batch.copy());
  });
  const sweep = sweepNamedParts(streams.table, horizon);
  let step = sweep.next();
  while (!step.done) step = sweep.next();
  const judge: Judge = { table: streams.table, asOf: point.index, namedParts: step.value, keys: keys.policy };
  const compaction = new Compaction(Math.min(streamSizes.compactedBatchBytes, segmentBytes / 4));
  return (batch) => (batch.endIndex < horizon ? compaction.add(batch, judge) : [...compaction.finish(), batch]);
}
