/**
 * The clock of the incident history. It shows the time on which the nodes agree (R101), so one wrong wall clock moves no record.
 *
 * A node that has just started does not know that time yet. Until it does, this clock is *provisional*: it runs on the monotonic
 * clock, from a start that is never before the previous run's last record. It then reports by how much it was off.
 *
 * The records must keep their order when the agreed time is set back. So this clock stands still during a small step, and reports
 * a larger one, by which the records are then moved.
 *
 * A node that is down during such a step does not move its records.
 */
import { clockToleranceMs } from '../../protocol/election/agreedTime.ts';

export interface TimeSources {
  /** Returns milliseconds since the Unix epoch. Default: `Date.now`. */
  readonly now?: () => number;
  /** Whether the other nodes have confirmed `now`, or there are none. Default: always. */
  readonly isTimeAgreed?: () => boolean;
  /** The clock by which waits are timed. Default: `performance.now`. */
  readonly monotonicNow?: () => number;
}

/** Both are called with what must be added to the times that the clock has given. */
export interface Corrections {
  /** The clock has stopped being provisional. */
  readonly settled: (ms: number) => void;
  /** The agreed time was set back, or such a step was undone. */
  readonly stepped: (ms: number) => void;
}

/** The peers may never connect, so the wait for their time must end. */
const maxProvisionalMs = 3_600_000;

export class HistoryClock {
  readonly monotonicNow: () => number;
  readonly #now: () => number;
  readonly #isAgreed: () => boolean;
  readonly #corrections: Corrections;
  /** What both clocks showed at the start. It is null once the time is known. */
  #start: { readonly at: number; readonly monotonicAt: number } | null;
  /** What both clocks showed at the last reading of the agreed time. */
  #last = { at: Number.NEGATIVE_INFINITY, monotonicAt: 0 };
  #setBackMs = 0;

  constructor(sources: TimeSources, notBefore: number, corrections: Corrections) {
    this.monotonicNow = sources.monotonicNow ?? (() => performance.now());
    this.#now = sources.now ?? Date.now;
    this.#isAgreed = sources.isTimeAgreed ?? (() => true);
    this.#corrections = corrections;
    this.#start = this.#isAgreed() ? null : { at: Math.max(this.#now(), notBefore), monotonicAt: this.monotonicNow() };
  }

  get isProvisional(): boolean {
    return this.#start !== null;
  }

  now(): number {
    const now = Math.round(this.#now());
    if (this.#start === null) return this.#inOrder(now);
    const elapsedMs = this.monotonicNow() - this.#start.monotonicAt;
    const provisional = Math.round(this.#start.at + elapsedMs);
    if (!this.#isAgreed() && elapsedMs < maxProvisionalMs) return provisional;
    this.#start = null;
    this.#corrections.settled(now - provisional);
    return now;
  }

  #inOrder(now: number): number {
    const last = this.#last;
    if (now < last.at && last.at - now <= clockToleranceMs) return last.at;
    this.#last = { at: now, monotonicAt: this.monotonicNow() };
    const stepMs = Math.round(now - last.at - (this.#last.monotonicAt - last.monotonicAt));
    // A step forward may be a machine that slept. It moves the records only as far as they were moved back, or they might expire.
    const ms = now < last.at ? stepMs : stepMs > clockToleranceMs ? Math.min(stepMs, this.#setBackMs) : 0;
    this.#setBackMs -= ms;
    if (ms !== 0) this.#corrections.stepped(ms);
    return now;
  }
}
