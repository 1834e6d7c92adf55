/**
 * A late APPEND truncates everything after it, although the follower already has an entry with the same index and epoch and must
 * keep it (R7). The follower loses the entries that it has acknowledged since.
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
    const { log } = this.#ours;
    const { batch, previous } = received.frame;
    if (batch && log.holds(previous) && log.last.index > previous.index) log.cutAfter(previous.index);
    super.append(received);
  }
}
