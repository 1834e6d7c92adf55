/**
 * Votes are counted by node id, not by disk (R31). A wiped voter has forgotten its promises and its log, and can form a majority
 * with a node that never had the committed entries.
 */

import * as real from '../../../protocol/election/peerTable.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { Incarnation } from '../../../protocol/membership/configuration.ts';

export * from '../../../protocol/election/peerTable.ts';

export class PeerTable extends real.PeerTable {
  override diskOf(id: NodeId): Incarnation | undefined {
    return this.configuration.voters.find((voter) => voter.id === id)?.disk;
  }
}
