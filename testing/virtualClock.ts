/**
 * VirtualClock: time that moves only when a test moves it, jumping from one due timer to the next.
 *
 * One such clock drives a whole simulation, and XState uses it as its clock. (XState's own SimulatedClock sorts all timers on
 * every step and skips nested ones.)
 *
 * - Timers fire by due time, and ties in the order they were set, so the same calls give the same run.
 * - While a timer's callback runs, `now()` is exactly its due time, except after `jump`. Time never goes back.
 * - A callback never runs inside the `setTimeout` call that set it, or after `clearTimeout`.
 * - If a callback throws, its timer is consumed, the clock stays usable, and the error reaches the caller that advanced time.
 */

import type { Clock } from '../actors/ports.ts';
import { Heap } from '../database/collections/heap.ts';

interface Timer {
  readonly dueAt: number;
  /** Breaks ties: first set, first fired. */
  readonly sequence: number;
  readonly clock: VirtualClock;
  /** Null once the timer has fired or been cleared. */
  callback: (() => void) | null;
}

/** If more timers than this fire at one instant, they must be scheduling each other in an endless loop. */
const maxTimersAtOneInstant = 1_000_000;

const isBefore = (a: Timer, b: Timer): boolean => a.dueAt < b.dueAt || (a.dueAt === b.dueAt && a.sequence < b.sequence);

export class VirtualClock implements Clock {
  readonly #timers = new Heap(isBefore, ({ callback }) => callback !== null);
  #now: number;
  #set = 0;
  /** The number of timers that are set and have not fired. */
  pending = 0;
  /** The number of timers that have fired. */
  fired = 0;
  #firedAtThisInstant = 0;

  constructor(startsAt = 0) {
    this.#now = startsAt;
  }

  now(): number {
    return this.#now;
  }
  /** When the next timer is due; Infinity when there is none. */
  get nextAt(): number {
    return this.#timers.first?.dueAt ?? Number.POSITIVE_INFINITY;
  }

  /** A negative delay counts as 0. A delay that is not finite is a bug in the caller, and throws. */
  setTimeout(callback: () => void, delayMs: number): unknown {
    if (!Number.isFinite(delayMs)) throw new RangeError(`a timer needs a finite delay, not ${delayMs}`);
    const timer: Timer = { dueAt: this.#now + Math.max(0, delayMs), sequence: this.#set++, clock: this, callback };
    this.#timers.add(timer);
    this.pending++;
    return timer;
  }

  /** Does nothing for a timer that has fired, for undefined, or for another clock's timer. */
  clearTimeout(id: unknown): void {
    const timer = id as Timer | null | undefined;
    if (timer?.clock !== this || !timer.callback) return;
    timer.callback = null;
    this.pending--;
  }

  /** Fires the next timer, at its due time; false when there is none. */
  runNext(): boolean {
    const timer = this.#timers.takeFirst();
    if (!timer?.callback) return false;
    const { callback } = timer;
    this.clearTimeout(timer);
    if (timer.dueAt > this.#now) this.#firedAtThisInstant = 0;
    else if (++this.#firedAtThisInstant > maxTimersAtOneInstant) {
      throw new Error(`time stands still at ${this.#now} ms: timers of no delay set one another for ever`);
    }
    this.#now = Math.max(this.#now, timer.dueAt);
    this.fired++;
    callback();
    return true;
  }

  /** Fires every timer that is due by `time`, including those set along the way, then sets the clock to `time`. */
  runUntil(time: number): void {
    while (this.nextAt <= time) this.runNext();
    if (time > this.#now) this.#now = time;
  }

  advance(ms: number): void {
    this.runUntil(this.#now + ms);
  }

  /** Moves the clock at once, and then fires the overdue timers. A process that wakes from sleep sees the same. */
  jump(ms: number): void {
    this.advance(0);
    this.#now += ms;
    this.#firedAtThisInstant = 0;
    this.advance(0);
  }
}
