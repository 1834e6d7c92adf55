/**
 * A response to an earlier read index round counts for the current round (PROTOCOL §6). Responses that were in flight when the
 * leader was deposed let it serve a stale read. etcd had this bug, because a retry reused its old request id.
 */

import * as real from '../../../actors/replication/leader/readRounds.ts';
import type { NodeId } from '../../../protocol/epoch.ts';

export * from '../../../actors/replication/leader/readRounds.ts';

export class ReadRounds extends real.ReadRounds {
  override confirm(peer: NodeId, _round: number): readonly real.ConfirmedRead[] {
    return super.confirm(peer, this.round);
  }
}
