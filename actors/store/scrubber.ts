/**
 * The scrubber: verifies full segments in the background, one at a time.
 *
 * - It first writes the missing segment summaries, which make the next startup fast. Then it reads the segments for which the
 *   last startup used only the summary. Damage is thus found some time after startup, even if no reader runs into it.
 * - It normally works at most a tenth of the time and reads at most about 20 MB per second. But a segment's stream index stays in
 *   memory until the scrubber has been there, so it hurries when those pile up.
 * - While the log is being written, it also looks every few seconds for files that have been deleted or changed (patrol.ts).
 * - Finding damage does not stop the node, although a read of that part would. The scrubber logs the damage and deletes the
 *   summary, so the next startup reads the segment and handles it (R-D3).
 */

import type { KeyTable } from '../../protocol/dedup/keyTable.ts';
import { msUntilPulse } from '../../protocol/pulse.ts';
import type { Clock, LogLines } from '../ports.ts';
import type { SegmentedLog } from './segments/segments.ts';
import type { Pace } from './segments/survey.ts';

const firstLookMs = 1000;
const patrolEveryMs = 5000;
const restMs = 5;
const restShare = 9;

export class Scrubber implements Pace {
  readonly #segments: SegmentedLog;
  readonly #keys: KeyTable;
  readonly #clock: Clock;
  readonly #log: LogLines;
  #timer: unknown;
  /** What to run when the current pause ends. */
  #next = (): void => this.#scrubNext();
  #since = 0;
  #patrolAt = 0;
  isStopped = false;

  constructor(segments: SegmentedLog, keys: KeyTable, clock: Clock, log: LogLines) {
    this.#segments = segments;
    this.#keys = keys;
    this.#clock = clock;
    this.#log = log;
    this.#after(firstLookMs, this.#next);
  }

  /** Runs the pending step at once, so that a segment that is being read gets closed. */
  stop(): void {
    this.isStopped = true;
    this.#clock.clearTimeout(this.#timer);
    this.#next();
  }

  rest(goOn: () => void): void {
    const worked = this.#clock.now() - this.#since;
    this.#after(this.#segments.surveys.hasIndexBacklog ? restMs : Math.max(restMs, worked * restShare), goOn);
  }

  #after(ms: number, next: () => void): void {
    this.#next = next;
    if (this.isStopped) return next();
    this.#timer = this.#clock.setTimeout(() => {
      this.#since = this.#clock.now();
      this.#next = () => {};
      next();
    }, ms);
  }

  #scrubNext(): void {
    if (this.isStopped) return;
    const { surveys } = this.#segments;
    if (this.#clock.now() >= this.#patrolAt && !surveys.damageFound) return this.#patrol();
    const next = surveys.next();
    if (!next) return this.#after(msUntilPulse(this.#clock.now()), () => this.#scrubNext());
    surveys.run(next, this.#keys, this, (why) => {
      if (why !== null) reportDamage(this.#log, next.segment, why);
      this.rest(() => this.#scrubNext());
    });
  }

  #patrol(): void {
    this.#patrolAt = this.#clock.now() + patrolEveryMs;
    this.#segments.patrol.round((found) => {
      if (!found || this.isStopped) return this.#scrubNext();
      reportDamage(this.#log, found.segment, found.why);
      this.#segments.surveys.distrust(found.segment, () => this.#scrubNext());
    });
  }
}

export function reportDamage(log: LogLines, segment: number, why: string): void {
  const remedy =
    'Restart this node, and it will fetch that part from its peers. A node without peers needs a backup or "rescue"';
  log.write('error', 'log_damaged', `the log is damaged: ${why}. ${remedy}`, { segment });
}
