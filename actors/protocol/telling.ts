/**
 * What is told again of the keys in batches that go (R33): a row of `keys` entries, in the order of what was read.
 *
 * A1. A key goes from entry to entry for as long as the table knows it. So each part of the log is read once for it.
 * A2. An entry tells all batches with keys between its first and its last one: the key table looks there for any of them.
 * A3. Old keys are not told (keyAge.ts), nor even read, and where the disks are full only the newest are. Up to the others the
 *     table's floor rises: they are forgotten at every node.
 */
import type { Batch } from './batch.ts';
import type { Index } from './epoch.ts';
import {
  type KeyedWrite,
  type KeyedWrites,
  type KeysMemory,
  type LogPlace,
  shortHashBytes,
  type ToldBatch,
  type ToldKeys,
} from './keyedWrites.ts';
import { bodyHashOf, keyIn } from './keys.ts';
import type { KeyTable } from './keyTable.ts';

/** One entry tells about so much; a batch is not divided. */
const entryBytes = 512 * 1024;
/** Of a write beside its key and its hash. */
const writeBytes = 32;
/** A3. There is half a segment left. */
const entriesWhenFull = 8;

/** Those of a client's batch, by their keys. */
export function keyedWrites(batch: Batch): KeyedWrites {
  const found = new Map<string, KeyedWrite>();
  if (!batch.hasKeys) return found;
  for (const { write, firstId, firstLamport } of batch.writes()) {
    const { key, run, contents, tag, seen, physicalSeconds } = write;
    const facts = { firstId, firstLamport, count: contents.length, origin: tag.origin, seen, physicalSeconds };
    if (key) found.set(key.key, { ...facts, bodyHash: key.bodyHash.toString('latin1') });
    else if (run) found.set(keyIn(run, 0), { ...facts, bodyHash: contents.map(shortHashOf).join(''), run });
  }
  return found;
}
const shortHashOf = (content: Buffer): string => bodyHashOf([content]).toString('latin1', 0, shortHashBytes);

const nowhere: LogPlace = { index: 0, lamport: 0 };
/** Behind its last key. */
const endOf = ({ baseIndex, writes }: ToldBatch): LogPlace => {
  const newest = [...writes.values()].at(-1);
  return { index: baseIndex, lamport: newest ? newest.firstLamport + newest.count - 1 : 0 };
};

export class Telling {
  readonly #keys: Pick<KeyTable, 'floor' | 'needs' | 'isEmpty'>;
  readonly #ready: ToldKeys[] = [];
  #batches: ToldBatch[] = [];
  #bytes = 0;
  readonly #isFull: boolean;
  #isFinished = false;
  #forgotten: LogPlace = nowhere;
  readonly #old: LogPlace;

  /** Keys of entries up to `old` need not be known any more. */
  constructor(keys: Pick<KeyTable, 'floor' | 'needs' | 'isEmpty'>, old: LogPlace = nowhere, isFull = false) {
    this.#keys = keys;
    this.#old = old;
    this.#isFull = isFull;
  }

  /** What goes ends with `last`. Returns up to where it need not be read. */
  begin(last: LogPlace): Index {
    const { isEmpty, floor } = this.#keys;
    if (isEmpty) return last.index;
    const old = this.#old.index < last.index ? this.#old : last;
    if (old.index > floor.index) this.#forget(old);
    return Math.min(last.index, Math.max(old.index, floor.index));
  }
  /** The next batch that goes. */
  add(batch: Batch): void {
    const { baseIndex, told } = batch;
    if (told) {
      if (!this.#keys.needs(baseIndex)) return;
      this.#close();
      for (const one of told.batches) this.#take(one);
      this.#close();
    } else if (batch.hasKeys) this.#take({ baseIndex, writes: keyedWrites(batch) });
  }
  /** Nothing more comes. */
  finish(): void {
    this.#close();
    this.#isFinished = true;
  }
  /** What the next entry tells. */
  next(): ToldKeys | undefined {
    return this.isReady ? this.#ready.shift() : undefined;
  }
  get isReady(): boolean {
    return this.#ready.length > 0 && (!this.#isFull || this.#isFinished);
  }
  /** What the last one says, by what the table knows. */
  remembered(memory: KeysMemory): ToldKeys {
    const floor = memory.floor.index < this.#forgotten.index ? this.#forgotten : memory.floor;
    return { memory: { ...memory, floor }, batches: [] };
  }

  #close(): void {
    if (this.#batches.length > 0) this.#ready.push({ memory: null, batches: this.#batches });
    this.#batches = [];
    this.#bytes = 0;
    if (!this.#isFull || this.#ready.length <= entriesWhenFull) return;
    const last = this.#ready.shift()?.batches.at(-1);
    if (last) this.#forget(endOf(last));
  }
  #forget(place: LogPlace): void {
    if (place.index > this.#forgotten.index) this.#forgotten = place;
  }

  #take(batch: ToldBatch): void {
    if (batch.baseIndex <= this.#keys.floor.index) return;
    if (batch.baseIndex <= this.#old.index) return this.#forget(endOf(batch));
    this.#batches.push(batch);
    for (const [key, { bodyHash }] of batch.writes) this.#bytes += key.length + bodyHash.length + writeBytes;
    if (this.#bytes >= entryBytes) this.#close();
  }
}
