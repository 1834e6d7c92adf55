/**
 * A new leader knows the keys of committed entries, but not those of the uncommitted entries that it adopted (PROTOCOL §8). Such
 * a write is committed with the barrier, and its retry is appended again.
 */
import type { Core } from '../../../actors/pipeline/core.ts';
import * as real from '../../../actors/pipeline/keyDesk.ts';
import type { Batch } from '../../../actors/protocol/batch.ts';

export * from '../../../actors/pipeline/keyDesk.ts';

export class Deduplicator extends real.Deduplicator {
  constructor(core: Core, _uncommitted: readonly Batch[]) {
    super(core, []);
  }
}
