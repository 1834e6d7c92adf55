/**
 * Retention: decides which messages the log drops next (R37). The leader checks every ten seconds, and sooner when the log grows fast.
 *
 * No wall clock decides a message's age. Each configuration entry records for how many seconds the cluster has had a leader, and
 * everything before an entry that is old enough may go. A restart forgets the time since the last such checkpoint, so the leader
 * keeps writing them for as long as the log holds messages, even if no new ones arrive.
 */
import { Configuration } from '../protocol/configuration.ts';
import type { Index } from '../protocol/epoch.ts';
import { tell } from '../system.ts';
import type { Core } from './core.ts';
import type { OwnEntry } from './trimmer.ts';

const lookEveryMs = 10_000;
const lookAgainMs = 250;
/** Of the entries that are kept within a number of bytes: when so many more have come, it is looked again. */
const looksInBytes = 16;
/** The number of checkpoints within the retention period. It sets how exact the age limit is. */
const checkpointsPerPeriod = 64;
/** A new leader writes checkpoints more often, so that a restart never forgets more than this share of its term. */
const forgettableShareOfTerm = 1 / 8;

export class Limits {
  readonly #core: Core;
  readonly #ledSince: number;
  #lookedAt: number;
  /** The commit at which the log has grown by much. */
  #grownAt: Index = Number.POSITIVE_INFINITY;
  #wish: { readonly index: Index } | null = null;

  constructor(core: Core) {
    this.#core = core;
    this.#ledSince = core.clock.now();
    this.#lookedAt = this.#ledSince;
  }

  isDue(now: number): boolean {
    const hasGrown = this.#core.log.commit >= this.#grownAt;
    return now >= this.#lookedAt + (hasGrown ? lookAgainMs : lookEveryMs);
  }

  /** The newest configuration is committed. */
  next(): OwnEntry | { readonly index: Index } | null {
    const { log, clock, time, scope } = this.#core;
    const { newest } = log.configurations;
    if (this.#wish) return this.#wish;
    const now = clock.now();
    if (!this.isDue(now)) return null;
    this.#lookedAt = now;
    const { bytes, seconds } = newest.keep;
    const reply = (first: Index): void => tell(scope, 'pipeline', { type: 'log.measured', first });
    if (bytes > 0) tell(scope, 'writer', { type: 'log.measure', bytes, reply });
    if (seconds === 0) return null;
    const old = log.configurations.datedBy(time - seconds);
    if (old > 0) this.want(old);
    return this.#needsCheckpoint(now)
      ? { type: 'config', content: () => new Configuration({ ...newest }) }
      : this.#wish;
  }

  #needsCheckpoint(now: number): boolean {
    const { log, time, diskFull } = this.#core;
    const { newest, newestIndex } = log.configurations;
    const hasNewEntries = log.last.index > newestIndex;
    // The little room that full disks have left is reserved for barriers and for the entries that trim the log.
    const hasAgeingMessages = newest.start.firstId < log.nextId && !diskFull;
    const termSeconds = (now - this.#ledSince) / 1000;
    const everySeconds = Math.min(newest.keep.seconds / checkpointsPerPeriod, termSeconds * forgettableShareOfTerm);
    return (hasNewEntries || hasAgeingMessages) && time - newest.time >= everySeconds;
  }

  /** Of the newest entries that take so many bytes as are kept, the first. */
  measured(first: Index): void {
    const { commit } = this.#core.log;
    this.#grownAt = commit + (commit - first) / looksInBytes;
    this.want(first);
  }

  /** The first entry that must be kept, by one of the limits. */
  want(index: Index): void {
    const { commit, configurations } = this.#core.log;
    if (index <= configurations.newest.start.index || index > commit) return;
    if (this.#wish === null || this.#wish.index < index) this.#wish = { index };
  }
  /** It was done, or there is no message that would go. */
  fulfilled(): void {
    this.#wish = null;
  }
}
