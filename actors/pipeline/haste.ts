/**
 * Haste: which followers must have a batch at once. A commit needs a majority, not all. While batches follow closely on each
 * other, the rest get several at a time (link/outbox.ts): one send, one wake-up and one write to disk.
 *
 * A1. For each node that has writes in the batch, a majority with that node and the leader in it gets it at once (R8a). The
 *     quickest fill it up: who has acknowledged the most, and did so first. So one that stalls is overtaken after one wait.
 * A2. It decides when frames leave, never which: to the protocol this is a network that is a little slower.
 * A3. Many clients take longer to be answered and to write again, and that is no pause: all waits grow with the writes in a batch.
 */
import type { NodeId } from '../protocol/epoch.ts';
import type { Progress } from '../protocol/progress.ts';
import type { Core } from './core.ts';

const holdMs = 5;
/** A3. */
const writesInMs = 8;
const writesMost = 10 * writesInMs;
/** So many batches must have followed on each other; a pause takes as many back. */
const streakLeast = 16;
const streakMost = 4 * streakLeast;

type Known = Pick<Progress, 'match' | 'movedAt' | 'learner' | 'isNear'>;

export class Haste {
  readonly #core: Pick<Core, 'self' | 'configuration' | 'isVoter'>;
  readonly #followers: ReadonlyMap<NodeId, Known>;
  #streak = 0;
  /** In a batch: a mean that follows the last eight or so. */
  #writes = 0;
  #appendedAt = Number.NEGATIVE_INFINITY;

  constructor(core: Pick<Core, 'self' | 'configuration' | 'isVoter'>, followers: ReadonlyMap<NodeId, Known>) {
    this.#core = core;
    this.#followers = followers;
  }

  get isStreaming(): boolean {
    return this.#streak >= streakLeast;
  }
  /** A3. */
  get slackMs(): number {
    return Math.floor(this.#writes / writesInMs);
  }
  /** A commit follows the leader's own write to disk at once: to wait for it costs less than another frame does. */
  get isNear(): boolean {
    return this.#isMajority(({ isNear }) => isNear);
  }

  /** `isClose`: the one before it is not committed yet, or has just been. */
  appended(now: number, isClose: boolean, writes: number): void {
    const step = isClose && now - this.#appendedAt < 2 * (holdMs + this.slackMs) ? 1 : -1;
    this.#streak = Math.max(0, Math.min(streakMost, this.#streak + step));
    this.#appendedAt = now;
    this.#writes = Math.min(writesMost, this.#writes + (writes - this.#writes) / 8);
  }
  /** No batch has followed a commit: whoever writes may wait for what is held back. */
  paused(): void {
    this.#streak = Math.max(0, this.#streak - streakLeast);
    this.#writes /= 2;
  }

  /** How long a batch with writes of these nodes may wait for this follower. */
  holdMsFor(peer: NodeId, origins: readonly NodeId[]): number {
    return this.#mayWait(peer, origins) ? holdMs + this.slackMs : 0;
  }

  /** A1: whether the writes of these nodes are answered as soon without this follower. */
  #mayWait(peer: NodeId, origins: readonly NodeId[]): boolean {
    const own = this.#followers.get(peer);
    if (!own || !this.isStreaming || origins.length === 0 || origins.includes(peer)) return false;
    return origins.every((origin) => this.#isMajority((other, id) => id === origin || isQuicker(other, own)));
  }

  /** With the leader. */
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
