/**
 * The sparse index of one segment. Each mark gives the file offset of one live (not truncated) batch.
 *
 *   each mark: entries since the start of the segment | ids since the start | offset
 *
 * A restore or a rescue can make the ids leap by more than 2³² within a segment, so the numbers are doubles.
 */
import type { Index, Lamport, Position } from '../../../protocol/epoch.ts';

const columns = 3;
type Column = 0 | 1 | 2;
const entries: Column = 0;
const messages: Column = 1;
const offset: Column = 2;

export class SparseIndex {
  readonly segment: number;
  /** The entry before the segment's first live entry. */
  readonly before: Position;
  /** The id of the segment's first message, or of the next message if it has none. */
  readonly firstId: number;
  /** Earlier segments hold only lower Lamport times, and this one holds none of those. */
  readonly firstLamport: Lamport;
  #marks: Float64Array;
  #count: number;

  /** Pass `marks` to restore an index from another one's `marks`. */
  constructor(segment: number, before: Position, firstId: number, firstLamport: Lamport, marks?: Float64Array) {
    this.segment = segment;
    this.before = before;
    this.firstId = firstId;
    this.firstLamport = firstLamport;
    this.#marks = marks ?? new Float64Array(16 * columns);
    this.#count = marks ? marks.length / columns : 0;
  }

  get marks(): Float64Array {
    return this.#marks.subarray(0, this.#count * columns);
  }
  get newestOffset(): number {
    return this.#at(this.#count - 1, offset);
  }

  /** Adds a mark for the batch at offset `at`, which follows entry `previous` and starts at `firstId`. */
  add(previous: Index, firstId: number, at: number): void {
    const end = this.#count * columns;
    if (end === this.#marks.length) {
      const grown = new Float64Array(end * 2);
      grown.set(this.#marks);
      this.#marks = grown;
    }
    this.#marks.set([previous - this.before.index, firstId - this.firstId, at], end);
    this.#count++;
  }

  /** Removes the marks of batches after `index`. Returns true if no mark is left. */
  cutFrom(index: Index): boolean {
    while (this.#count > 0 && this.before.index + this.#at(this.#count - 1, entries) >= index) this.#count--;
    return this.#count === 0;
  }

  offsetFor(after: Index): number {
    return this.#at(this.#newest(entries, after - this.before.index), offset);
  }
  indexFor(messageId: number): Index {
    return this.before.index + this.#at(this.#newest(messages, messageId - this.firstId), entries);
  }
  /** The entry before the last marked batch at or before this offset, or before the first batch. */
  indexAtOffset(at: number): Index {
    return this.before.index + this.#at(Math.max(0, this.#newest(offset, at)), entries);
  }

  #at(mark: number, column: Column): number {
    return this.#marks[mark * columns + column] as number;
  }

  /** Binary search for the last mark whose value in this column is at most `value`. */
  #newest(column: Column, value: number): number {
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#at(middle, column) <= value) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
