/**
 * Read index: before it answers a linearizable read, the leader confirms with a majority that it still leads (PROTOCOL §6).
 *
 * - A read is confirmed only by a round that started after the read arrived, and only by a majority that names this epoch.
 * - The leader alone numbers the rounds. Clients have no influence on the counter.
 * - Concurrent reads share a round. The next round starts when the previous one is confirmed, or shortly after it started. With
 *   distant followers, rounds therefore overlap, and a read does not wait for an earlier round to finish.
 */
import type { Index, NodeId } from '../../../protocol/epoch.ts';
import type { Core } from '../core.ts';

export interface ConfirmedRead {
  readonly peer: NodeId;
  readonly nonce: number;
  readonly index: Index;
}
interface WaitingRead extends ConfirmedRead {
  readonly round: number;
}

/** The least time between overlapping rounds. A round on a local network is faster than this, so there they do not overlap. */
const apartMs = 5;

export class ReadRounds {
  /** The current round, which is included in every APPEND and PING. */
  round = 0;
  #begunAt = Number.NEGATIVE_INFINITY;
  readonly #core: Pick<Core, 'self' | 'configuration' | 'isVoter'>;
  /** The newest round that each peer has confirmed. */
  readonly #confirmed = new Map<NodeId, number>();
  /** The waiting reads, in round order. */
  #waiting: WaitingRead[] = [];

  constructor(core: Pick<Core, 'self' | 'configuration' | 'isVoter'>) {
    this.#core = core;
  }

  /** `index` is the read index, taken when the read arrived. */
  ask(peer: NodeId, nonce: number, index: Index): void {
    this.#waiting.push({ peer, nonce, index, round: this.round + 1 });
  }

  /** Starts the next round if reads are waiting for it and it is due. If this returns true, the caller must send the round. */
  begin(now: number): boolean {
    const oldest = this.#waiting[0]?.round ?? 0;
    const newest = this.#waiting.at(-1)?.round ?? 0;
    if (newest <= this.round || (oldest <= this.round && now - this.#begunAt < apartMs)) return false;
    this.round++;
    this.#begunAt = now;
    return true;
  }

  /** Records that an undamaged peer has confirmed `round` in this epoch. Returns the reads that may now be answered. */
  confirm(peer: NodeId, round: number): readonly ConfirmedRead[] {
    if (this.#waiting.length === 0) return [];
    this.#confirmed.set(peer, Math.max(round, this.#confirmed.get(peer) ?? 0));
    return this.settle();
  }

  settle(): readonly ConfirmedRead[] {
    const { self, configuration } = this.#core;
    const reached = configuration.reached((voter) => {
      if (this.#core.isVoter(self, voter)) return this.round;
      return this.#core.isVoter(voter.id, voter) ? (this.#confirmed.get(voter.id) ?? 0) : 0;
    });
    const left = this.#waiting.findIndex(({ round }) => round > reached);
    return this.#waiting.splice(0, left < 0 ? this.#waiting.length : left);
  }

  /** Forgets the peer's confirmation, because it may come back with another disk. */
  disconnected(peer: NodeId): void {
    this.#confirmed.delete(peer);
  }

  /** Called when leadership ends. Returns the waiting reads, which must be refused. */
  abandon(): readonly ConfirmedRead[] {
    return this.#waiting.splice(0);
  }
}
