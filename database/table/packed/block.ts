/**
 * Up to about a thousand packed jobs of one queue, as columns of numbers. A *slot* is a numbered place in these columns, and holds one job.
 *
 * Invariants:
 * - Ids ascend with the slots. A slot is used once: a job that leaves is only marked as gone.
 * - `#order` has all used slots, sorted by their keys. A slot's *rank* is its index there.
 * - All jobs that have ended have the limits `keep`.
 */

import { invariant } from '../../../protocol/logicalLog.ts';
import type { FinishLimits } from '../../schema/finish.ts';
import type { Position } from '../../schema/groupRows.ts';
import { type PackedJob, type PackedState, packedStates } from '../../schema/packedJob.ts';
import type { StreamId } from '../../schema/rows.ts';

const gone = packedStates.length;
const firstEnded = packedStates.indexOf('done');
/** The columns of the sizes and of the distances to the tails have 32 bits. */
const maxUint32 = 2 ** 32 - 1;
/** The widths of the columns add up to this. */
export const bytesPerSlot = 31;

/** A block as an image of the table stores it (R79). It is full, and none of its jobs is gone. */
export interface BlockImage {
  readonly columns: Buffer;
  readonly keys: Buffer;
  readonly keep: FinishLimits | undefined;
}

export class Block {
  readonly capacity: number;
  /** The number of slots that have been used, and of the jobs that are not gone. */
  used = 0;
  size = 0;
  /** A block that a snapshot may still read must be copied before it is changed. */
  isShared = false;
  #keep: FinishLimits | undefined;
  readonly #ids: Float64Array;
  readonly #times: Float64Array;
  /** The distance from each id to its tail. */
  readonly #tails: Uint32Array;
  readonly #bytes: Uint32Array;
  readonly #keyEnds: Uint32Array;
  readonly #order: Uint16Array;
  readonly #states: Uint8Array;
  #keys: Buffer;

  constructor(capacity: number, keyBytes: number) {
    const columns = new ArrayBuffer(bytesPerSlot * capacity);
    this.capacity = capacity;
    this.#ids = new Float64Array(columns, 0, capacity);
    this.#times = new Float64Array(columns, 8 * capacity, capacity);
    this.#tails = new Uint32Array(columns, 16 * capacity, capacity);
    this.#bytes = new Uint32Array(columns, 20 * capacity, capacity);
    this.#keyEnds = new Uint32Array(columns, 24 * capacity, capacity);
    this.#order = new Uint16Array(columns, 28 * capacity, capacity);
    this.#states = new Uint8Array(columns, 30 * capacity, capacity);
    this.#keys = Buffer.allocUnsafeSlow(keyBytes);
  }

