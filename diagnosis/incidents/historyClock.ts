/**
 * The clock of the incident history. It shows the time on which the nodes agree (R101), so one wrong wall clock moves no record.
 *
 * A node that has just started does not know that time yet. Until it does, this clock is *provisional*: it runs on the monotonic
 * clock, from a start that is never before the previous run's last record. It then reports by how much it was off.
 */

export interface TimeSources {
  /** Returns milliseconds since the Unix epoch. Default: `Date.now`. */
  readonly now?: () => number;
  /** Whether the other nodes have confirmed `now`, or there are none. Default: always. */
  readonly isTimeAgreed?: () => boolean;
  /** The clock by which waits are timed. Default: `performance.now`. */
  readonly monotonicNow?: () => number;
}

/** Peers of an older release never tell their time, so the wait for them must end. */
const maxProvisionalMs = 3_600_000;

export class HistoryClock {
  readonly monotonicNow: () => number;
  readonly #now: () => number;
  readonly #isAgreed: () => boolean;
  readonly #settled: (correctionMs: number) => void;
  /** What both clocks showed at the start. It is null once the time is known. */
  #start: { readonly at: number; readonly monotonicAt: number } | null;

  /** `settled` is called when the clock stops being provisional, with what must be added to the times that it has given. */
  constructor(sources: TimeSources, notBefore: number, settled: (correctionMs: number) => void) {
    this.monotonicNow = sources.monotonicNow ?? (() => performance.now());
    this.#now = sources.now ?? Date.now;
    this.#isAgreed = sources.isTimeAgreed ?? (() => true);
    this.#settled = settled;
    this.#start = this.#isAgreed() ? null : { at: Math.max(this.#now(), notBefore), monotonicAt: this.monotonicNow() };
  }

  get isProvisional(): boolean {
    return this.#start !== null;
  }

  now(): number {
    const now = Math.round(this.#now());
    if (this.#start === null) return now;
    const elapsedMs = this.monotonicNow() - this.#start.monotonicAt;
    const provisional = Math.round(this.#start.at + elapsedMs);
    if (!this.#isAgreed() && elapsedMs < maxProvisionalMs) return provisional;
    this.#start = null;
    this.#settled(now - provisional);
    return now;
  }
}
