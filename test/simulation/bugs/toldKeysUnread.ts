/**
 * A new leader accepts writes immediately, although its log has uncommitted key checkpoints (R33). If its log starts after the
 * messages with those keys, a retried write is appended again.
 */

import type { Index } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import * as real from '../../../protocol/logicalLog.ts';

export * from '../../../protocol/logicalLog.ts';

export class LogicalLog extends real.LogicalLog {
  /** Hides key checkpoints from a new leader, which is the only caller without a byte limit. */
  override batchesAfter(index: Index, maxBytes: number): readonly Batch[] | 'cold' {
    const batches = super.batchesAfter(index, maxBytes);
    const isAll = maxBytes === Number.POSITIVE_INFINITY && batches !== 'cold';
    return isAll ? batches.filter(({ type }) => type !== 'keys') : batches;
  }
}
