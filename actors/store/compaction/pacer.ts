/** Splits compaction's work into short slices, so that it holds up no write and no read for long (R150). */

import { type Task, wait } from '../../../protocol/task.ts';
import type { Clock } from '../../ports.ts';

/** After each slice, the pacer rests `restShare` times as long as that took. */
const paces = {
  normal: { sliceMs: 3, restShare: 2 },
  hurried: { sliceMs: 8, restShare: 0 },
} as const;

export class Pacer {
  readonly #clock: Clock;
  isStopped = false;
  /** Set this while garbage piles up or space is short. Compaction must never fall behind the writers for good. */
  isHurried = false;
  #workedMs = 0;
  #timer: unknown;
  #sleeper: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Does one step of work, and rests if that has used up the slice. */
  *work<T>(step: () => T): Task<T> {
    const begunAt = this.#clock.now();
    const result = step();
    this.#workedMs += this.#clock.now() - begunAt;
    const { sliceMs, restShare } = this.isHurried ? paces.hurried : paces.normal;
    if (this.#workedMs >= sliceMs) yield* wait((done) => this.sleep(this.#workedMs * restShare, done));
    return result;
  }

  sleep(ms: number, goOn: () => void): void {
    this.#workedMs = 0;
    if (this.isStopped) return goOn();
    this.#sleeper = goOn;
    this.#timer = this.#clock.setTimeout(() => this.#wake(), ms);
  }

  /** Ends the current rest at once, so that the work can clean up. */
  stop(): void {
    this.isStopped = true;
    if (this.#sleeper) this.#clock.clearTimeout(this.#timer);
    this.#wake();
  }

  #wake(): void {
    const goOn = this.#sleeper;
    this.#sleeper = null;
    goOn?.();
  }
}
