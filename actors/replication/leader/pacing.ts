/**
 * Replication pacing: decides which followers must get a batch immediately. A commit needs only a majority. So under sustained
 * load, the other followers get several batches at a time (peers/outbox.ts), for one send, one wake-up and one fsync.
 *
 * - For each node with writes in the batch, a majority that includes that node and the leader gets the batch immediately (R8a).
 *   The fastest followers complete the majority: those that acknowledged the most, and did so first. A follower that stalls is
 *   therefore replaced after one delay.
 * - Pacing changes when frames are sent, never which. To the protocol it looks like a slightly slower network.
 * - Many clients take longer to be answered and to write again, which must not be mistaken for a pause. So all delays grow with
 *   the number of writes per batch.
 */
import type { NodeId } from '../../protocol/epoch.ts';
import type { Progress } from '../../protocol/progress.ts';
import type { Core } from '../core.ts';

const holdMs = 5;
/** Delays grow by 1 ms for every `writesInMs` writes per batch, up to 10 ms. */
const writesInMs = 8;
const writesMost = 10 * writesInMs;
/** Pacing starts after this many batches in close succession. A pause subtracts the same number from the streak. */
const streakLeast = 16;
const streakMost = 4 * streakLeast;

type Known = Pick<Progress, 'match' | 'movedAt' | 'learner' | 'isNear'>;

export class Pacing {
  readonly #core: Pick<Core, 'self' | 'configuration' | 'isVoter'>;
  readonly #followers: ReadonlyMap<NodeId, Known>;
  #streak = 0;
  /** The number of writes per batch, as a moving average over about eight batches. */
  #writes = 0;
  #appendedAt = Number.NEGATIVE_INFINITY;

  constructor(core: Pick<Core, 'self' | 'configuration' | 'isVoter'>, followers: ReadonlyMap<NodeId, Known>) {
    this.#core = core;
    this.#followers = followers;
  }

  get isStreaming(): boolean {
    return this.#streak >= streakLeast;
  }
  /** The extra time that is added to each delay because batches hold many writes. */
  get slackMs(): number {
    return Math.floor(this.#writes / writesInMs);
  }
  /** Whether a majority is so close that a commit directly follows the leader's fsync. Then waiting is cheaper than a frame. */
  get isNear(): boolean {
    return this.#isMajority(({ isNear }) => isNear);
  }

  /** `isClose` says that the previous batch is still uncommitted or has only just been committed. */
  appended(now: number, isClose: boolean, writes: number): void {
    const step = isClose && now - this.#appendedAt < 2 * (holdMs + this.slackMs) ? 1 : -1;
    this.#streak = Math.max(0, Math.min(streakMost, this.#streak + step));
    this.#appendedAt = now;
    this.#writes = Math.min(writesMost, this.#writes + (writes - this.#writes) / 8);
  }
  /** No batch followed a commit, so clients may be waiting for something that we are holding back. */
  paused(): void {
    this.#streak = Math.max(0, this.#streak - streakLeast);
    this.#writes /= 2;
  }

  /** How long a batch with writes from `origins` may be held before it is sent to this follower. */
  holdMsFor(peer: NodeId, origins: readonly NodeId[]): number {
    return this.#mayWait(peer, origins) ? holdMs + this.slackMs : 0;
  }

  /** Whether the writes from `origins` can be answered just as fast without this follower. */
  #mayWait(peer: NodeId, origins: readonly NodeId[]): boolean {
    const own = this.#followers.get(peer);
    if (!own || !this.isStreaming || origins.length === 0 || origins.includes(peer)) return false;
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
