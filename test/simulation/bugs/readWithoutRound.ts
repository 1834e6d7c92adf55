/**
 * A leader serves a linearizable read without a read index round to confirm that it still leads (PROTOCOL §6). If it is
 * partitioned, it returns the state from before the others elected a new leader.
 */
import * as real from '../../../actors/replication/leader/readRounds.ts';

export * from '../../../actors/replication/leader/readRounds.ts';

/** The leader's own confirmation counts as a majority. */
export class ReadRounds extends real.ReadRounds {
  constructor({ self, configuration }: ConstructorParameters<typeof real.ReadRounds>[0]) {
    super({ self, configuration, isVoter: () => true });
  }
}
