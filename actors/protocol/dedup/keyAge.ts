/**
 * Tracks which idempotency keys are old, meaning committed for longer than the deduplication window (R10c) by this node's clock.
 * Old keys are dropped when their messages are trimmed. Otherwise a log with a small retention would fill up with keys.
 */
import type { LogPlace } from './keyedWrites.ts';
import { noFloor } from './keyPolicy.ts';
import type { KeyMemory } from './keyTable.ts';

/** The number of samples per deduplication window, which sets the precision of an age. */
const notes = 64;

export class KeyAge {
  readonly #lastMs: number;
  /** Samples of the commit, oldest first. Of those older than the window, only the newest is kept. */
  readonly #noted: { readonly at: number; readonly end: LogPlace }[] = [];
  /** The latest commit, which need not be a sample. */
  #latestAt = Number.POSITIVE_INFINITY;
  #latest = noFloor;

  constructor({ lastMs }: Pick<KeyMemory, 'lastMs'>) {
    this.#lastMs = lastMs;
  }

  /** Records that the log is now committed up to `end`. */
  note(end: LogPlace, now: number): void {
    this.#latestAt = now;
    this.#latest = end;
    const newest = this.#noted.at(-1);
    if (newest && now - newest.at < this.#lastMs / notes) return;
    this.#noted.push({ at: now, end });
    while ((this.#noted[1]?.at ?? Number.POSITIVE_INFINITY) <= now - this.#lastMs) this.#noted.shift();
  }

  /** The last entry whose keys are old. */
  oldTo(now: number): LogPlace {
    return this.#noted.findLast(({ at }) => at <= now - this.#lastMs)?.end ?? noFloor;
  }

  /** The last entry whose short-lived keys may be forgotten (R153). Unlike `oldTo`, it reaches the very end of a log that is quiet. */
  expiredTo(now: number): LogPlace {
    return this.#latestAt <= now - this.#lastMs ? this.#latest : this.oldTo(now);
  }
}
