/**
 * Replication pacing: under sustained load, a frame that nobody is waiting for is delayed by up to `maxDelayMs`. A commit needs
 * only a majority, so the other followers get several batches at a time (peers/outbox.ts), for one send, one wake-up and one
 * fsync. Commit notices ride on the next batch.
 *
 * - For each node with writes in the batch, a majority that includes that node and the leader gets the batch immediately (R8a).
 *   The fastest followers complete the majority: those that acknowledged the most, and did so first. A follower that stalls is
 *   therefore replaced after one delay.
 * - A follower with readers gets everything immediately. It shows that it has them by asking for a read index.
 * - Pacing changes when frames are sent, never what is committed. To the protocol it looks like a slightly slower network.
 *
 * The delay is at most 5 ms, and is included in the replication latency.
 */
import type { NodeId } from '../../../protocol/epoch.ts';
import type { Progress } from '../../../protocol/progress.ts';
import type { Core } from '../core.ts';

export const maxDelayMs = 5;
/** Load is sustained after this many batches in a row, each within `maxGapMs` of the previous one. */
const minStreak = 16;
const maxGapMs = 2 * maxDelayMs;
/** How long a follower is assumed to have readers after it said so. It repeats that four times as often (follower.ts). */
const readersMs = 1000;

type Known = Pick<Progress, 'match' | 'movedAt' | 'learner' | 'readAt'>;

export class Pacing {
  readonly #core: Pick<Core, 'self' | 'configuration' | 'isVoter'>;
  readonly #followers: ReadonlyMap<NodeId, Known>;
  #streak = 0;
  #appendedAt = Number.NEGATIVE_INFINITY;

  constructor(core: Pick<Core, 'self' | 'configuration' | 'isVoter'>, followers: ReadonlyMap<NodeId, Known>) {
    this.#core = core;
    this.#followers = followers;
  }

  appended(now: number): void {
    this.#streak = now - this.#appendedAt < maxGapMs ? this.#streak + 1 : 0;
    this.#appendedAt = now;
  }

  /** Whether this follower is paced: the load is sustained, and it has no readers. */
  applies(peer: NodeId): boolean {
    const follower = this.#followers.get(peer);
    return follower !== undefined && this.#streak >= minStreak && this.#appendedAt - follower.readAt > readersMs;
  }

  /** Whether a batch may be delayed for this follower, because the writes from `origins` are answered just as fast without it. */
  mayDelay(peer: NodeId, origins: readonly NodeId[]): boolean {
    const own = this.#followers.get(peer);
    if (!own || !this.applies(peer) || origins.length === 0 || origins.includes(peer)) return false;
    return origins.every((origin) => this.#isMajority((other, id) => id === origin || isQuicker(other, own)));
  }

  /** Whether the leader and the followers that satisfy `counts` form a majority. */
  #isMajority(counts: (follower: Known, id: NodeId) => boolean): boolean {
    const core = this.#core;
    return core.configuration.decides((voter) => {
      if (!core.isVoter(voter.id, voter)) return false;
      const follower = this.#followers.get(voter.id);
      return follower ? !follower.learner && counts(follower, voter.id) : voter.id === core.self;
    });
  }
}

const isQuicker = (a: Known, b: Known): boolean => a.match > b.match || (a.match === b.match && a.movedAt < b.movedAt);
