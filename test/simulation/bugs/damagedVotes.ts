/**
 * A node that has lost part of its log keeps voting (R-D3). Together with a node that was down it elects a leader, and no node
 * in that majority has the lost entries.
 */
import * as real from '../../../protocol/election/ballot.ts';

export * from '../../../protocol/election/ballot.ts';

export class Ballot extends real.Ballot {
  override get mayVote(): boolean {
    return this.bound;
  }
}
