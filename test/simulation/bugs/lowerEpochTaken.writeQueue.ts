/** The other half of lowerEpochTaken.ts: the write queue accepts batches from an older epoch after a promise (R3). */

import type { LogItem } from '../../../actors/store/segments/segments.ts';
import * as real from '../../../actors/store/writeQueue.ts';
import type { Epoch } from '../../../protocol/epoch.ts';

export * from '../../../actors/store/writeQueue.ts';

export class WriteQueue extends real.WriteQueue {
  override addBatch(ticket: number, _epoch: Epoch, item: LogItem): void {
    super.addBatch(ticket, Number.MAX_SAFE_INTEGER, item);
  }
}
