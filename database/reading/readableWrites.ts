/** What readers find in a batch, whether or not it has been compacted. */
import type { Batch } from '../../protocol/formats/batch.ts';
import { invariant } from '../../protocol/logicalLog.ts';
import { type LoggedWrite, loggedWriteOfStep } from '../schema/loggedWrites.ts';
import { streamWritesOf } from '../table/committed.ts';

/** The writes of a `streams` batch. In a compacted one, each live step stands for a write. */
export function readableWritesOf(batch: Batch): readonly LoggedWrite[] {
  if (!batch.compacted) return streamWritesOf(batch);
  return batch.compacted.steps.map((step) => {
    const write = loggedWriteOfStep(batch.bytes, step);
    if (write === 'malformed') invariant(false, 'R132', `batch ${batch.baseIndex} holds a malformed operation`);
    return write;
  });
}
