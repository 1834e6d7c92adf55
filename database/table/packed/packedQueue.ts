/**
 * The packed jobs of one queue, by id and by key.
 *
 * Invariants:
 * - Ids ascend from each block to the next, and no block is empty.
 * - `#idByHash` leads from the hash of each job's key to its id, so no two jobs have the same hash. Its other hashes are in `#oldHashes`.
 * - `#running` has the positions of exactly the jobs that run, and `#totals` are sums over all jobs.
 */

import { invariant } from '../../../protocol/logicalLog.ts';
import { NumberMap } from '../../collections/numberMap.ts';
import { addTo } from '../../collections/packedMap.ts';
import type { Position } from '../../schema/groupRows.ts';
import { type PackedJob, type PackedState, packedStates, streamOf } from '../../schema/packedJob.ts';
import { type Stream, streamPacking, sumOfBytes, weightsOf } from '../../schema/packing.ts';
import type { StreamId } from '../../schema/rows.ts';
import { Block } from './block.ts';
import { hashOfBytes, hashOfKey } from './keyHash.ts';
import { inKeyOrder } from './keyOrder.ts';

export interface PackedSizes {
  readonly slotsInBlock: number;
  readonly hashSeed: number;
}

/** A quiet queue gets small blocks. */
const minSlotsInBlock = 16;
/** A full block is replaced by a smaller one when no more than this share of its jobs is left. */
const minShareLeft = 1 / 4;
/** What a job's row takes in a checkpoint besides its name, in a log with up to some billion entries. */
const packedBytes: Readonly<Record<PackedState, number>> = { waiting: 22, running: 96, done: 40, cancelled: 40 };

interface Totals {
  readonly byState: Record<PackedState, number>;
  bytes: number;
  keyBytes: number;
}

const emptyTotals = (): Totals => ({
  byState: { waiting: 0, running: 0, done: 0, cancelled: 0 },
  bytes: 0,
  keyBytes: 0,
});

export interface PackedQueueImage {
  readonly prefix: string;
  readonly running: readonly Position[];
  readonly blocks: readonly Block[];
}

/** Whether the ids ascend within the blocks and between them, and exactly the running jobs have positions. */
export function isWellFormed({ running, blocks }: PackedQueueImage): boolean {
  const unmatched = new Set(running.map(({ stream }) => stream));
  let previous = 0;
  for (const block of blocks)
    for (let slot = 0; slot < block.used; slot++) {
      const id = block.idAt(slot);
      if (!(id > previous) || (block.stateAt(slot) === 'running' && !unmatched.delete(id))) return false;
      previous = id;
    }
  return unmatched.size === 0;
}

export class PackedQueue {
  /** The names of the jobs are this, followed by their keys. */
  readonly prefix: string;
  size = 0;
  readonly #sizes: PackedSizes;
  #blocks: Block[] = [];
  #idByHash = new NumberMap();
  /** Snapshots share `#idByHash`, so the hashes of removed jobs stay there until none is open. */
  #snapshots = { open: 0 };
  readonly #oldHashes: number[] = [];
  #running = new Map<StreamId, Position>();
  #totals = emptyTotals();
  /** Where the last search by id has ended. */
  #at = 0;
  #slot = 0;
  /** The stream that was built last, unless a job has changed since. One write asks several times for the same. */
  #built: Stream | undefined;

  constructor(prefix: string, sizes: PackedSizes) {
    this.prefix = prefix;
    this.#sizes = sizes;
  }

