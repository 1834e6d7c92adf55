/**
 * A leader appends a forwarded write that was addressed to an earlier epoch (R24). Meanwhile the origin has seen a later barrier
 * commit without the write, and has resent it (R10a), so it is appended twice.
 */

import type { Epoch, NodeId } from '../../../actors/protocol/epoch.ts';
import type { ForwardedWrite } from '../../../actors/protocol/formats/frames.ts';
import * as real from '../../../actors/replication/leader/leader.ts';

export * from '../../../actors/replication/leader/leader.ts';

export class Leader extends real.Leader {
  override forwarded(origin: NodeId, _epoch: Epoch, writes: readonly ForwardedWrite[]): void {
    super.forwarded(origin, this.epoch, writes);
  }
}
