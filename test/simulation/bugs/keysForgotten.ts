/**
 * The deduplication table is not rebuilt from the recovered log (R10b, PROTOCOL §8). A client that retries after the leader has
 * restarted gets its message appended twice.
 */

import * as real from '../../../actors/store/startup.ts';
import { KeyTable } from '../../../protocol/dedup/keyTable.ts';

export * from '../../../actors/store/startup.ts';

export function recoverNode(input: real.RecoveryInput, done: (outcome: real.StartOutcome) => void): void {
  real.recoverNode(input, (outcome) => {
    if (outcome.kind === 'failed') return done(outcome);
    done({ ...outcome, recovered: { ...outcome.recovered, keys: new KeyTable(input.keyMemory) } });
  });
}
