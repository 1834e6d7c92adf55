/** A follower whose log ends inside a compacted batch takes that batch for one that it has (R136), and acknowledges all of it. */
import type { Batch } from '../../../protocol/formats/batch.ts';
import * as real from '../../../protocol/logicalLog.ts';

export * from '../../../protocol/logicalLog.ts';

export class LogicalLog extends real.LogicalLog {
  override has(batch: Batch): boolean {
    return batch.type === 'compacted' ? this.holds({ epoch: batch.epoch, index: batch.baseIndex }) : super.has(batch);
  }
}
