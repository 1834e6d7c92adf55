/**
 * Retention: decides which messages the log drops next (R37). The leader checks every ten seconds, and sooner when the log
 * grows fast.
 *
 * No wall clock decides a message's age. Each configuration entry records for how many seconds the cluster has had a leader,
 * and everything before an entry that is old enough may be removed. A restart forgets the time since the last such checkpoint,
 * so the leader keeps writing them for as long as the log holds messages, even if no new ones arrive.
 */

import type { Index } from '../../../../protocol/epoch.ts';
import { Configuration } from '../../../../protocol/membership/configuration.ts';
import { tell } from '../../../runtime/system.ts';
import type { Core } from '../../core.ts';
import type { InternalEntry } from '../internalEntry.ts';
import type { Garbage } from '../streams/garbage.ts';

const checkEveryMs = 10_000;
const checkAfterGrowthMs = 250;
/** With a size limit, the leader checks early once the log has grown by 1/16 of that limit. */
const checksPerRetainedSize = 16;
/** The number of checkpoints within the retention period. It sets how exact the age limit is. */
const checkpointsPerPeriod = 64;
/** Erasure has only one day on top of the period, however long that is (R78). */
const maxSecondsBetweenCheckpoints = 4 * 3600;
/** A new leader writes checkpoints more often, so that a restart never forgets more than this share of its term. */
const forgettableShareOfTerm = 1 / 8;

export class Retention {
  readonly #core: Core;
  readonly #garbage: Garbage;
  readonly #ledSince: number;
  #lookedAt: number;
  /** The log has grown enough for an early check once this node has written this many bytes. */
  #grownAt = 0;
  #target: { readonly index: Index } | null = null;
  /** The target comes from the limits of this revision. */
  #revision: Index;
  #wasDiskFull = false;

  constructor(core: Core, garbage: Garbage) {
    this.#core = core;
    this.#garbage = garbage;
    this.#ledSince = core.clock.now();
    this.#lookedAt = this.#ledSince;
    this.#revision = core.configuration.revision;
  }

  isDue(now: number): boolean {
    const { room, configuration, diskFull } = this.#core;
    const hasChanged = configuration.revision !== this.#revision || diskFull !== this.#wasDiskFull;
    const isUrgent = configuration.keep.bytes > 0 && (room.writtenBytes >= this.#grownAt || hasChanged);
    return now >= this.#lookedAt + (isUrgent ? checkAfterGrowthMs : checkEveryMs);
  }

  /** Returns a time checkpoint to append, an index to trim to, or null. The newest configuration must be committed. */
  next(): InternalEntry | { readonly index: Index } | null {
    const { log, clock, time, scope, diskFull } = this.#core;
    const { newest } = log.configurations;
    // A trim can take long, and must not go on under limits that no longer hold.
    if (newest.revision !== this.#revision) this.#target = null;
    if (this.#target) return this.#target;
    const now = clock.now();
    if (!this.isDue(now)) return null;
    this.#lookedAt = now;
    this.#revision = newest.revision;
    this.#wasDiskFull = diskFull;
    const { bytes, seconds } = newest.keep;
    const reply = (first: Index): void => tell(scope, 'pipeline', { type: 'log.measured', first });
    if (bytes > 0) tell(scope, 'writer', { type: 'log.measure', bytes, reply });
    if (seconds === 0) return null;
    const old = log.configurations.datedBy(time - seconds);
    if (old > 0) this.want(old);
    return this.#needsCheckpoint(now)
      ? { type: 'config', content: () => new Configuration({ ...newest }) }
      : this.#target;
  }

  #needsCheckpoint(now: number): boolean {
    const { log, time, diskFull } = this.#core;
    const { newest, newestIndex } = log.configurations;
    const hasNewEntries = log.last.index > newestIndex;
    // The little space that full disks have left is reserved for barriers and for the entries that trim the log.
    const hasAgeingMessages = (newest.start.firstId < log.nextId || newest.tableFrom > 0) && !diskFull;
    const termSeconds = (now - this.#ledSince) / 1000;
    const everySeconds = Math.min(
      newest.keep.seconds / checkpointsPerPeriod,
      termSeconds * forgettableShareOfTerm,
      maxSecondsBetweenCheckpoints,
    );
    return (hasNewEntries || hasAgeingMessages) && time - newest.time >= everySeconds;
  }

  /** Receives the writer's measurement: `first` is the oldest entry that still fits within the size limit. */
  measured(first: Index): void {
    const { room, configuration, diskFull } = this.#core;
    this.#grownAt = room.writtenBytes + configuration.keep.bytes / checksPerRetainedSize;
    // On full disks, a trim copies whatever it must. Once the log holds only its copies, another round would free nothing.
    if (!diskFull || this.#garbage.mayExist) this.want(first);
  }

  /** Requests a trim. `index` is the first entry that one of the limits retains. */
  want(index: Index): void {
    const { commit, configurations } = this.#core.log;
    if (index <= configurations.newest.start.index || index > commit) return;
    this.#revision = configurations.newest.revision;
    if (this.#target === null || this.#target.index < index) this.#target = { index };
  }
  /** The trim is done, or has been given up. */
  fulfilled(isDone: boolean): void {
    // Its copies may have taken the log beyond its size limit again.
    if (isDone) this.#grownAt = 0;
    // The copies that a slow trim made may be due for the next one already. Without a pause, the leader would never stop copying.
    const now = this.#core.clock.now();
    if (this.#target && now >= this.#lookedAt + checkEveryMs) this.#lookedAt = now;
    this.#target = null;
  }
}
