/**
 * A leader tells a follower to commit entries that are not yet on the leader's own disk (R8a). Only one disk of three has them,
 * and no other disk may ever get them.
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/leader/followers.ts';
import type { ReadRounds } from '../../../actors/replication/leader/readRounds.ts';
import type { Epoch } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';

export * from '../../../actors/replication/leader/followers.ts';

export class Followers extends real.Followers {
  readonly #ours: Core;

  constructor(core: Core, epoch: Epoch, reads: ReadRounds) {
    super(core, epoch, reads);
    this.#ours = core;
  }

  override feedAll(batch: Batch, origins: readonly number[]): void {
    this.durable(this.#ours.log.last.index);
    super.feedAll(batch, origins);
  }
}
