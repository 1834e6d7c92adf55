/** A read that the bucket fails finds nothing, which the client is told as 410 (R67). It would skip messages that exist. */

import * as real from '../../../actors/archive/history.ts';
import { ArchiveError, attempt, type Task } from '../../../actors/archive/tasks.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';

export * from '../../../actors/archive/history.ts';

export class History extends real.History {
  override *messagesAfter(afterId: number, maxBytes: number): Task<readonly Batch[]> {
    const batches = yield* attempt(super.messagesAfter(afterId, maxBytes));
    return batches instanceof ArchiveError ? [] : batches;
  }
}
