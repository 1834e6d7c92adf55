/**
 * A new leader serves linearizable reads before its barrier (no-op entry) is committed (R6, PROTOCOL §6). It may not know the
 * previous leader's commit index yet, and so returns less than a client has already seen.
 */

import * as real from '../../../actors/replication/leader/leader.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { FrameOf } from '../../../protocol/formats/frames.ts';

export * from '../../../actors/replication/leader/leader.ts';

export class Leader extends real.Leader {
  override readIndex(peer: NodeId, question: Pick<FrameOf<'readIndex'>, 'nonce' | 'epoch'>): void {
    const { established } = this;
    this.established = true;
    super.readIndex(peer, question);
    this.established = established;
  }
}
