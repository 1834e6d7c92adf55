/**
 * Tracks which idempotency keys are old, meaning committed for longer than the deduplication window (R10c) by this node's clock.
 * Old keys are dropped when their messages are trimmed. Otherwise a log with a small retention would fill up with keys.
 */
import type { LogPlace } from './keyedWrites.ts';
import type { KeyMemory } from './keyTable.ts';

/** The number of samples per deduplication window, which sets the precision of an age. */
const notes = 64;

export class KeyAge {
  readonly #lastMs: number;
  /** Samples of the commit, oldest first. Of those older than the window, only the newest is kept. */
  readonly #noted: { readonly at: number; readonly end: LogPlace }[] = [];

  constructor({ lastMs }: Pick<KeyMemory, 'lastMs'>) {
    this.#lastMs = lastMs;
  }

  /** Records that the log is now committed up to `end`. */
  note(end: LogPlace, now: number): void {
    const newest = this.#noted.at(-1);
    if (newest && now - newest.at < this.#lastMs / notes) return;
    this.#noted.push({ at: now, end });
    while ((this.#noted[1]?.at ?? Number.POSITIVE_INFINITY) <= now - this.#lastMs) this.#noted.shift();
  }

  /** The last entry whose keys are old. */
  oldTo(now: number): LogPlace {
    return this.#noted.findLast(({ at }) => at <= now - this.#lastMs)?.end ?? { index: 0, lamport: 0 };
  }
}

/**
 * Tracks which short-lived keys have expired (R153). Like leases, they age only while the cluster can commit. So the calls that
 * have waited through a long outage, or have slept with their node, can still be repeated after it.
 */
export class ShortKeyAge {
  readonly #age: KeyAge;
  #servedMs = 0;

  constructor(memory: Pick<KeyMemory, 'lastMs'>) {
    this.#age = new KeyAge(memory);
  }

  /** The cluster has been able to commit for another `intervalMs`, and the log is now committed up to `end`. */
  tick(intervalMs: number, end: LogPlace): void {
    this.#servedMs += intervalMs;
    this.#age.note(end, this.#servedMs);
  }

  /** The last entry whose short-lived keys may be forgotten. */
  get expiredTo(): LogPlace {
    return this.#age.oldTo(this.#servedMs);
  }
}
