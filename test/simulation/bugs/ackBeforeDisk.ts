/**
 * A follower acknowledges entries when it receives them, before they are durable (R8). A power cut then loses entries that the
 * leader has already counted.
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/follower.ts';
import type { FrameReceived } from '../../../actors/runtime/events.ts';
import type { Epoch, NodeId } from '../../../protocol/epoch.ts';
import { early } from './early.ts';

export * from '../../../actors/replication/follower.ts';

export class Follower extends real.Follower {
  readonly #ours: Core;

  constructor(core: Core, epoch: Epoch, leader: NodeId) {
    super(core, epoch, leader);
    this.#ours = core;
  }

  override append(received: FrameReceived<'append'>): void {
    super.append(received);
    early(this.#ours, () => super.persisted());
  }
}
