/**
 * A new leader knows the keys of committed entries, but not those of the uncommitted entries that it adopted (PROTOCOL §8). Such
 * a write is committed with the barrier, and its retry is appended again.
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/leader/deduplicator.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';

export * from '../../../actors/replication/leader/deduplicator.ts';

export class Deduplicator extends real.Deduplicator {
  constructor(core: Core, _uncommitted: readonly Batch[]) {
    super(core, []);
  }
}
