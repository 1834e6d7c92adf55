/** A node's failures count only while it leads (R100). One that keeps crashing then takes the lead back after each rest. */
import * as real from '../../../protocol/election/ballot.ts';

export * from '../../../protocol/election/ballot.ts';

export class Ballot extends real.Ballot {
  override noteDropouts(): void {}
}
