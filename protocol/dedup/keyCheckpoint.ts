/**
 * Builds a key checkpoint: a sequence of `keys` entries that preserves the idempotency keys of the batches being trimmed (R33).
 *
 * - A key is carried from one checkpoint to the next for as long as the table knows it, so each part of the log is read once.
 * - An entry covers every keyed batch between its first and its last, because the key table looks there for any of them.
 * - An earlier entry is carried over by itself, and does not split the batches around it. Clients write between a trim's entries,
 *   so their number would otherwise double with each trim.
 * - Old keys (keyAge.ts) are neither read nor checkpointed, and when the disks are full only the newest keys are kept. The
 *   table's floor rises past the omitted keys, so every node forgets them.
 */

import type { Index } from '../epoch.ts';
import type { Batch } from '../formats/batch.ts';
import {
  type CheckpointEntry,
  type CheckpointedBatch,
  type KeyedWrite,
  type KeyedWrites,
  type KeysMemory,
  type LogPlace,
  shortHashBytes,
} from './keyedWrites.ts';
import { type KeyRecord, noFloor } from './keyPolicy.ts';
import { bodyHashOf, keyIn } from './keys.ts';
import type { KeyTable } from './keyTable.ts';

/** The estimated size of a write, excluding its key and hash. */
const writeBytes = 32;
/** The estimated size of an entry without its writes. Each entry is a separate write to disk. */
const emptyEntryBytes = 4096;
/** The size of the keys that we keep when the disks are full and only half a segment is left. */
export const keyBytesWhenFull = 4 * 1024 * 1024;

/** An entry that is being filled. */
interface Draft {
  batches: CheckpointedBatch[];
  bytes: number;
}
interface ReadyEntry {
  readonly entry: CheckpointEntry;
  readonly bytes: number;
  readonly end: LogPlace;
}

/** The keyed writes of a data batch, by key. */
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

/** The key records of a compacted batch, or the record that another batch would leave. */
export function keyRecordsOf(batch: Batch): readonly KeyRecord[] {
  if (batch.type === 'compacted') return batch.keyRecords;
  const { baseIndex, endIndex, endLamport, version } = batch;
  return batch.hasKeys ? [{ baseIndex, endIndex, endLamport, version, writes: keyedWrites(batch) }] : [];
}

/** The place of the batch's last keyed message. */
const endOf = ({ baseIndex, writes }: CheckpointedBatch): LogPlace => {
  const newest = [...writes.values()].at(-1);
  return { index: baseIndex, lamport: newest ? newest.firstLamport + newest.count - 1 : 0 };
};

export class KeyCheckpoint {
  /** The estimated size of the entries that `next` has returned. */
  takenBytes = 0;
  readonly #keys: Pick<KeyTable, 'floor' | 'needs' | 'isEmpty'>;
  readonly #ready: ReadyEntry[] = [];
  readonly #draft: Draft = { batches: [], bytes: 0 };
  readonly #maxBytes: number;
  #isFinished = false;
  #forgotten = noFloor;
  readonly #old: LogPlace;
  readonly #entryBytes: number;

  /**
   * @param entryBytes The target size of one `keys` entry. A batch is never split across entries.
   * @param old The keys of entries up to here may be forgotten.
   * @param maxBytes Only the newest keys that fit into this size are kept.
   */
  constructor(
    keys: Pick<KeyTable, 'floor' | 'needs' | 'isEmpty'>,
    entryBytes: number,
    old = noFloor,
    maxBytes = Number.POSITIVE_INFINITY,
  ) {
    this.#entryBytes = entryBytes;
    this.#keys = keys;
    this.#old = old;
    this.#maxBytes = maxBytes;
  }

  /** Starts a checkpoint for trimming up to `last`. Returns the index up to which the log does not need to be read. */
  begin(last: LogPlace): Index {
    const { isEmpty, floor } = this.#keys;
    if (isEmpty) return last.index;
    const old = this.#old.index < last.index ? this.#old : last;
    if (old.index > floor.index) this.#forget(old);
    return Math.min(last.index, Math.max(old.index, floor.index));
  }
  /** Adds the next batch that will be trimmed. Of a compacted batch, only the part between the indexes `after` and `before` counts. */
  add(batch: Batch, after = 0, before = Number.POSITIVE_INFINITY): void {
    const { baseIndex, told } = batch;
    if (told) {
      if (!this.#keys.needs(baseIndex)) return;
      const carried: Draft = { batches: [], bytes: 0 };
      for (const one of told.batches) this.#take(carried, one);
      this.#close(carried);
      return;
    }
    for (const { baseIndex, writes } of keyRecordsOf(batch))
      if (baseIndex > after && baseIndex < before) this.#take(this.#draft, { baseIndex, writes });
  }
  /** Signals that all batches have been added. */
  finish(): void {
    this.#close(this.#draft);
    this.#isFinished = true;
  }
  /** The content of the next `keys` entry, if one is ready. */
  next(): CheckpointEntry | undefined {
    const ready = this.isReady ? this.#ready.shift() : undefined;
    this.takenBytes += ready?.bytes ?? 0;
    return ready?.entry;
  }
  get isReady(): boolean {
    return this.#ready.length > 0 && (this.#maxBytes === Number.POSITIVE_INFINITY || this.#isFinished);
  }
  /** The content of the final entry: the table's state, with the floor raised past the omitted keys. */
  remembered(memory: KeysMemory): CheckpointEntry {
    const floor = memory.floor.index < this.#forgotten.index ? this.#forgotten : memory.floor;
    return { memory: { ...memory, floor }, batches: [] };
  }

  #close(draft: Draft): void {
    const last = draft.batches.at(-1);
    if (!last) return;
    const entry = { memory: null, batches: draft.batches };
    this.#ready.push({ entry, bytes: emptyEntryBytes + draft.bytes, end: endOf(last) });
    draft.batches = [];
    draft.bytes = 0;
    while (this.#ready.reduce((sum, { bytes }) => sum + bytes, 0) > this.#maxBytes) this.#dropOldest();
  }
  /** The oldest keys may have been read last, because an earlier checkpoint can lie behind newer batches. */
  #dropOldest(): void {
    const oldest = this.#ready.reduce((a, b) => (b.end.index < a.end.index ? b : a));
    this.#ready.splice(this.#ready.indexOf(oldest), 1);
    this.#forget(oldest.end);
  }
  #forget(place: LogPlace): void {
    if (place.index > this.#forgotten.index) this.#forgotten = place;
  }

  #take(draft: Draft, batch: CheckpointedBatch): void {
    if (batch.baseIndex <= this.#keys.floor.index) return;
    if (batch.baseIndex <= this.#old.index) return this.#forget(endOf(batch));
    draft.batches.push(batch);
    for (const [key, { bodyHash }] of batch.writes) draft.bytes += key.length + bodyHash.length + writeBytes;
    if (draft.bytes >= this.#entryBytes) this.#close(draft);
  }
}
