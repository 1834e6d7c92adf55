/**
 * The read index is the leader's own commit index, and ignores what followers were allowed to commit ahead of it (R6a). A client
 * of such a follower has already seen more.
 */

import * as real from '../../../actors/replication/leader/leader.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { FrameOf } from '../../../protocol/formats/frames.ts';

export * from '../../../actors/replication/leader/leader.ts';

export class Leader extends real.Leader {
  override readIndex(peer: NodeId, question: Pick<FrameOf<'readIndex'>, 'nonce' | 'epoch'>): void {
    // The request itself causes a commit notice, which would raise a plain zero again.
    Object.defineProperty(this.followers, 'highestEarlyCommit', { get: () => 0, set: () => {} });
    super.readIndex(peer, question);
  }
}
