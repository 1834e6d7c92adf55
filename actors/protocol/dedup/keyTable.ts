/**
 * The deduplication table: maps each known idempotency key to the batch that holds its write. It is a function of the committed
 * log, so every node has the same table, and a key gets the same answer after a leader change (PROTOCOL §8).
 *
 * The table stores key digests, called marks. Up to a hundred consecutive keys in a batch share one mark if they differ only in
 * their trailing number, as the keys of a session do. Marks are grouped into generations, called volumes.
 *
 * - Only newer marks evict a mark, so the newest `(volumes - 1) * marks` are always known (R10b). The leader limits how fast
 *   they arrive (keyRoom.ts).
 * - Keys below the floor may have been forgotten. A write that may have been tried before the floor is refused as unknown (R10d).
 * - A `keys` entry is a checkpoint of the keys whose messages are being trimmed (R33). A table that already has those keys only
 *   learns their new location. A table whose log starts after them gets the same marks and volume counts from the checkpoint.
 */

import type { Epoch, Index } from '../epoch.ts';
import type { Batch } from '../formats/batch.ts';
import { type FirstTry, isTriedBefore } from '../formats/frames.ts';
import { KeyDigests } from './keyDigests.ts';
import { type CheckpointedBatch, type KeysMemory, keysOf, type LogPlace } from './keyedWrites.ts';
import { type HashSeed, KeyHash } from './keyHash.ts';
import { KeyPolicy, noFloor } from './keyPolicy.ts';
import { type Keys, type Span, spanOf, spansOf } from './keys.ts';
import { type BatchMarks, checkpointAt, wholeAt, wordsOfBatch, wordsOfMark } from './packedMarks.ts';

/** The size of the deduplication table. It must be the same on all nodes of a cluster. */
export interface KeyMemory {
  /** The number of volumes. The marks of the oldest volume are evicted all at once. */
  readonly volumes: number;
  /** The number of marks per volume. A volume may hold slightly more, because a batch is not split. */
  readonly marks: number;
  /** The deduplication window: the minimum time for which a key is remembered. */
  readonly lastMs: number;
}

interface Volume {
  count: number;
  /** The last entry of its newest batch. */
  end: LogPlace;
}
/** Says that the checkpoint at `entry` holds the keys of the batches whose base index is in `from`..`to`. */
interface CheckpointedRange {
  readonly from: Index;
  readonly to: Index;
  readonly entry: Index;
}
const parts = 1024;

export class KeyTable {
  readonly memory: KeyMemory;
  readonly #hash: KeyHash;
  /** The stem whose digest `#hash` currently holds. */
  #stem: string | undefined;
  #parts: (KeyDigests | undefined)[] = Array(parts);
  #volumes: Volume[] = [];
  /** The table has seen every batch from this index on. */
  knownFrom: Index = 1;
  #checkpointed: readonly CheckpointedRange[] = [];
  /** A cache, because a leader needs a batch's marks twice: when it appends the batch and when it commits it. */
  readonly #marks = new WeakMap<Batch, BatchMarks>();
  floor: LogPlace;
  /** The epoch of the log's very first entry according to a key checkpoint, or 0 before any checkpoint. */
  firstEpoch: Epoch = 0;
  readonly #expectedInPart: number;

  /**
   * To rebuild a table, pass its `floor` and then add everything after that floor. `expected` is the number of marks to reserve
   * capacity for.
   */
  constructor(memory: KeyMemory, seed: HashSeed = [0, 0], floor: LogPlace = { index: 0, lamport: 0 }, expected = 0) {
    this.floor = floor;
    this.#expectedInPart = Math.min(expected, memory.volumes * memory.marks) / parts;
    this.memory = memory;
    this.#hash = new KeyHash(seed);
  }

  /** What compaction must keep at present. It does not change with the table. */
  get policy(): KeyPolicy {
    return new KeyPolicy({ all: this.floor, shortLived: noFloor });
  }

  /** The number of marks. */
  get count(): number {
    return this.#volumes.reduce((sum, { count }) => sum + count, 0);
  }

  get isEmpty(): boolean {
    return this.#volumes.length === 0 && this.#checkpointed.length === 0;
  }

  /** The base index of the batch that holds the key's write, or 0 if the key is unknown. */
  find(key: string): Index {
    return this.findAny(spanOf(key));
  }
  /** Like `find`, for any key in the span. */
  findAny({ stem, from, to }: Span): Index {
    const words = this.#digest(stem);
    const part = this.#parts[(words[2] as number) % parts];
    return part?.find(words[0] as number, words[1] as number, from, to, this.floor.index) ?? 0;
  }

