/**
 * A leaky bucket that limits the rate of new idempotency keys, so that each stays in the key table for the whole deduplication
 * window (R10c).
 *
 * Whenever a leader accepts a key, at most `burst + t * perMs` marks were added in the last t milliseconds, so the marks of the
 * last `lastMs` always fit into the table. This holds across leader changes and restarts, and relies only on the rate of the
 * leader's own clock. Marks that other leaders appended count from when this node learned of them, and those found at startup
 * count as brand new. A new leader therefore never overestimates the remaining capacity.
 */
import type { KeyMemory } from './keyTable.ts';

/** The share of the table's capacity that may arrive in one burst after a quiet period. */
const burstShare = 1 / 8;
/** A safety margin for a clock that runs too fast. */
const spareShare = 1 / 64;

export class KeyRateLimiter {
  readonly #burst: number;
  readonly #perMs: number;
  #level: number;
  #at: number;

  /** `marks` is the number of marks already in the table. Their age is unknown, so they count as new. */
  constructor({ volumes, marks: each, lastMs }: KeyMemory, marks: number, now: number) {
    const sure = (volumes - 1) * each;
    this.#burst = Math.floor(sure * burstShare);
    this.#perMs = (sure * (1 - spareShare) - this.#burst) / lastMs;
    this.#level = Math.min(marks, this.#burst);
    this.#at = now;
  }

  /** Adds committed marks. No leader accepts more than a burst, so any excess must be older than it appears and is ignored. */
  committed(marks: number, now: number): void {
    this.#level = Math.min(this.#levelAt(now) + marks, this.#burst);
    this.#at = now;
  }

  /** Whether there is capacity for one more mark in addition to the `uncommitted` ones. */
  isLeft(uncommitted: number, now: number): boolean {
    return this.#levelAt(now) + uncommitted + 1 <= this.#burst;
  }

  #levelAt(now: number): number {
    return Math.max(0, this.#level - (now - this.#at) * this.#perMs);
  }
}
