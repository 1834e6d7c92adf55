/**
 * The streams of a group that can be leased, in the order in which they will be (R72):
 *
 * 1. retries, whose back-off has ended;
 * 2. streams that were given back and keep their place, in the order of their first lease;
 * 3. all others, in the order in which they became ready.
 *
 * Invariant: a stream is in at most one of the three lines.
 */
import type { Lamport } from '../epoch.ts';
import type { StreamId } from '../streams/rows.ts';

/** After this many retries in a row, another stream gets a turn. Otherwise streams that keep failing could starve the rest. */
const maxRetriesInRow = 8;

/** A new iterator of a set must skip all the entries that were deleted from its front, so a line keeps one with its current value. */
class Line {
  readonly streams = new Set<StreamId>();
  #iterator: Iterator<StreamId, undefined> | undefined;
  #first: StreamId | undefined;

  get first(): StreamId | undefined {
    if (this.streams.size === 0) return undefined;
    this.#iterator ??= this.streams.values();
    this.#first ??= this.#iterator.next().value;
    return this.#first;
  }
  remove(id: StreamId): boolean {
    if (id === this.#first) this.#first = undefined;
    return this.streams.size > 0 && this.streams.delete(id);
  }
}

/** Streams sorted by their place. Workers held all of them a moment ago, so there are few enough for an array. */
class SortedLine {
  readonly streams: StreamId[];
  readonly places: Map<StreamId, Lamport>;

  constructor(source?: SortedLine) {
    this.streams = [...(source?.streams ?? [])];
    this.places = new Map(source?.places);
  }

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

export interface ReadyImage {
  readonly retries: readonly StreamId[];
  readonly givenBack: readonly (readonly [id: StreamId, place: Lamport])[];
  readonly others: readonly StreamId[];
}

export class ReadyQueue {
  readonly #retries = new Line();
  readonly #givenBack: SortedLine;
  readonly #others = new Line();
  #retriesInRow = 0;

  constructor(source?: ReadyQueue) {
    this.#givenBack = new SortedLine(source ? source.#givenBack : undefined);
    if (!source) return;
    for (const id of source.#retries.streams) this.#retries.streams.add(id);
    for (const id of source.#others.streams) this.#others.streams.add(id);
  }

  image(): ReadyImage {
    const givenBack = [...this.#givenBack.places];
    return { retries: [...this.#retries.streams], givenBack, others: [...this.#others.streams] };
  }
  load({ retries, givenBack, others }: ReadyImage): void {
    for (const id of retries) this.#retries.streams.add(id);
    for (const [id, place] of givenBack) this.#givenBack.add(id, place);
    for (const id of others) this.#others.streams.add(id);
  }

  has(id: StreamId): boolean {
    return this.#others.streams.has(id) || this.#retries.streams.has(id) || this.#givenBack.places.has(id);
  }
  get size(): number {
    return this.#retries.streams.size + this.#givenBack.streams.length + this.#others.streams.size;
  }
  get first(): StreamId | undefined {
    const other = this.#givenBack.streams[0] ?? this.#others.first;
    return this.#retriesInRow >= maxRetriesInRow && other !== undefined ? other : (this.#retries.first ?? other);
  }
  *[Symbol.iterator](): Iterator<StreamId> {
    yield* this.#retries.streams;
    yield* this.#givenBack.streams;
    yield* this.#others.streams;
  }

  /** A stream that is in the right line already stays where it is. `place` is 0 unless the stream was given back. */
  add(id: StreamId, isRetry: boolean, place: Lamport): void {
    const isGivenBack = !isRetry && place > 0;
    if (isRetry) this.#retries.streams.add(id);
    else this.#retries.remove(id);
    if (isGivenBack) this.#givenBack.add(id, place);
    else this.#givenBack.remove(id);
    if (isRetry || isGivenBack) this.#others.remove(id);
    else this.#others.streams.add(id);
  }
  remove(id: StreamId): void {
    if (this.#others.remove(id) || this.#givenBack.remove(id)) this.#retriesInRow = 0;
    else if (this.#retries.remove(id))
      this.#retriesInRow = this.size > this.#retries.streams.size ? this.#retriesInRow + 1 : 0;
  }
}
