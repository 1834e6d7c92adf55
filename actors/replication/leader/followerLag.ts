/**
 * Measures how far each follower is behind the leader, in entries and in time. This is for monitoring, never for decisions.
 *
 * - A follower's match index is kept when it disconnects, so its lag keeps growing while it is away.
 * - The leader samples the time of its appends at most every `markEveryMs`, and keeps the newest `marksMax` samples. A lag can
 *   therefore be too low by one interval, and is capped at the age of the oldest sample.
 */
import type { Index, NodeId } from '../../../protocol/epoch.ts';
import { partitionPoint } from '../../../protocol/search.ts';

const markEveryMs = 100;
/** Enough for ten minutes of continuous writes. */
const marksMax = 6000;

export interface Lag {
  readonly entries: number;
  readonly ms: number;
}

export class FollowerLag {
  /** Each sample says that the log reached `index` at time `at`. */
  readonly #marks: { readonly at: number; readonly index: Index }[] = [];
  readonly #matches = new Map<NodeId, Index>();

  appended(index: Index, now: number): void {
    const newest = this.#marks.at(-1);
    if (newest !== undefined && now - newest.at < markEveryMs) return;
    this.#marks.push({ at: now, index });
    if (this.#marks.length > marksMax) this.#marks.shift();
  }

  acknowledged(peer: NodeId, match: Index): void {
    this.#matches.set(peer, Math.max(match, this.#matches.get(peer) ?? 0));
  }

  /** Returns null if the peer has not acknowledged anything to this leader yet. */
  of(peer: NodeId, last: Index, now: number): Lag | null {
    const match = this.#matches.get(peer);
    if (match === undefined) return null;
    if (match >= last) return { entries: 0, ms: 0 };
    const missed = this.#marks[this.#firstAbove(match)];
    return { entries: last - match, ms: missed === undefined ? 0 : now - missed.at };
  }

  /** The position of the first sample after `match`. */
  #firstAbove(match: Index): number {
    return partitionPoint(this.#marks, ({ index }) => index <= match);
  }
}
