/**
 * The deduplication table: maps each known idempotency key to the batch that holds its write. It is a function of the committed
 * log, so every node has the same table, and a key gets the same answer after a leader change (PROTOCOL §8).
 *
 * The table stores key digests, called marks. Up to a hundred consecutive keys in a batch share one mark if they differ only in
 * their trailing number, as the keys of a session do.
 *
 * - Only newer marks evict a mark, so the newest `(volumes - 1) * marks` are always known (R10b). The leader limits how fast
 *   they arrive (keyRoom.ts).
 * - Keys below the floor may have been forgotten. A write that may have been tried before the floor is refused as unknown (R10d).
 * - A `keys` entry is a checkpoint of the keys whose messages are being trimmed (R33). A table that already has those keys only
 *   learns their new location. A table whose log starts after them gets the same marks and volume counts from the checkpoint.
 * - A compacted batch has records of the keys above its floors, which give the same marks as the original batches (R138).
 * - The marks of short-lived keys are a set of their own (R153). So the volumes of the lasting keys are the same on all nodes,
 *   whichever records of short-lived keys each has dropped.
 */

import type { Epoch, Index } from '../epoch.ts';
import type { Batch } from '../formats/batch.ts';
import { type FirstTry, isTriedBefore } from '../formats/frames.ts';
import { type CheckpointedBatch, type KeysMemory, keysOf, type LogPlace } from './keyedWrites.ts';
import { type HashSeed, KeyHash } from './keyHash.ts';
import {
  isShortLived,
  type KeyFloors,
  KeyPolicy,
  type KeyRecord,
  later,
  noFloor,
  separatesShortLived,
} from './keyPolicy.ts';
import { type Keys, type Span, spanOf, spansOf } from './keys.ts';
import { MarkSet, type MarkSetSize } from './markSet.ts';
import {
  type BatchMarks,
  checkpointAt,
  floorsAt,
  shortLivedFlag,
  wholeAt,
  wordsOfBatch,
  wordsOfMark,
} from './packedMarks.ts';

/** The size of the deduplication table. It must be the same on all nodes of a cluster. */
export interface KeyMemory extends MarkSetSize {
  /** The deduplication window: the minimum time for which a key is remembered. */
  readonly lastMs: number;
}

/** Says that the checkpoint at `entry` holds the keys of the batches whose base index is in `from`..`to`. */
interface CheckpointedRange {
  readonly from: Index;
  readonly to: Index;
  readonly entry: Index;
}

/** Whether the key table needs the batch's marks when it is rebuilt. */
export const concernsKeys = ({ hasKeys, type }: Batch): boolean => hasKeys || type === 'keys' || type === 'compacted';

export class KeyTable {
  readonly memory: KeyMemory;
  readonly #hash: KeyHash;
  /** The stem whose digest `#hash` currently holds. */
  #stem: string | undefined;
  #lasting: MarkSet;
  #shortLived: MarkSet;
  /** The floor of short-lived keys according to the log. That of their marks is higher if they have overflowed their volumes. */
  #loggedShortFloor = noFloor;
  /** The floor of the node that has compacted the latest batches. It may lie ahead of the batches that this table has seen. */
  #comingFloor = noFloor;
  /** The table has seen every batch from this index on. */
  knownFrom: Index = 1;
  #checkpointed: readonly CheckpointedRange[] = [];
  /** A cache, because a leader needs a batch's marks twice: when it appends the batch and when it commits it. */
  readonly #marks = new WeakMap<Batch, BatchMarks>();
  /** The epoch of the log's very first entry according to a key checkpoint, or 0 before any checkpoint. */
  firstEpoch: Epoch = 0;

  /**
   * To rebuild a table, pass its `floor` and then add everything after that floor. `expected` is the number of marks to reserve
   * capacity for.
   */
  constructor(memory: KeyMemory, seed: HashSeed = [0, 0], floor = noFloor, expected = 0) {
    this.#lasting = new MarkSet(memory, floor, expected);
    this.#shortLived = new MarkSet(memory, floor);
    this.memory = memory;
    this.#hash = new KeyHash(seed);
  }

