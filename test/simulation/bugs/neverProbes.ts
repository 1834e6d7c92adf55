/** No node ever starts a pre-vote (R13, R15), so the cluster stays without a leader. */
import * as real from '../../../protocol/election/ballot.ts';

export * from '../../../protocol/election/ballot.ts';

export class Ballot extends real.Ballot {
  override mayProbe(): boolean {
    return false;
  }
}
