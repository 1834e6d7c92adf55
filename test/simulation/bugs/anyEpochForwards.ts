/**
 * A leader appends a forwarded write that was addressed to an earlier epoch (R24). Meanwhile the origin has seen a later barrier
 * commit without the write, and has resent it (R10a), so it is appended twice.
 */

import * as real from '../../../actors/replication/leader/leader.ts';
import type { Epoch, NodeId } from '../../../protocol/epoch.ts';
import type { ForwardedWrite } from '../../../protocol/formats/frames.ts';

export * from '../../../actors/replication/leader/leader.ts';

export class Leader extends real.Leader {
  override forwarded(origin: NodeId, _epoch: Epoch, writes: readonly ForwardedWrite[]): void {
    super.forwarded(origin, this.epoch, writes);
  }
}
