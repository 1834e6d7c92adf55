/**
 * Ready streams that a group does not track, oldest first. There can be millions, so this is a binary heap in two arrays of numbers.
 *
 * Nobody removes a stream that stops being ready, and one may be listed twice. Whoever takes a stream must check it.
 */
import type { Lamport } from '../../../protocol/epoch.ts';
import type { StreamId } from '../../schema/rows.ts';

export interface BacklogImage {
  readonly streams: readonly StreamId[];
  /** When each became ready. */
  readonly since: readonly Lamport[];
}

export class Backlog {
  readonly #streams: StreamId[];
  readonly #since: Lamport[];

  constructor(image?: BacklogImage) {
    this.#streams = image?.streams.slice() ?? [];
    this.#since = image?.since.slice() ?? [];
  }

  get size(): number {
    return this.#streams.length;
  }
  get oldestSince(): Lamport {
    return this.#sinceAt(0);
  }
  image(): BacklogImage {
    return { streams: this.#streams.slice(), since: this.#since.slice() };
  }

  add(id: StreamId, since: Lamport): void {
    let at = this.size;
    for (let above = (at - 1) >> 1; at > 0 && since < this.#sinceAt(above); above = (at - 1) >> 1)
      at = this.#move(above, at);
    this.#streams[at] = id;
    this.#since[at] = since;
  }

  take(): StreamId | undefined {
    const [first] = this.#streams;
    const id = this.#streams.pop() as StreamId;
    const since = this.#since.pop() as Lamport;
    if (this.size === 0) return first;
    let at = 0;
    for (let below = 1; below < this.size; below = 2 * at + 1) {
      if (below + 1 < this.size && this.#sinceAt(below + 1) < this.#sinceAt(below)) below++;
      if (since <= this.#sinceAt(below)) break;
      at = this.#move(below, at);
    }
    this.#streams[at] = id;
    this.#since[at] = since;
    return first;
  }

  /** A copy with the streams for which `sinceOf` has a time, each once. */
  filtered(sinceOf: (id: StreamId) => Lamport | undefined): Backlog {
    const kept = new Backlog();
    for (const id of new Set(this.#streams)) {
      const since = sinceOf(id);
      if (since !== undefined) kept.add(id, since);
    }
    return kept;
  }

  #sinceAt(at: number): Lamport {
    return this.#since[at] as Lamport;
  }
  /** Returns the place that is free afterwards. */
  #move(from: number, to: number): number {
    this.#streams[to] = this.#streams[from] as StreamId;
    this.#since[to] = this.#sinceAt(from);
    return from;
  }
}
