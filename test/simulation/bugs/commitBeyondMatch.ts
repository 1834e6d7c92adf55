/**
 * A follower commits up to the leader's commit index wherever it has entries, not just as far as it has acknowledged in this
 * epoch (R8). It then commits a stale tail that the leader has not overwritten yet.
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/follower.ts';
import type { Epoch, NodeId } from '../../../protocol/epoch.ts';
import type { Ping } from '../../../protocol/formats/frames.ts';

export * from '../../../actors/replication/follower.ts';

export class Follower extends real.Follower {
  readonly #ours: Core;

  constructor(core: Core, epoch: Epoch, leader: NodeId) {
    super(core, epoch, leader);
    this.#ours = core;
  }

  override pinged(ping: Ping): void {
    super.pinged(ping);
    const { log } = this.#ours;
    const ends = log.batchesAfter(log.commit, Number.POSITIVE_INFINITY);
    if (ends === 'cold') return;
    const end = ends.findLast(({ endIndex }) => endIndex <= ping.commit)?.endIndex;
    if (end !== undefined) this.#ours.commitTo(end);
  }
}
