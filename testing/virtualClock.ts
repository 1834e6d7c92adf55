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

interface Timer {
  readonly dueAt: number;
  /** Breaks ties: first set, first fired. */
  readonly sequence: number;
  readonly callback: () => void;
  /** The timer's position in the heap, or -1 once it has fired or been cleared. */
  place: number;
}

/** If more timers than this fire at one instant, they must be scheduling each other in an endless loop. */
const maxTimersAtOneInstant = 1_000_000;

const isBefore = (a: Timer, b: Timer): boolean => a.dueAt < b.dueAt || (a.dueAt === b.dueAt && a.sequence < b.sequence);

export class VirtualClock implements Clock {
  /** A binary heap: the children of i are at 2i + 1 and 2i + 2. Each timer stores its position, so clearing is O(log n). */
  readonly #heap: Timer[] = [];
  #now: number;
  #set = 0;
  /** The number of timers that have fired. */
  fired = 0;
  #firedAtThisInstant = 0;

  constructor(startsAt = 0) {
    this.#now = startsAt;
  }

  now(): number {
    return this.#now;
  }
  /** The number of timers that are set and have not fired. */
  get pending(): number {
    return this.#heap.length;
  }
  /** When the next timer is due; Infinity when there is none. */
  get nextAt(): number {
    return this.#heap[0]?.dueAt ?? Number.POSITIVE_INFINITY;
  }

  /** A negative delay counts as 0. A delay that is not finite is a bug in the caller, and throws. */
  setTimeout(callback: () => void, delayMs: number): unknown {
    if (!Number.isFinite(delayMs)) throw new RangeError(`a timer needs a finite delay, not ${delayMs}`);
    const timer: Timer = { dueAt: this.#now + Math.max(0, delayMs), sequence: this.#set++, callback, place: -1 };
    this.#rise(timer, this.#heap.length);
    return timer;
  }

  /** Does nothing for a timer that has fired, for undefined, or for another clock's timer. */
  clearTimeout(id: unknown): void {
    const timer = id as Timer | null | undefined;
    const place = timer?.place ?? -1;
    if (place >= 0 && this.#heap[place] === timer) this.#remove(place);
  }

  /** Fires the next timer, at its due time; false when there is none. */
  runNext(): boolean {
    const timer = this.#heap[0];
    if (!timer) return false;
    this.#remove(0);
    if (timer.dueAt > this.#now) this.#firedAtThisInstant = 0;
    else if (++this.#firedAtThisInstant > maxTimersAtOneInstant) {
      throw new Error(`time stands still at ${this.#now} ms: timers of no delay set one another for ever`);
    }
    this.#now = Math.max(this.#now, timer.dueAt);
    this.fired++;
    timer.callback();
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

  #remove(place: number): void {
    const heap = this.#heap;
    const removed = heap[place] as Timer;
    const last = heap.pop() as Timer;
    removed.place = -1;
    if (last === removed) return;
    const parent = heap[(place - 1) >> 1];
    if (place > 0 && parent && isBefore(last, parent)) this.#rise(last, place);
    else this.#sink(last, place);
  }

  #rise(timer: Timer, from: number): void {
    const heap = this.#heap;
    let place = from;
    while (place > 0) {
      const above = (place - 1) >> 1;
      const parent = heap[above] as Timer;
      if (!isBefore(timer, parent)) break;
      heap[place] = parent;
      parent.place = place;
      place = above;
    }
    heap[place] = timer;
    timer.place = place;
  }

  #sink(timer: Timer, from: number): void {
    const heap = this.#heap;
    const length = heap.length;
    let place = from;
    for (let below = 2 * place + 1; below < length; below = 2 * place + 1) {
      const right = heap[below + 1];
      if (right && isBefore(right, heap[below] as Timer)) below++;
      const child = heap[below] as Timer;
      if (!isBefore(child, timer)) break;
      heap[place] = child;
      child.place = place;
      place = below;
    }
    heap[place] = timer;
    timer.place = place;
  }
}
