/**
 * A leader lets a follower commit ahead of it before its own barrier is committed (R8a). The follower then commits entries from
 * older epochs, which a log that ends in a newer epoch can still overwrite, as in oldEpochCommits.ts.
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/leader/followers.ts';
import type { ReadRounds } from '../../../actors/replication/leader/readRounds.ts';
import type { Epoch, NodeId } from '../../../protocol/epoch.ts';

export * from '../../../actors/replication/leader/followers.ts';

export class Followers extends real.Followers {
  readonly #ours: Core;
  readonly #ownEpoch: Epoch;

  constructor(core: Core, epoch: Epoch, reads: ReadRounds) {
    super(core, epoch, reads);
    this.#ours = core;
    this.#ownEpoch = epoch;
  }

  override feed(peer: NodeId): void {
    super.feed(peer);
    const { log, configuration } = this.#ours;
    const progress = this.progress.get(peer);
    if (!progress || progress.probing || progress.reading) return;
    const reached = configuration.reached((voter) =>
      this.#ours.isVoter(peer, voter) ? Number.POSITIVE_INFINITY : this.matchOf(voter),
    );
    const commit = Math.min(reached, log.durable);
    if (commit <= log.commit) return;
    const previous = log.positionAt(progress.next - 1);
    const news = {
      kind: 'append',
      epoch: this.#ownEpoch,
      previous,
      commit,
      readRound: 0,
      quiet: true,
      batch: null,
    } as const;
    this.#ours.send(peer, news);
  }
}
