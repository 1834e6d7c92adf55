/** Answers the leader's read index requests, once a majority has confirmed that it still leads (readRounds.ts). */
import type { Epoch, Index, NodeId } from '../../../protocol/epoch.ts';
import { tell } from '../../runtime/system.ts';
import type { Core } from '../core.ts';
import type { Followers } from './followers.ts';
import type { ConfirmedRead, ReadRounds } from './readRounds.ts';

/** Marks the read rounds that admin requests wait for. No read has a negative nonce. */
const adminNonce = -1;

export class Reads {
  readonly rounds: ReadRounds;
  readonly #core: Core;
  readonly #epoch: Epoch;
  readonly #followers: Followers;
  readonly #onAdminConfirmed: () => void;

  constructor(core: Core, epoch: Epoch, rounds: ReadRounds, followers: Followers, onAdminConfirmed: () => void) {
    this.rounds = rounds;
    this.#core = core;
    this.#epoch = epoch;
    this.#followers = followers;
    this.#onAdminConfirmed = onAdminConfirmed;
  }

  /** If the leader and the requesting follower form a majority in this epoch, no confirmation round is needed (R6a). */
  ask(peer: NodeId, nonce: number, epoch: Epoch | null): void {
    const index = Math.max(this.#core.log.commit, this.#followers.highestEarlyCommit);
    if (epoch === this.#epoch && this.#isMajorityWith(peer)) this.#serve([{ peer, nonce, index }]);
    else this.#awaitRound(peer, nonce, index);
  }

  askForAdmin(): void {
    this.#awaitRound(this.#core.self, adminNonce, 0);
  }

  /** A peer has confirmed a read round, with an ACK or PING in this epoch. */
  confirmed(peer: NodeId, round: number): void {
    if (this.#followers.progress.get(peer)?.learner === false) this.#serve(this.rounds.confirm(peer, round));
  }

  refuse(peer: NodeId, nonce: number): void {
    if (peer === this.#core.self) tell(this.#core.scope, 'sessions', { type: 'readIndex.refused', nonce });
    else this.#core.send(peer, { kind: 'readIndexNo', nonce });
  }

  /** Refuses the waiting reads when leadership ends. */
  end(): void {
    for (const { peer, nonce } of this.rounds.abandon()) if (nonce !== adminNonce) this.refuse(peer, nonce);
  }

  #isMajorityWith(peer: NodeId): boolean {
    const core = this.#core;
    return core.configuration.decides((voter) => core.isVoter(core.self, voter) || core.isVoter(peer, voter));
  }

  #awaitRound(peer: NodeId, nonce: number, index: Index): void {
    this.rounds.ask(peer, nonce, index);
    this.#beginRound();
  }

  #beginRound(): void {
    if (!this.rounds.begin(this.#core.clock.now())) return;
    for (const peer of this.#followers.progress.keys()) this.#followers.probe(peer);
    this.#serve(this.rounds.settle());
  }

  #serve(reads: readonly ConfirmedRead[]): void {
    const { self, scope } = this.#core;
    const epoch = this.#epoch;
    for (const { peer, nonce, index } of reads) {
      if (peer !== self) this.#core.send(peer, { kind: 'readIndexOk', nonce, epoch, index });
      else if (nonce === adminNonce) this.#onAdminConfirmed();
      else tell(scope, 'sessions', { type: 'readIndex.confirmed', nonce, epoch, index });
    }
    this.#beginRound();
  }
}
