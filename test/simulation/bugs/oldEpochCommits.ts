/**
 * A leader commits any entry that a majority holds, even from an older epoch (R9). A log that ends in a newer epoch can still
 * overwrite such an entry. See figure 8 of the Raft paper (Ongaro and Ousterhout 2014).
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/leader/leader.ts';
import type { FrameReceived } from '../../../actors/runtime/events.ts';

export * from '../../../actors/replication/leader/leader.ts';

export class Leader extends real.Leader {
  readonly #ours: Core;

  constructor(...args: ConstructorParameters<typeof real.Leader>) {
    super(...args);
    this.#ours = args[0];
  }

  override acknowledged(received: FrameReceived<'ack'>): void {
    super.acknowledged(received);
    const { log, configuration } = this.#ours;
    const reached = configuration.reached((voter) => this.followers.matchOf(voter));
    if (reached > log.commit) this.#ours.commitTo(reached);
  }
}
