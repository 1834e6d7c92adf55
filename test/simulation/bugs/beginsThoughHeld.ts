/**
 * A batch that may start a log replaces the whole log, even if the follower has the preceding entry (R34). The follower loses
 * the entries that it has acknowledged since.
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/follower.ts';
import type { FrameReceived } from '../../../actors/runtime/events.ts';
import type { Epoch, NodeId } from '../../../protocol/epoch.ts';

export * from '../../../actors/replication/follower.ts';

export class Follower extends real.Follower {
  readonly #ours: Core;

  constructor(core: Core, epoch: Epoch, leader: NodeId) {
    super(core, epoch, leader);
    this.#ours = core;
  }

  override append(received: FrameReceived<'append'>): void {
    const { previous, batch, begins } = received.frame;
    if (begins && batch) this.#ours.beginAnew(this.epoch, previous, batch);
    super.append(received);
  }
}
