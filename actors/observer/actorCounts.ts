/**
 * Counts the events that each actor receives and the state changes that they cause. It hooks into event delivery.
 *
 * - A node whose dashboard shows actors always counts, so that the page opens with what has happened before. Any other node
 *   counts only while a peer's watcher wants it, and starts from zero each time.
 * - It keeps only the names of events, never their payloads.
 */

import type { ActorView } from '../observation.ts';
import type { WallClock } from '../ports.ts';
import type { Delivery, Tap } from '../runtime/system.ts';
import { changeBetween, eventLabel } from './chart.ts';
import { Repeated } from './repeated.ts';

const maxLast = 8;
const rateWindowMs = 1000;

class Count {
  events = 0;
  /** The value of `events` at the start of the current rate window. */
  counted = 0;
  perSecond = 0;
  readonly last = new Repeated<{ readonly event: string; readonly from: string | null }>(maxLast);
  readonly changes = new Repeated<{ readonly event: string; readonly from: string; readonly to: string }>(maxLast);
}
export type Counted = Pick<ActorView, 'events' | 'perSecond' | 'last' | 'changes'>;

export class ActorCounts implements Tap {
  readonly #wallClock: WallClock;
  readonly #countsAlways: boolean;
  readonly #counts = new Map<string, Count>();
  #windowAt = 0;
  /** The longest queue seen in the current window and in the previous one. */
  #waiting = [0, 0];
  delivered: Tap['delivered'] = null;

  constructor(wallClock: WallClock, countsAlways = false) {
    this.#wallClock = wallClock;
    this.#countsAlways = countsAlways;
    this.want(false, 0);
  }

  want(isWatched: boolean, now: number): void {
    const wanted = isWatched || this.#countsAlways;
    if (wanted === (this.delivered !== null)) return;
    this.#counts.clear();
    this.#waiting = [0, 0];
    this.#windowAt = now;
    this.delivered = wanted ? (delivery) => this.#count(delivery) : null;
  }

  #count({ from, to, event: { type }, before, after, waiting }: Delivery): void {
    const count = this.#counts.get(to) ?? new Count();
    this.#counts.set(to, count);
    const wallMs = this.#wallClock.now();
    count.events++;
    count.last.add(`${type} ${from}`, wallMs, count.events, () => ({ event: eventLabel(type), from }));
    const change = changeBetween(before, after);
    // Each state change is a kind of its own, because merging those that repeat would lose their order.
    if (change)
      count.changes.add(`${count.events}`, wallMs, count.events, () => ({ event: eventLabel(type), ...change }));
    if (waiting > (this.#waiting[0] ?? 0)) this.#waiting[0] = waiting;
  }

  /** Updates the rates about once per second. */
  turn(now: number): void {
    const ms = now - this.#windowAt;
    if (ms < rateWindowMs) return;
    this.#windowAt = now;
    this.#waiting = [0, this.#waiting[0] ?? 0];
    for (const count of this.#counts.values()) {
      count.perSecond = ((count.events - count.counted) * 1000) / ms;
      count.counted = count.events;
    }
  }

  /** The peak length of the node's event queue (../runtime/system.ts) during the last second or so. */
  get waiting(): number {
    return Math.max(...this.#waiting);
  }

  of(id: string): Counted {
    const { events, perSecond, last, changes } = this.#counts.get(id) ?? nothing;
    const changed = changes.read();
    return { events, perSecond, last: last.read(), ...(changed.length > 0 && { changes: changed }) };
  }
}

const nothing = new Count();
