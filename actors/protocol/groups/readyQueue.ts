/** The streams of a group that can be leased, in the order in which they will be: first those whose back-off has ended (R72). */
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
    return this.streams.delete(id);
  }
}

export class ReadyQueue {
  readonly #retries = new Line();
  readonly #others = new Line();
  #retriesInRow = 0;

  constructor(source?: ReadyQueue) {
    for (const id of source ?? []) this.add(id, (source as ReadyQueue).#retries.streams.has(id));
  }

  has(id: StreamId): boolean {
    return this.#others.streams.has(id) || this.#retries.streams.has(id);
  }
  get size(): number {
    return this.#retries.streams.size + this.#others.streams.size;
  }
  get first(): StreamId | undefined {
    const other = this.#others.first;
    return this.#retriesInRow >= maxRetriesInRow && other !== undefined ? other : (this.#retries.first ?? other);
  }
  *[Symbol.iterator](): Iterator<StreamId> {
    yield* this.#retries.streams;
    yield* this.#others.streams;
  }

  /** A stream that is in the queue already keeps its place. */
  add(id: StreamId, isRetry: boolean): void {
    (isRetry ? this.#others : this.#retries).remove(id);
    (isRetry ? this.#retries : this.#others).streams.add(id);
  }
  remove(id: StreamId): void {
    if (this.#others.remove(id)) this.#retriesInRow = 0;
    else if (this.#retries.remove(id)) this.#retriesInRow = this.#others.streams.size > 0 ? this.#retriesInRow + 1 : 0;
  }
}
