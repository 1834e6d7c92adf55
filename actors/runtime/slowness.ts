/**
 * Detects operations that take much longer than usual. This is for logging only; no timeout depends on it.
 *
 * The baseline follows faster samples quickly, but rises only if samples stay slow thousands of times.
 */
export class Slowness {
  readonly #leastMs: number;
  readonly #times: number;
  #usualMs: number | null = null;

  /** A sample is slow if it exceeds both `leastMs` and `times` times the baseline. */
  constructor(leastMs: number, times: number) {
    this.#leastMs = leastMs;
    this.#times = times;
  }

  isSlow(ms: number): boolean {
    const usualMs = this.#usualMs ?? ms;
    this.#usualMs = usualMs + (ms - usualMs) / (ms < usualMs ? quickly : slowly);
    return ms > Math.max(this.#leastMs, this.#times * usualMs);
  }
}
const quickly = 8;
const slowly = 4096;