  /** The floor of all keys. */
  get floor(): LogPlace {
    return this.#lasting.floor;
  }
  /** What compaction must keep at present. It does not change with the table. */
  get policy(): KeyPolicy {
    return new KeyPolicy({ all: this.floor, shortLived: this.#loggedShortFloor });
  }

  /** The number of marks. */
  get count(): number {
    return this.#lasting.count + this.#shortLived.count;
  }
  /** The memory that the marks take. */
  get bytes(): number {
    return this.#lasting.bytes + this.#shortLived.bytes;
  }

  /** The last entry of the newest batch with short-lived keys above their floor, or 0 if there is none. */
  get shortLivedEnd(): Index {
    return this.#shortLived.volumes.at(-1)?.end.index ?? 0;
  }

  get isEmpty(): boolean {
    return this.count === 0 && this.#checkpointed.length === 0;
  }

  /** The base index of the batch that holds the key's write, or 0 if the key is unknown. */
  find(key: string): Index {
    return this.findAny(spanOf(key));
  }
  /** Like `find`, for any key in the span. */
  findAny(span: Span): Index {
    const digest = this.#digest(span.stem);
    const lasting = this.#lasting.find(digest, span);
    if (!isShortLived(span.stem)) return lasting;
    // Key checkpoints and batches of older formats put short-lived keys among the lasting ones.
    const batch = Math.max(lasting, this.#shortLived.find(digest, span));
    return batch > this.floorFor(span.stem).index ? batch : 0;
  }

  /**
   * Full disks can make a trim drop keys that are not old yet (R33). Their marks stay in this node's memory until they are, so that
   * a retry is refused instead of being written again. Call this as keys grow old.
   */
  keepMarksAfter(oldTo: Index): void {
    const { keptAfter } = this.#lasting;
    this.#lasting.keptAfter = Math.max(oldTo, Number.isFinite(keptAfter) ? keptAfter : this.floor.index);
  }
  /** The base index of a batch whose key in this span was dropped in that way, or 0. `findAny` must have found none. */
  findDropped(span: Span): Index {
    return this.#lasting.findDropped(this.#digest(span.stem), span);
  }

  /** The floor that applies to this key or stem. */
  floorFor(key: string): LogPlace {
    return isShortLived(key) ? later(this.floor, this.#shortLived.floor) : this.floor;
  }
  /** Whether this key or stem may have been evicted since the time of `firstTry` (R10d). */
  mayHaveForgotten(firstTry: FirstTry, key = ''): boolean {
    return isTriedBefore(firstTry, this.floorFor(key));
  }

  /** The index of the checkpoint that holds the keys of this batch, or `batch` itself if no checkpoint does. */
  placeOf(batch: Index): Index {
    return this.#checkpointed.findLast(({ from, to }) => from <= batch && batch <= to)?.entry ?? batch;
  }

  /** Whether any known key is still looked up through this `keys` entry. */
  needs(entry: Index): boolean {
    return this.#checkpointed.some((range) => range.entry === entry && range.to > this.floor.index);
  }

  /** Clears the table for a log that now starts at index `first`. */
  beginAnew(first: Index): void {
    this.#lasting = new MarkSet(this.memory, noFloor);
    this.#shortLived = new MarkSet(this.memory, noFloor);
    this.#loggedShortFloor = noFloor;
    this.#comingFloor = noFloor;
    this.#checkpointed = [];
    this.knownFrom = first;
  }

  /** The table's state after all committed batches, for a key checkpoint. */
  remembered(firstEpoch: Epoch): KeysMemory {
    return { firstEpoch, floor: this.floor, volumes: this.#lasting.volumes };
  }

  /** Forgets the short-lived keys up to a floor that the committed log names. */
  forgetShortLived(floor: LogPlace): void {
    this.#loggedShortFloor = later(this.#loggedShortFloor, floor);
    this.#shortLived.raiseFloor(floor);
    if (this.#shortLived.count === 0) this.#shortLived = new MarkSet(this.memory, this.#shortLived.floor); // Frees their memory.
  }

  /** Adds the next committed batch. */
  commit(batch: Batch): { readonly count: number } {
    return { count: concernsKeys(batch) ? this.add(this.marksOf(batch)) : 0 };
  }
  /** Returns the number of new marks. */
  add(marks: BatchMarks): number {
    const { baseIndex, endIndex, endLamport, count, words, shortLived, told, compacted } = marks;
    if (told) return this.#applyCheckpoint(baseIndex, told);
    const end = { index: endIndex, lamport: endLamport };
    if (compacted) this.#raiseFloors(compacted.floors, end);
    for (const record of compacted?.records ?? []) this.add(record);
    if (words.length > 0) this.#addLasting(baseIndex, end, words, 0, words.length);
    this.#shortLived.add(baseIndex, end, shortLived);
    return count;
  }
  /** Adds the output of `packMarks`. */
  addPacked(words: Uint32Array): void {
    for (let from = 0; from < words.length;) {
      const baseIndex = wholeAt(words, from);
      const entry = checkpointAt(words, from) ?? floorsAt(words, from);
      if (entry) {
        if ('told' in entry) this.#applyCheckpoint(baseIndex, entry.told);
        else this.#raiseFloors(entry.floors, entry.batchEnd);
        from = entry.end;
        continue;
      }
      const end = { index: baseIndex + (words[from + 4] as number), lamport: wholeAt(words, from + 2) };
      const flaggedCount = words[from + 5] as number;
      from += wordsOfBatch;
      const to = from + (flaggedCount % shortLivedFlag) * wordsOfMark;
      if (flaggedCount >= shortLivedFlag) this.#shortLived.add(baseIndex, end, words, from, to);
      else this.#addLasting(baseIndex, end, words, from, to);
      from = to;
    }
  }

  /**
   * Raises the floors for a compacted batch that ends at `end`. They never pass the batches that the table has seen, because a rescue
   * may put new entries, with higher Lamport times, in the place of later ones.
   */
  #raiseFloors({ all, shortLived }: KeyFloors, end: LogPlace): void {
    this.#lasting.raiseFloor(all.index < end.index ? all : end);
    this.forgetShortLived(shortLived.index < end.index ? shortLived : end);
    if (all.lamport > this.#comingFloor.lamport) this.#comingFloor = all;
  }
  /** Marks below the coming floor are not counted, so that the next volume begins at the same batch as on the other nodes. */
  #addLasting(baseIndex: Index, end: LogPlace, words: Uint32Array, from: number, to: number): void {
    const coming = this.#comingFloor;
    if (end.index <= coming.index && end.lamport <= coming.lamport) this.#lasting.raiseFloor(end);
    else this.#lasting.add(baseIndex, end, words, from, to);
  }

  /** Applies a key checkpoint. Returns the number of marks that the table did not have yet. */
  #applyCheckpoint(entry: Index, { memory, batches }: NonNullable<BatchMarks['told']>): number {
    let count = 0;
    const from = batches[0]?.baseIndex ?? 0;
    const to = batches.at(-1)?.baseIndex ?? 0;
    const earlier = this.#checkpointed.filter((range) => range.from <= to && range.to >= from);
    for (const { baseIndex, words } of batches) {
      const isKnown = baseIndex >= this.knownFrom || baseIndex <= this.floor.index;
      if (isKnown || earlier.some((range) => range.from <= baseIndex && baseIndex <= range.to)) continue;
      this.#lasting.put(baseIndex, words);
      count += words.length / wordsOfMark;
    }
    const kept = this.#checkpointed.filter(
      (range) => range.to > this.floor.index && (range.from < from || range.to > to),
    );
    this.#checkpointed = batches.length > 0 ? [...kept, { from, to, entry }] : kept;
    if (!memory) return count;
    this.firstEpoch = memory.firstEpoch;
    // During replay, the floor may already be past that of the checkpoint.
    this.#lasting.raiseFloor(memory.floor, memory.volumes);
    return count;
  }

  marksOf(batch: Batch): BatchMarks {
    return this.#marks.getOrInsertComputed(batch, () => this.#computeMarks(batch));
  }

  #computeMarks(batch: Batch): BatchMarks {
    const { told, keyFloors: floors } = batch;
    if (told) {
      const batches = told.batches.map((one) => this.#checkpointedWordsOf(one));
      return { ...this.#marksOfKeys(batch, []), told: { memory: told.memory, batches } };
    }
    if (!floors) return this.#marksOfKeys(batch, batch.keys());
    const records = batch.keyRecords.map((record) => this.#marksOfKeys(record, keysOf(record.writes)));
    const count = records.reduce((sum, record) => sum + record.count, 0);
    return { ...this.#marksOfKeys(batch, []), count, compacted: { floors, records } };
  }
  #marksOfKeys(batch: Omit<KeyRecord, 'writes'>, keys: readonly Keys[]): BatchMarks {
    const { baseIndex, endIndex, endLamport } = batch;
    const lasting: Keys[] = [];
    const others: Keys[] = [];
    const separates = separatesShortLived(batch);
    for (const key of keys) (separates && typeof key === 'string' && isShortLived(key) ? others : lasting).push(key);
    const words = this.#wordsOf(lasting);
    const shortLived = this.#wordsOf(others);
    const count = (words.length + shortLived.length) / wordsOfMark;
    return { baseIndex, endIndex, endLamport, count, words, shortLived };
  }
  #checkpointedWordsOf({ baseIndex, writes }: CheckpointedBatch): Pick<BatchMarks, 'baseIndex' | 'words'> {
    return { baseIndex, words: this.#wordsOf(keysOf(writes)) };
  }
  #wordsOf(keys: readonly Keys[]): Uint32Array {
    if (keys.length === 0) return nothing;
    const spans: Span[] = [];
    for (const some of keys) spans.push(...spansOf(some));
    const words = new Uint32Array(spans.length * wordsOfMark);
    let length = 0;
    let last: Span | undefined;
    for (const span of spans) {
      if (span.stem !== last?.stem || span.from !== last.to + 1) {
        words.set(this.#digest(span.stem), length);
        words[length + 3] = span.from << 8;
        length += wordsOfMark;
      }
      words[length - 1] = ((words[length - 1] as number) & 0xff00) | span.to;
      last = span;
    }
    return words.slice(0, length);
  }

  #digest(stem: string): Uint32Array {
    if (stem !== this.#stem) this.#hash.take(stem);
    this.#stem = stem;
    return this.#hash.words;
  }
}

const nothing = new Uint32Array(0);
