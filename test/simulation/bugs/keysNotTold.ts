/**
 * No key checkpoint is written, so idempotency keys are trimmed with their messages (R33). A leader that has only the retained
 * log treats a retry as a new write.
 */
import * as real from '../../../protocol/dedup/keyCheckpoint.ts';

export * from '../../../protocol/dedup/keyCheckpoint.ts';

export class KeyCheckpoint extends real.KeyCheckpoint {
  override add(): void {}
}