  /** The jobs as they are now, for reading. Call `release` on it afterwards. */
  snapshot(): PackedQueue {
    const copy = new PackedQueue(this.prefix, this.#sizes);
    copy.size = this.size;
    copy.#blocks = this.#sharedBlocks();
    copy.#idByHash = this.#idByHash;
    copy.#snapshots = this.#snapshots;
    copy.#running = new Map(this.#running);
    copy.#totals = { ...this.#totals, byState: { ...this.#totals.byState } };
    this.#snapshots.open++;
    return copy;
  }
  release(): void {
    this.#snapshots.open--;
  }
  #sharedBlocks(): Block[] {
    for (const block of this.#blocks) block.isShared = true;
    return this.#blocks.slice();
  }

  image(): PackedQueueImage {
    return { prefix: this.prefix, running: [...this.#running.values()], blocks: this.#sharedBlocks() };
  }
  /** Call this only on a new queue. */
  load({ running, blocks }: PackedQueueImage): void {
    const positions = new Map(running.map((position) => [position.stream, position]));
    this.#blocks = blocks.slice();
    this.#idByHash = new NumberMap(this.#blocks.reduce((sum, { size }) => sum + size, 0));
    for (const block of this.#blocks) {
      for (let slot = 0; slot < block.used; slot++) {
        if (block.isGone(slot)) continue;
        this.#totals.keyBytes += block.keyLengthAt(slot);
        this.#idByHash.set(this.#hashAt(block, slot), block.idAt(slot));
        this.#count(block.jobAt(slot, this.prefix, positions), 1);
      }
    }
  }

  check(): void {
    const totals = emptyTotals();
    let size = 0;
    for (const block of this.#blocks) {
      block.check();
      invariant(block.size > 0, 'R96', 'a queue has kept an empty block');
      size += block.size;
      for (let slot = 0; slot < block.used; slot++) {
        if (block.isGone(slot)) continue;
        const { id, state, bytes } = block.jobAt(slot, this.prefix, this.#running);
        invariant(this.#idByHash.get(this.#hashAt(block, slot)) === id, 'R96', "a key's hash does not lead to its job");
        totals.byState[state]++;
        totals.bytes += bytes;
        totals.keyBytes += block.keyLengthAt(slot);
      }
    }
    const isCounted = size === this.size && JSON.stringify(totals) === JSON.stringify(this.#totals);
    invariant(isCounted, 'R96', 'the totals of a queue are not the sums over its packed jobs');
    const image = { prefix: this.prefix, running: [...this.#running.values()], blocks: this.#blocks };
    invariant(isWellFormed(image), 'R96', 'a queue has ids out of order, or positions of jobs that do not run');
  }

  // -------------------------------------------------------------------------------------------------------- reading

  has(id: StreamId): boolean {
    return this.#find(id) !== undefined;
  }
  packedJob(id: StreamId): PackedJob | undefined {
    return this.#find(id)?.jobAt(this.#slot, this.prefix, this.#running);
  }
  get(id: StreamId): Stream | undefined {
    if (this.#built?.row.id === id) return this.#built;
    const block = this.#find(id);
    if (!block) return undefined;
    this.#built = streamOf(this.prefix + block.keyAt(this.#slot), block.jobAt(this.#slot, this.prefix, this.#running));
    return this.#built;
  }
  named(name: string): Stream | undefined {
    const key = name.slice(this.prefix.length);
    const block = this.#find(this.#idByHash.get(hashOfKey(key, this.#sizes.hashSeed)) ?? 0);
    return block?.compare(key, this.#slot) === 0
      ? streamOf(name, block.jobAt(this.#slot, this.prefix, this.#running))
      : undefined;
  }

  /** The streams from this name on, in order. With a state, only those that have it. */
  *from(name: string, state?: PackedState): Iterable<Stream> {
    const { prefix } = this;
    const low = name.startsWith(prefix) ? name.slice(prefix.length) : '';
    if ((low === '' && name > prefix) || (state && this.#totals.byState[state] === 0)) return;
    for (const { block, slot, key } of inKeyOrder(this.#blocks, low, state))
      yield streamOf(prefix + key, block.jobAt(slot, this.prefix, this.#running));
  }

  /** Adds the jobs from the name `low` up to but not including `high` to the sums of a range of streams. */
  addTo(sums: number[], low: string, high: string): void {
    if (low <= this.prefix && high > `${this.prefix}\x80`) return this.#addAllTo(sums);
    for (const stream of high > this.prefix ? this.from(low) : []) {
      if (stream.row.name >= high) return;
      addTo(sums, streamPacking.weigh?.(stream), 1);
    }
  }
  #addAllTo(sums: number[]): void {
    const { byState, bytes } = this.#totals;
    for (const state of packedStates) {
      const hasEnded = state === 'done' || state === 'cancelled';
      if (byState[state] > 0) addTo(sums, weightsOf(hasEnded ? 2 : 1, 0, 0, hasEnded ? 2 : 0, state), byState[state]);
    }
    sums[sumOfBytes] = (sums[sumOfBytes] ?? 0) + bytes;
  }

  /** The approximate size of these streams in a checkpoint. */
  get packedBytes(): number {
    const { byState, keyBytes } = this.#totals;
    const names = this.size * this.prefix.length + keyBytes;
    return packedStates.reduce((sum, state) => sum + byState[state] * packedBytes[state], names);
  }
  /** One of the streams, with the average size of all. */
  get average(): Stream {
    const [{ row, positions }] = this.from('') as [Stream];
    return { row: { ...row, bytes: this.#totals.bytes / this.size }, positions };
  }

  // ------------------------------------------------------------------------------------------------------- changing

  /** Returns false if the job cannot be packed, because its id is not the highest, or its key has another one's hash. */
  add(key: string, job: PackedJob): boolean {
    const last = this.#blocks.at(-1);
    const hash = hashOfKey(key, this.#sizes.hashSeed);
    if (last && (last.idAt(last.used - 1) >= job.id || this.#idByHash.get(hash) !== undefined)) return false;
    if (!last || last.used === last.capacity) {
      const capacity = Math.min(this.#sizes.slotsInBlock, Math.max(minSlotsInBlock, this.size));
      this.#blocks.push(new Block(capacity, capacity * key.length));
    }
    this.#editable(this.#blocks.length - 1).add(key, job);
    this.#idByHash.set(hash, job.id);
    this.#totals.keyBytes += key.length;
    this.#count(job, 1);
    return true;
  }

  /** Returns false, and changes nothing, if the block cannot hold the changed job. */
  put(before: PackedJob, job: PackedJob): boolean {
    const block = this.#findEditable(job.id);
    if (!block?.canHold(job)) return false;
    this.#count(before, -1);
    block.put(this.#slot, job);
    this.#count(job, 1);
    return true;
  }

  remove(job: PackedJob): void {
    const block = this.#findEditable(job.id) as Block;
    const slot = this.#slot;
    this.#count(job, -1);
    this.#totals.keyBytes -= block.keyLengthAt(slot);
    this.#forgetHash(this.#hashAt(block, slot));
    block.remove(slot);
    if (block.size === 0) this.#blocks.splice(this.#at, 1);
    else if (block.used === block.capacity && block.size <= minShareLeft * block.capacity)
      this.#blocks[this.#at] = block.copy(block.size);
  }

  #count({ id, state, bytes, position }: PackedJob, sign: 1 | -1): void {
    this.#built = undefined;
    this.size += sign;
    this.#totals.byState[state] += sign;
    this.#totals.bytes += sign * bytes;
    if (position && sign > 0) this.#running.set(id, position);
    else if (position) this.#running.delete(id);
  }

  #forgetHash(hash: number): void {
    if (this.#snapshots.open > 0) return void this.#oldHashes.push(hash);
    this.#idByHash.delete(hash);
    // A long backup may have left millions, so they go one at a time.
    if (this.#oldHashes.length > 0) this.#idByHash.delete(this.#oldHashes.pop() as number);
  }
  #hashAt(block: Block, slot: number): number {
    return hashOfBytes(block.keys, block.keyStartAt(slot), block.keyStartAt(slot + 1), this.#sizes.hashSeed);
  }

  /** Returns the block that has the job with this id, and leaves the job's slot in `#slot`. */
  #find(id: StreamId): Block | undefined {
    const blocks = this.#blocks;
    let block = blocks[this.#at];
    if (!block || id < block.idAt(0) || id > block.idAt(block.used - 1)) {
      let low = 0;
      for (let high = blocks.length; high - low > 1;) {
        const middle = (low + high) >>> 1;
        if ((blocks[middle] as Block).idAt(0) <= id) low = middle;
        else high = middle;
      }
      block = blocks[low];
      if (!block || id < block.idAt(0) || id > block.idAt(block.used - 1)) return undefined;
      this.#at = low;
    }
    const slot = block.slotOf(id, this.#slot);
    if (slot < 0) return undefined;
    this.#slot = slot;
    return block;
  }
  #findEditable(id: StreamId): Block | undefined {
    const block = this.#find(id);
    if (!block?.isShared) return block;
    this.#editable(this.#at);
    return this.#find(id);
  }
  #editable(at: number): Block {
    const block = this.#blocks[at] as Block;
    if (!block.isShared) return block;
    const copy = block.copy(block.size + block.capacity - block.used);
    this.#blocks[at] = copy;
    return copy;
  }
}
