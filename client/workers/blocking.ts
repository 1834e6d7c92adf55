/** Detects from the lateness of a worker's timer when its event loop is blocked. It works only while that timer runs. Pure. */
import { blockedAfterMs } from '../runtime/waiting.ts';

/** What arrived during a block is read within this time after it. */
const catchUpMs = 1_000;

export class Blocking {
  #tickedAt: number | undefined;
  #last = { ms: 0, endedAt: -Infinity };

  /** Call it whenever the timer starts or fires. */
  tick(now: number): void {
    if (this.isBlocked(now)) this.#last = { ms: now - (this.#tickedAt as number), endedAt: now };
    this.#tickedAt = now;
  }
  /** Call it when the timer stops. */
  pause(now: number): void {
    this.tick(now);
    this.#tickedAt = undefined;
  }

  isBlocked(now: number): boolean {
    return now > (this.#tickedAt ?? now) + blockedAfterMs;
  }
  /** How long a response that is read now may have been waiting for that. */
  unreadMs(now: number): number {
    const current = this.isBlocked(now) ? now - (this.#tickedAt as number) : 0;
    return Math.max(current, now < this.#last.endedAt + catchUpMs ? this.#last.ms : 0);
  }
}