  static of({ columns, keys, keep }: BlockImage): Block {
    const block = new Block(columns.length / bytesPerSlot, keys.length);
    new Uint8Array(block.#ids.buffer).set(columns);
    block.#keys.set(keys);
    block.#keep = keep;
    block.used = block.capacity;
    block.size = block.capacity;
    return block;
  }
  /** It has nothing of the jobs that are gone, which may have been erased (R78). */
  image(): BlockImage {
    if (this.size < this.capacity) return this.copy(this.size).image();
    const keys = this.#keys.subarray(0, this.keyStartAt(this.used));
    return { columns: Buffer.from(this.#ids.buffer), keys, keep: this.#keep };
  }

  /** A block with `capacity` slots, which has the jobs of this one that are not gone. */
  copy(capacity: number): Block {
    const copy = new Block(capacity, Math.ceil((capacity * this.keyStartAt(this.used)) / this.used));
    const newSlots = new Uint16Array(this.used);
    for (let slot = 0; slot < this.used; slot++) {
      if (this.isGone(slot)) continue;
      const to = copy.used++;
      const start = this.keyStartAt(slot);
      const length = this.keyLengthAt(slot);
      const at = copy.#reserveKey(to, length);
      for (let i = 0; i < length; i++) copy.#keys[at + i] = this.#keys[start + i] as number;
      copy.#ids[to] = this.idAt(slot);
      copy.#times[to] = this.#times[slot] as number;
      copy.#tails[to] = this.#tails[slot] as number;
      copy.#bytes[to] = this.#bytes[slot] as number;
      copy.#states[to] = this.#states[slot] as number;
      newSlots[slot] = to;
    }
    for (let rank = 0; rank < this.used; rank++) {
      const slot = this.slotAtRank(rank);
      if (!this.isGone(slot)) copy.#order[copy.size++] = newSlots[slot] as number;
    }
    copy.#keep = this.#keep;
    return copy;
  }

  check(): void {
    const { used } = this;
    invariant(this.size <= used && used <= this.capacity, 'R96', 'a block has used more than its capacity');
    const order = this.#order.subarray(0, used);
    const isComplete = new Set(order).size === used && order.every((slot) => slot < used);
    invariant(isComplete, 'R96', "a block's order does not have each of its slots once");
    for (let rank = 1; rank < used; rank++) {
      const isSorted = this.compare(this.keyAt(this.slotAtRank(rank)), this.slotAtRank(rank - 1)) >= 0;
      invariant(isSorted, 'R96', "a block's order is not sorted by key");
    }
  }

  // -------------------------------------------------------------------------------------------------------- reading

  idAt(slot: number): StreamId {
    return this.#ids[slot] as StreamId;
  }
  isGone(slot: number): boolean {
    return this.#states[slot] === gone;
  }
  stateAt(slot: number): PackedState | undefined {
    return packedStates[this.#states[slot] as number];
  }
  hasAny(state: PackedState): boolean {
    return this.#states.subarray(0, this.used).includes(packedStates.indexOf(state));
  }
  /** `running` has the positions of the jobs that run. */
  jobAt(slot: number, prefix: string, running: ReadonlyMap<StreamId, Position>): PackedJob {
    const id = this.idAt(slot);
    const code = this.#states[slot] as number;
    const state = packedStates[code] as PackedState;
    return {
      prefix,
      id,
      state,
      time: this.#times[slot] as number,
      bytes: this.#bytes[slot] as number,
      tail: id + (this.#tails[slot] as number),
      position: state === 'running' ? running.get(id) : undefined,
      keep: code >= firstEnded ? this.#keep : undefined,
    };
  }

  /** Returns -1 if no job has this id. Neighbours are often wanted one after another, so the slots around `near` come first. */
  slotOf(id: StreamId, near: number): number {
    const ids = this.#ids;
    let low = ids[near + 1] === id ? near + 1 : near;
    if (ids[low] !== id) {
      low = 0;
      for (let high = this.used; low < high;) {
        const middle = (low + high) >>> 1;
        if ((ids[middle] as StreamId) < id) low = middle + 1;
        else high = middle;
      }
    }
    return low < this.used && ids[low] === id && !this.isGone(low) ? low : -1;
  }

  // ----------------------------------------------------------------------------------------------------------- keys

  get keys(): Buffer {
    return this.#keys;
  }
  keyStartAt(slot: number): number {
    return slot === 0 ? 0 : (this.#keyEnds[slot - 1] as number);
  }
  keyLengthAt(slot: number): number {
    return this.keyStartAt(slot + 1) - this.keyStartAt(slot);
  }
  keyAt(slot: number): string {
    return this.#keys.toString('latin1', this.keyStartAt(slot), this.keyStartAt(slot + 1));
  }
  slotAtRank(rank: number): number {
    return this.#order[rank] as number;
  }

  /** The number of keys that come before this text. */
  rankOf(text: string): number {
    let low = 0;
    let high = this.used;
    // Generated ids begin with their time, so a text usually comes after all keys of a block, or before them.
    if (high === 0 || this.compare(text, this.slotAtRank(high - 1)) > 0) return high;
    if (this.compare(text, this.slotAtRank(0)) <= 0) return 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.compare(text, this.slotAtRank(middle)) > 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
  /** Negative if the text comes before the key in this slot, positive if it comes after it, and otherwise 0. */
  compare(text: string, slot: number): number {
    const keys = this.#keys;
    const start = this.keyStartAt(slot);
    const length = this.keyLengthAt(slot);
    for (let i = 0; i < length && i < text.length; i++) {
      const order = text.charCodeAt(i) - (keys[start + i] as number);
      if (order !== 0) return order;
    }
    return text.length - length;
  }

  /** Returns where the key of a new slot begins. */
  #reserveKey(slot: number, length: number): number {
    const start = this.keyStartAt(slot);
    if (start + length > this.#keys.length) {
      const keys = Buffer.allocUnsafeSlow(Math.ceil(1.25 * (start + length)));
      this.#keys.copy(keys, 0, 0, start);
      this.#keys = keys;
    }
    this.#keyEnds[slot] = start + length;
    return start;
  }

  // ------------------------------------------------------------------------------------------------------- changing

  canHold({ id, tail, bytes, keep }: PackedJob): boolean {
    if (tail - id > maxUint32 || bytes > maxUint32) return false;
    const own = this.#keep;
    return !keep || !own || (keep.keepSeconds === own.keepSeconds && keep.keepStreams === own.keepStreams);
  }

  /** The block must have a free slot, and only lower ids. */
  add(key: string, job: PackedJob): void {
    const rank = this.rankOf(key);
    const slot = this.used++;
    const start = this.#reserveKey(slot, key.length);
    for (let i = 0; i < key.length; i++) this.#keys[start + i] = key.charCodeAt(i);
    if (rank < slot) this.#order.copyWithin(rank + 1, rank, slot);
    this.#order[rank] = slot;
    this.#ids[slot] = job.id;
    this.size++;
    this.put(slot, job);
  }
  put(slot: number, { id, state, time, bytes, tail, keep }: PackedJob): void {
    this.#states[slot] = packedStates.indexOf(state);
    this.#times[slot] = time;
    this.#bytes[slot] = bytes;
    this.#tails[slot] = tail - id;
    if (keep) this.#keep ??= { keepSeconds: keep.keepSeconds, keepStreams: keep.keepStreams };
  }
  remove(slot: number): void {
    this.#states[slot] = gone;
    this.size--;
  }
}
