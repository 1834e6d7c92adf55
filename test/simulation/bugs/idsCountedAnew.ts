/**
 * A node whose log was reset counts ids from the first message that it has (R34). As leader, it assigns ids that earlier
 * messages already had.
 */

import type { Position } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import * as real from '../../../protocol/logicalLog.ts';

export * from '../../../protocol/logicalLog.ts';

export class LogicalLog extends real.LogicalLog {
  /** The number of messages that this node never had. */
  #unseen = 0;

  override get nextId(): number {
    return super.nextId - this.#unseen;
  }
  override replaceLog(previous: Position, batch: Batch): void {
    super.replaceLog(previous, batch);
    this.#unseen = batch.firstId - 1;
  }
  /** Accepts batches from other leaders unchanged. */
  override append(batch: Batch): void {
    const isOwn = batch.firstId !== super.nextId;
    const unseen = this.#unseen;
    this.#unseen = isOwn ? unseen : 0;
    super.append(batch);
    this.#unseen = isOwn ? 0 : unseen;
  }
}
