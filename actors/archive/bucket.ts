/** The archive's objects in an object store. Every method throws an `ArchiveError` if the store fails or an object is bad. */

import { chunkAfter, decodeBlock, decodeHead, type Head, headEndOf } from '../../database/reading/archiveObject.ts';
import { type Base, basesOf, parseBases, withBases } from '../../protocol/archive/bases.ts';
import {
  type ChunkName,
  chunksOf,
  type DeltaName,
  deltasOf,
  nameOfChunk,
  parseChunkName,
  parseDeltaName,
} from '../../protocol/archive/names.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import type { ObjectStore, StoreCallback, StoreOutcome } from '../ports.ts';
import { ArchiveError, type Task, wait } from './tasks.ts';

/** This is enough for the head of any object, unless its configurations are very large. */
const firstReadBytes = 16 * 1024;

export const corrupt = (name: string, part: string): ArchiveError =>
  new ArchiveError('corrupt', `the object ${name} is corrupt: ${part} does not match its checksum`);

/** Decodes block `at` of an object. */
export function batchesIn(name: string, head: Head, at: number, bytes: Buffer): Batch[] {
  const batches = decodeBlock(head, at, bytes);
  if (batches === 'malformed') throw corrupt(name, `the block at byte ${head.blocks[at]?.offset ?? 0}`);
  return batches;
}

function resultOf<T>(name: string, outcome: StoreOutcome<T>): T {
  if (outcome.ok) return outcome.value;
  if (outcome.error.kind === 'missing') throw new ArchiveError('missing', `the object ${name} is missing`);
  throw new ArchiveError('unavailable', outcome.error.message);
}
function* call<T>(name: string, start: (done: StoreCallback<T>) => void): Task<T> {
  return resultOf(name, yield* wait(start));
}

export class Bucket {
  readonly #store: ObjectStore;

  constructor(store: ObjectStore) {
    this.#store = store;
  }

  /** Returns false if the name is taken. That may be the work of an earlier attempt whose answer was lost. */
  *create(name: string, parts: readonly Buffer[]): Task<boolean> {
    const outcome = yield* wait<StoreOutcome>((done) => this.#store.create(name, parts, done));
    if (!outcome.ok && outcome.error.kind === 'exists') return false;
    resultOf(name, outcome);
    return true;
  }
  remove(name: string): Task {
    return call(name, (done) => this.#store.remove(name, done));
  }

  /** One page of the names that start with `prefix` and come after `after`. */
  page(prefix: string, after = ''): Task<{ readonly names: readonly string[]; readonly isLast: boolean }> {
    return call(prefix, (done) => this.#store.list(prefix, after, done));
  }
  *#list<T>(prefix: string, after: string, parse: (name: string) => T | null): Task<T[]> {
    const found: T[] = [];
    for (let from = after; ;) {
      const { names, isLast } = yield* this.page(prefix, from);
      found.push(...names.map(parse).filter((one) => one !== null));
      from = names.at(-1) ?? from;
      if (isLast) return found;
    }
  }
  /** The chunks that hold the history. They are deleted only once their base is used, so in this order none is missed (R152). */
  *chunks(timeline: string): Task<readonly ChunkName[]> {
    return withBases(yield* this.originalChunks(timeline), yield* this.bases(timeline));
  }
  *bases(timeline: string): Task<Base[]> {
    return parseBases(timeline, yield* this.#list(basesOf(timeline), '', (name) => name));
  }
  originalChunks(timeline: string, after?: ChunkName): Task<ChunkName[]> {
    return this.#list(chunksOf(timeline), after ? nameOfChunk(after) : '', (name) => parseChunkName(timeline, name));
  }
  deltas(timeline: string, after = ''): Task<DeltaName[]> {
    return this.#list(deltasOf(timeline), after, (name) => parseDeltaName(timeline, name));
  }

  /** Returns fewer bytes only at the end of the object. */
  range(name: string, offset: number, bytes: number): Task<Buffer> {
    return call(name, (done) => this.#store.get(name, offset, bytes, done));
  }

  *head(name: string): Task<Head> {
    const start = yield* this.range(name, 0, firstReadBytes);
    const head = decodeHead(headEndOf(start) > firstReadBytes ? yield* this.range(name, 0, headEndOf(start)) : start);
    if (head === 'malformed') throw corrupt(name, 'its header');
    if (head === 'unsupported') throw new ArchiveError('corrupt', `a newer release wrote the object ${name}: upgrade`);
    return head;
  }
  /** Also checks that the chunk begins where its name says. */
  *headOfChunk(chunk: ChunkName): Task<Head> {
    const name = nameOfChunk(chunk);
    const head = yield* this.head(name);
    if (nameOfChunk({ ...chunk, ...chunkAfter(chunk.timeline, head.before) }) === name) return head;
    throw new ArchiveError('corrupt', `the object ${name} holds another part of the log than its name says`);
  }

  *block(name: string, head: Head, at: number): Task<Batch[]> {
    const { offset = 0, bytes = 1 } = head.blocks[at] ?? {};
    return batchesIn(name, head, at, yield* this.range(name, offset, bytes));
  }
}