  /** Whether keys from the time of `firstTry` may have been evicted (R10d). */
  mayHaveForgotten(firstTry: FirstTry): boolean {
    return isTriedBefore(firstTry, this.floor);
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
    this.#parts = Array(parts);
    this.#volumes = [];
    this.#checkpointed = [];
    this.knownFrom = first;
    this.floor = { index: 0, lamport: 0 };
  }

  /** The table's state after all committed batches, for a key checkpoint. */
  remembered(firstEpoch: Epoch): KeysMemory {
    return { firstEpoch, floor: this.floor, volumes: this.#volumes.map((volume) => ({ ...volume })) };
  }

  /** Adds the next committed batch. */
  commit(batch: Batch): { readonly count: number } {
    return { count: batch.hasKeys || batch.type === 'keys' ? this.add(this.marksOf(batch)) : 0 };
  }
  /** Returns the number of new marks. */
  add(marks: BatchMarks): number {
    if (marks.told) return this.#applyCheckpoint(marks.baseIndex, marks.told);
    const { baseIndex, endIndex, endLamport, count, words } = marks;
    if (count > 0) this.#add(baseIndex, { index: endIndex, lamport: endLamport }, words, 0, count);
    return count;
  }
  /** Adds the output of `packMarks`, skipping batches at or below the floor. */
  addPacked(words: Uint32Array): void {
    for (let from = 0; from < words.length; ) {
      const baseIndex = wholeAt(words, from);
      const entry = checkpointAt(words, from);
      if (entry) {
        this.#applyCheckpoint(baseIndex, entry.told);
        from = entry.end;
        continue;
      }
      const end = { index: baseIndex + (words[from + 4] as number), lamport: wholeAt(words, from + 2) };
      const count = words[from + 5] as number;
      from += wordsOfBatch;
      if (end.index > this.floor.index) this.#add(baseIndex, end, words, from, count);
      from += count * wordsOfMark;
    }
  }
  #add(baseIndex: Index, end: LogPlace, words: Uint32Array, from: number, count: number): void {
    const volume = this.#volume();
    volume.count += count;
    volume.end = end;
    this.#put(words, baseIndex, from, from + count * wordsOfMark);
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
      this.#put(words, baseIndex);
      count += words.length / wordsOfMark;
    }
    const kept = this.#checkpointed.filter(
      (range) => range.to > this.floor.index && (range.from < from || range.to > to),
    );
    this.#checkpointed = batches.length > 0 ? [...kept, { from, to, entry }] : kept;
    if (!memory) return count;
    this.firstEpoch = memory.firstEpoch;
    // During replay, the floor may already be past that of the checkpoint.
    if (memory.floor.index > this.floor.index) this.floor = memory.floor;
    const { index } = this.floor;
    this.#volumes = memory.volumes.filter(({ end }) => end.index > index).map((volume) => ({ ...volume }));
    return count;
  }

  #put(words: Uint32Array, baseIndex: Index, from = 0, to = words.length): void {
    for (let at = from; at < to; at += wordsOfMark) {
      const part = (words[at + 2] as number) % parts;
      let marks = this.#parts[part];
      if (!marks) {
        marks = new KeyDigests(this.#expectedInPart);
        this.#parts[part] = marks;
      }
      marks.add(words[at] as number, words[at + 1] as number, words[at + 3] as number, baseIndex, this.floor.index);
    }
  }

  /** The volume that is being filled. Opening a new one may evict the oldest. */
  #volume(): Volume {
    const newest = this.#volumes.at(-1);
    if (newest && newest.count < this.memory.marks) return newest;
    const next = { count: 0, end: this.floor };
    this.#volumes.push(next);
    if (this.#volumes.length > this.memory.volumes) this.floor = (this.#volumes.shift() as Volume).end;
    return next;
  }

  marksOf(batch: Batch): BatchMarks {
    const known = this.#marks.get(batch);
    if (known) return known;
    const { baseIndex, endIndex, endLamport } = batch;
    const words = batch.hasKeys ? this.#wordsOf(batch.keys()) : nothing;
    const { told } = batch;
    const marks: BatchMarks = {
      baseIndex,
      endIndex,
      endLamport,
      count: words.length / wordsOfMark,
      words,
      ...(told && {
        told: { memory: told.memory, batches: told.batches.map((one) => this.#checkpointedWordsOf(one)) },
      }),
    };
    this.#marks.set(batch, marks);
    return marks;
  }

  #checkpointedWordsOf({ baseIndex, writes }: CheckpointedBatch): Pick<BatchMarks, 'baseIndex' | 'words'> {
    return { baseIndex, words: this.#wordsOf(keysOf(writes)) };
  }
  #wordsOf(keys: readonly Keys[]): Uint32Array {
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
