/** Logs disk writes that take much longer than usual. At most one per minute is a warning, and the rest are debug lines. */
import type { Clock, LogLines } from '../ports.ts';
import { Slowness } from '../runtime/slowness.ts';

const slowFromMs = 50;
const timesUsual = 8;
const againMs = 60_000;

export class SlowDisk {
  readonly #clock: Clock;
  readonly #log: LogLines;
  readonly #slowness = new Slowness(slowFromMs, timesUsual);
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, log: LogLines) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Records how long a write took to become durable. */
  wrote(ms: number): void {
    if (!this.#slowness.isSlow(ms)) return;
    const now = this.#clock.now();
    const isNews = now - this.#warnedAt >= againMs;
    if (isNews) this.#warnedAt = now;
    const words = `the disk took ${Math.round(ms)} ms for a write, much longer than usual`;
    this.#log.write(isNews ? 'warn' : 'debug', 'disk_slow', words, { ms: Math.round(ms) });
  }
}
