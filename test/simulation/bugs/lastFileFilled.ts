/**
 * No node reports that its disk is full (R-D2). Clients fill the last segment, which leaves no room for the entries of a trim.
 */
import * as real from '../../../protocol/election/ballot.ts';

export * from '../../../protocol/election/ballot.ts';

export class Ballot extends real.Ballot {
  constructor(input: real.BallotInput) {
    super(input);
    Object.defineProperty(this, 'diskFull', { get: () => false, set: () => undefined });
  }
}
