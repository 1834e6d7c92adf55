/**
 * The ready streams of one tenant and one priority, in the order in which they will be leased (R72):
 *
 * 1. retries, whose back-off has ended;
 * 2. streams that were given back and keep their place, in the order of their first lease;
 * 3. all others, in the order in which they became ready. Those that the group does not track wait in the backlog.
 *
 * Invariant: a stream is in at most one of the three lines.
 */

import type { Lamport } from '../../../protocol/epoch.ts';
import { invariant } from '../../../protocol/logicalLog.ts';
import type { StreamId } from '../../schema/rows.ts';
import { Backlog, type BacklogImage } from './backlog.ts';

/** After this many retries in a row, another stream gets a turn. Otherwise streams that keep failing could starve the rest. */
const maxRetriesInRow = 8;

/** A new iterator of a set must skip all the entries that were deleted from its front, so a line keeps one with its current value. */
export class Line<T> {
  readonly items = new Set<T>();
  #iterator: Iterator<T, undefined> | undefined;
  #first: T | undefined;

  get first(): T | undefined {
    if (this.items.size === 0) return undefined;
    this.#iterator ??= this.items.values();
    this.#first ??= this.#iterator.next().value;
    return this.#first;
  }
  add(item: T): void {
    this.items.add(item);
  }
  remove(item: T): boolean {
    if (item === this.#first) this.#first = undefined;
    return this.items.size > 0 && this.items.delete(item);
  }
}

/** Streams sorted by their place. Workers held all of them a moment ago, so there are few enough for an array. */
class SortedLine {
  readonly streams: StreamId[] = [];
  readonly places = new Map<StreamId, Lamport>();

  add(id: StreamId, place: Lamport): void {
    if (this.places.get(id) === place) return;
    this.remove(id);
    this.streams.splice(this.#countBefore(place), 0, id);
    this.places.set(id, place);
  }
  remove(id: StreamId): boolean {
    const place = this.streams.length > 0 ? this.places.get(id) : undefined;
    if (place === undefined) return false;
    this.streams.splice(this.streams.indexOf(id, this.#countBefore(place)), 1);
    return this.places.delete(id);
  }

  #countBefore(place: Lamport): number {
    let low = 0;
    let high = this.streams.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.places.get(this.streams[middle] as StreamId) as Lamport) < place) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export interface LaneImage {
  readonly tenant: string;
  readonly priority: number;
  readonly retries: readonly StreamId[];
  readonly givenBack: readonly (readonly [id: StreamId, place: Lamport])[];
  readonly others: readonly StreamId[];
  readonly backlog: BacklogImage;
}

/** A group may have 100,000 lanes, so each makes its rarer lines only when it needs them. */
export class TenantQueue {
  readonly tenant: string;
  readonly priority: number;
  backlog: Backlog | undefined;
  #retries: Line<StreamId> | undefined;
  #givenBack: SortedLine | undefined;
  readonly #others = new Line<StreamId>();
  #retriesInRow = 0;

  constructor(tenant: string, priority: number) {
    this.tenant = tenant;
    this.priority = priority;
  }

  image(): LaneImage {
    return {
      tenant: this.tenant,
      priority: this.priority,
      retries: [...(this.#retries?.items ?? [])],
      givenBack: [...(this.#givenBack?.places ?? [])],
      others: [...this.#others.items],
      backlog: this.backlog?.image() ?? { streams: [], since: [] },
    };
  }
  load({ retries, givenBack, others, backlog }: LaneImage): void {
    for (const id of retries) this.add(id, true, 0);
    for (const [id, place] of givenBack) this.add(id, false, place);
    for (const id of others) this.#others.add(id);
    if (backlog.streams.length > 0) this.backlog = new Backlog(backlog);
  }

  check(): void {
    invariant(new Set(this).size === this.size, 'R72', 'a stream waits twice in its tenant queue');
  }

  /** The number of streams, without the backlog. */
  get size(): number {
    return this.#retryCount + (this.#givenBack?.streams.length ?? 0) + this.#others.items.size;
  }
  get #retryCount(): number {
    return this.#retries?.items.size ?? 0;
  }
  get first(): StreamId | undefined {
    const other = this.#givenBack?.streams[0] ?? this.#others.first;
    return this.#retriesInRow >= maxRetriesInRow && other !== undefined ? other : (this.#retries?.first ?? other);
  }
  *[Symbol.iterator](): Iterator<StreamId> {
    yield* this.#retries?.items ?? [];
    yield* this.#givenBack?.streams ?? [];
    yield* this.#others.items;
  }

  /** A stream that is in the right line already stays where it is. `place` is 0 unless the stream was given back. */
  add(id: StreamId, isRetry: boolean, place: Lamport): void {
    const isGivenBack = !isRetry && place > 0;
    if (isRetry) this.#retries ??= new Line();
    if (isGivenBack) this.#givenBack ??= new SortedLine();
    if (isRetry) this.#retries?.add(id);
    else this.#retries?.remove(id);
    if (isGivenBack) this.#givenBack?.add(id, place);
    else this.#givenBack?.remove(id);
    if (isRetry || isGivenBack) this.#others.remove(id);
    else this.#others.add(id);
  }
  remove(id: StreamId): void {
    if (this.#others.remove(id) || this.#givenBack?.remove(id)) this.#retriesInRow = 0;
    else if (this.#retries?.remove(id)) this.#retriesInRow = this.size > this.#retryCount ? this.#retriesInRow + 1 : 0;
  }
}
