/**
 * Chooses the timers that the leader fires next (R71).
 *
 * More timers can be due than one entry holds, so the due ones are read ahead and sorted into *lanes*. The timers of a queue share a
 * lane, and any other stream has its own. Lanes take turns, and each fires in the order of its times. A mass of timers can also fill
 * a mass of lanes, so the newest lanes get a turn in every entry.
 *
 * Invariant: each timer up to the place `#readTo` is in its lane, or has been taken.
 */
import { Heap } from '../../collections/heap.ts';
import type { Table } from '../../reading/jobState.ts';
import { queueNameOf } from '../../schema/jobNames.ts';
import type { StreamId } from '../../schema/rows.ts';
import { parsePlace, placeOfTimer, type Timer, type TimerPlace } from '../../schema/timers.ts';
import { areTied, inDueOrder, recordDelayedBy } from './dueOrder.ts';

/** What one entry can hold. */
export interface FiringLimits {
  readonly firings: number;
  readonly bytes: number;
}

interface Firings {
  readonly timers: readonly Timer[];
  /** Whether the limit on firings was reached. */
  readonly isFull: boolean;
}
const none: Firings = { timers: [], isFull: false };

/** Finding the next match of a cron pattern takes as long as firing this many timers. */
const firingsPerCron = 5;
/** Reading this many timers ahead takes less time than firing one. */
const readsPerFiring = 20;
/** A lane takes about 200 bytes. With this many, reading waits until some are done. */
const maxLanes = 250_000;

/** The name of a queue, or the id of another stream. */
type LaneKey = string | StreamId;

const isBefore = (a: string, b: string): boolean => a < b;
const always = (): boolean => true;

export class DueTimers {
  readonly #table: Table;
  /** The places of each lane's timers. The lanes are in the order of their next turns. */
  readonly #lanes = new Map<LaneKey, Heap<string>>();
  #newest: LaneKey[] = [];
  #readTo: TimerPlace | undefined;

  constructor(table: Table) {
    this.#table = table;
  }

  /** Call this when a timer has been set, because its time may lie before those that have been read. */
  noteSet(stream: StreamId, name: string): void {
    const timer = this.#readTo && this.#table.timers.get(stream, name);
    if (timer && timer.dueAt < (this.#readTo as TimerPlace).dueAt) this.#add(placeOfTimer(timer));
  }

  /** The caller must fire these timers, in this order. */
  take(now: number, limits: FiringLimits): Firings {
    if (this.#table.timers.size === 0 && !this.#readTo) return none;
    // The clock has been set back, so some timers in the lanes are no longer due.
    if (this.#readTo && now < this.#readTo.dueAt) this.#reset();
    this.#read(now, readsPerFiring * limits.firings);
    if (this.#lanes.size === 0) return none;
    this.#newest = this.#newest.slice(-Math.ceil(limits.firings / 2)).filter((key) => this.#lanes.has(key));
    const turns = new Set([...this.#newest, ...this.#lanes.keys().take(limits.firings)]);
    const timers: Timer[] = [];
    let firings = 0;
    let bytes = 0;
    // The loop also visits the lanes that it adds again.
    for (const key of turns) {
      if (firings >= limits.firings || bytes >= limits.bytes) break;
      for (const timer of this.#takeTurn(key)) {
        timers.push(timer);
        bytes += Buffer.byteLength(timer.value);
        firings += timer.repeats && 'cron' in timer.repeats.schedule ? firingsPerCron : 1;
      }
      turns.delete(key);
      if (this.#lanes.has(key)) turns.add(key);
    }
    if (this.#lanes.size === 0) this.#reset();
    return { timers: inDueOrder(this.#table, timers), isFull: firings >= limits.firings };
  }

  #reset(): void {
    this.#lanes.clear();
    this.#readTo = undefined;
  }

  /** It never stops among timers that are tied. */
  #read(now: number, max: number): void {
    let count = 0;
    for (const place of this.#table.timers.placesAfter(this.#readTo)) {
      const isEnough = count++ >= max || this.#lanes.size >= maxLanes;
      if (place.dueAt > now || (isEnough && !areTied(place, this.#readTo))) return;
      this.#add(place);
      this.#readTo = place;
    }
  }

  #add({ key: place, stream }: TimerPlace): void {
    const key = queueNameOf(this.#table.get(stream)?.name ?? '') ?? stream;
    const lane = this.#lanes.get(key);
    if (lane) return lane.add(place);
    this.#lanes.set(key, new Heap(isBefore, always, [place]));
    this.#newest.push(key);
  }

  /** Takes a lane's first timer. Jobs that are tied must be sorted together, so those come along. */
  #takeTurn(key: LaneKey): Timer[] {
    const lane = this.#lanes.get(key) as Heap<string>;
    const { timers } = this.#table;
    const taken: Timer[] = [];
    for (let place = lane.first; place !== undefined; place = lane.first) {
      const [first] = taken;
      if (first && !areTied(first, parsePlace(place))) break;
      // It is missing if it has been cancelled or replaced since it was read.
      const timer = timers.at(place);
      if (first && timer && !recordDelayedBy(this.#table, timer)) break;
      // A write that sets one timer twice has added its place twice.
      while (lane.first === place) lane.takeFirst();
      if (timer) taken.push(timer);
    }
    this.#lanes.delete(key);
    if (lane.first !== undefined) this.#lanes.set(key, lane);
    return taken;
  }
}
