/**
 * Idempotency keys: which keys are known, and in which batch the write of each stands. A function of the committed log, so that
 * every node has the same table, and the same key gives the same answer across a change of leaders (PROTOCOL §8).
 *
 * What is kept are marks. Keys that follow on each other in a batch and differ only in the number at their end, as those of a
 * session do, share one: up to a hundred of them.
 *
 * K1. Only newer marks push a mark out: the newest `(volumes - 1) * marks` are always known (R10b). How fast they may come is
 *     the leader's business (keyRoom.ts).
 * K2. Below the floor keys may have been forgotten: what may have been tried before is refused as unknown (R10d).
 * K3. A `keys` entry tells keys again whose messages go (R33). To who has had those it only says where they stand now; a table
 *     of a log that began behind them gets the same marks by it, and what was counted until then.
 */
import type { Batch } from './batch.ts';
import type { Epoch, Index } from './epoch.ts';
import { type FirstTry, isTriedBefore } from './frames.ts';
import { type KeysMemory, keysOf, type LogPlace, type ToldBatch } from './keyedWrites.ts';
import { type HashSeed, KeyHash } from './keyHash.ts';
import { KeyMarks } from './keyMarks.ts';
import { type Keys, type Span, spanOf, spansOf } from './keys.ts';
import { type BatchMarks, toldAt, wholeAt, wordsOfBatch, wordsOfMark } from './packedMarks.ts';

/** What nodes remember of keys; all of a cluster the same. */
export interface KeyMemory {
  /** The marks of the oldest one are forgotten all at once. */
  readonly volumes: number;
  /** In each volume; a little more where a batch ends behind it. */
  readonly marks: number;
  /** How long a key is known at the least. */
  readonly lastMs: number;
}

interface Volume {
  count: number;
  /** The last entry of its newest batch. */
  end: LogPlace;
}
/** The entry that tells the keys of the batches which begin there. */
interface Told {
  readonly from: Index;
  readonly to: Index;
  readonly entry: Index;
}
const parts = 1024;

export class KeyTable {
  readonly memory: KeyMemory;
  readonly #hash: KeyHash;
  /** Of which stem the hash has the digest. */
  #stem: string | undefined;
  #parts: (KeyMarks | undefined)[] = Array(parts);
  #volumes: Volume[] = [];
  /** It has had all batches from here on. */
  knownFrom: Index = 1;
  #told: readonly Told[] = [];
  /** A leader looks at its batch twice: when it appends it, and when that is committed. */
  readonly #marks = new WeakMap<Batch, BatchMarks>();
  floor: LogPlace;
  /** Of the log's very first entry, as it was told; 0 while nothing was. */
  firstEpoch: Epoch = 0;
  readonly #expectedInPart: number;

  /**
   * With the `floor` of another one it becomes the same, once it has been given what that one had behind it: `expected` marks, and
   * what is new.
   */
  constructor(memory: KeyMemory, seed: HashSeed = [0, 0], floor: LogPlace = { index: 0, lamport: 0 }, expected = 0) {
    this.floor = floor;
    this.#expectedInPart = Math.min(expected, memory.volumes * memory.marks) / parts;
    this.memory = memory;
    this.#hash = new KeyHash(seed);
  }

  /** Of marks. */
  get count(): number {
    return this.#volumes.reduce((sum, { count }) => sum + count, 0);
  }

  get isEmpty(): boolean {
    return this.#volumes.length === 0 && this.#told.length === 0;
  }

  /** Where the batch begins that holds the key's write; 0 when the key is not known. */
  find(key: string): Index {
    return this.findAny(spanOf(key));
  }
  /** The same for any of these keys. */
  findAny({ stem, from, to }: Span): Index {
    const words = this.#digest(stem);
    const part = this.#parts[(words[2] as number) % parts];
    return part?.find(words[0] as number, words[1] as number, from, to, this.floor.index) ?? 0;
  }

  /** K2: the keys of that time. */
  mayHaveForgotten(firstTry: FirstTry): boolean {
    return isTriedBefore(firstTry, this.floor);
  }

  /** Where the keys of the batch that begins there are told again; itself where they are not. */
  placeOf(batch: Index): Index {
    return this.#told.findLast(({ from, to }) => from <= batch && batch <= to)?.entry ?? batch;
  }

  /** Whether anything is still found by this `keys` entry. */
  needs(entry: Index): boolean {
    return this.#told.some((told) => told.entry === entry && told.to > this.floor.index);
  }

  /** The log begins with the entry `first`. */
  beginAnew(first: Index): void {
    this.#parts = Array(parts);
    this.#volumes = [];
    this.#told = [];
    this.knownFrom = first;
    this.floor = { index: 0, lamport: 0 };
  }

  /** K3: what is told of all committed batches. */
  remembered(firstEpoch: Epoch): KeysMemory {
    return { firstEpoch, floor: this.floor, volumes: this.#volumes.map((volume) => ({ ...volume })) };
  }

  /** The next committed batch. */
  commit(batch: Batch): { readonly count: number } {
    return { count: batch.hasKeys || batch.type === 'keys' ? this.add(this.marksOf(batch)) : 0 };
  }
  /** How many marks are new. */
  add(marks: BatchMarks): number {
    if (marks.told) return this.#hear(marks.baseIndex, marks.told);
    const { baseIndex, endIndex, endLamport, count, words } = marks;
    if (count > 0) this.#add(baseIndex, { index: endIndex, lamport: endLamport }, words, 0, count);
    return count;
  }
  /** By `packMarks`: of these batches those whose keys are not forgotten yet. */
  addPacked(words: Uint32Array): void {
    for (let from = 0; from < words.length; ) {
      const baseIndex = wholeAt(words, from);
      const entry = toldAt(words, from);
      if (entry) {
        this.#hear(baseIndex, entry.told);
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

  /** K3. */
  #hear(entry: Index, { memory, batches }: NonNullable<BatchMarks['told']>): number {
    let count = 0;
    const from = batches[0]?.baseIndex ?? 0;
    const to = batches.at(-1)?.baseIndex ?? 0;
    const earlier = this.#told.filter((told) => told.from <= to && told.to >= from);
    for (const { baseIndex, words } of batches) {
      const isKnown = baseIndex >= this.knownFrom || baseIndex <= this.floor.index;
      if (isKnown || earlier.some((told) => told.from <= baseIndex && baseIndex <= told.to)) continue;
      this.#put(words, baseIndex);
      count += words.length / wordsOfMark;
    }
    const kept = this.#told.filter((told) => told.to > this.floor.index && (told.from < from || told.to > to));
    this.#told = batches.length > 0 ? [...kept, { from, to, entry }] : kept;
    if (!memory) return count;
    this.firstEpoch = memory.firstEpoch;
    // While a log is read again the floor may be further already.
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
        marks = new KeyMarks(this.#expectedInPart);
        this.#parts[part] = marks;
      }
      marks.add(words[at] as number, words[at + 1] as number, words[at + 3] as number, baseIndex, this.floor.index);
    }
  }

  /** The one that is being filled. */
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
      ...(told && { told: { memory: told.memory, batches: told.batches.map((one) => this.#wordsToldOf(one)) } }),
    };
    this.#marks.set(batch, marks);
    return marks;
  }

  #wordsToldOf({ baseIndex, writes }: ToldBatch): Pick<BatchMarks, 'baseIndex' | 'words'> {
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
