/**
 * A promise is given to a node id, not to the disk that asked for it (R31). A lost disk that returns and its replacement can
 * then both win the same epoch.
 */
import * as real from '../../../protocol/election/ballot.ts';

export * from '../../../protocol/election/ballot.ts';

export class Ballot extends real.Ballot {
  override hasPromisedTo(): boolean {
    return true;
  }
}
