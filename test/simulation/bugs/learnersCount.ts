/**
 * A leader counts replicas by node id and ignores which disk they are on (R31). The replacement for a lost disk is a learner
 * without a vote. It keeps the entries, but the next leader can be elected without asking it.
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/leader/followers.ts';
import type { Index } from '../../../protocol/epoch.ts';
import type { Voter } from '../../../protocol/membership/configuration.ts';

export * from '../../../actors/replication/leader/followers.ts';

export class Followers extends real.Followers {
  readonly #self: number;

  constructor(...args: ConstructorParameters<typeof real.Followers>) {
    super(...args);
    const core: Core = args[0];
    this.#self = core.self;
  }
  override matchOf(voter: Voter): Index {
    return voter.id === this.#self ? super.matchOf(voter) : (this.progress.get(voter.id)?.match ?? 0);
  }
}
