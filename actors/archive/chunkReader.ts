/** Finds and reads archived batches, across timelines (R66). It returns what was asked for or throws, and never skips (R67). */

import type { Block, Head } from '../../database/reading/archiveObject.ts';
import { type ChunkName, nameOfChunk } from '../../protocol/archive/names.ts';
import type { ArchiveState, Start, Timeline } from '../../protocol/archive/state.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { owned } from '../../protocol/formats/bytes.ts';
import { type Bucket, batchesIn } from './bucket.ts';
import { type Catalog, lastWhere } from './catalog.ts';
import type { Cache } from './downloads.ts';
import { ArchiveError, attempt, type Task } from './tasks.ts';

/** The three ways to name a place in the log. */
export type Scale = keyof Start;

export interface Chunk {
  readonly name: string;
  readonly head: Head;
  /** Where the next timeline starts. The chunk may go on beyond that, with a history that this cluster does not share. */
  readonly limit: Start | undefined;
  readonly following: ChunkName | undefined;
}

/** A reader's next blocks are downloaded early, and several with one request, because each request is slow and costs money. */
const blocksAhead = 6;
const blocksPerRequest = 4;
/** An estimate of the memory that a decoded batch or a block's description takes. */
const objectBytes = 200;

const firstOf = (chunk: ChunkName, scale: Scale): number =>
  scale === 'index' ? chunk.firstIndex : scale === 'firstId' ? chunk.nextId : chunk.lamport + 1;
const lastOf = ({ end }: Head, scale: Scale): number =>
  scale === 'index' ? end.index : scale === 'firstId' ? end.nextId - 1 : end.lamport;
const scaleNames = { index: 'entry', firstId: 'message', lamport: 'offset' } as const;

/** A timeline may start in the middle of a batch. The earlier timeline then still provides that batch. */
const isWithin = ({ baseIndex, firstId }: Batch, limit: Start | undefined): boolean =>
  !limit || baseIndex < limit.index || (baseIndex === limit.index && firstId < limit.firstId);

const keyOf = ({ name }: Chunk, block: number): string => `${name} block ${block}`;

export class ChunkReader {
  readonly bucket: Bucket;
  readonly cache: Cache;
  readonly catalog: Catalog;

  constructor(bucket: Bucket, catalog: Catalog, cache: Cache) {
    this.bucket = bucket;
    this.cache = cache;
    this.catalog = catalog;
  }

  /** The chunk that holds this index, id or Lamport time. */
  *find({ timelines }: ArchiveState, scale: Scale, value: number): Task<Chunk> {
    const at = Math.max(
      0,
      timelines.findLastIndex(({ start }) => start[scale] <= value),
    );
    const { name: timeline } = timelines[at] as Timeline;
    const limit = timelines[at + 1]?.start;
    // The newest chunk that we know may have expired since we listed it (R68).
    const known = yield* attempt(this.#findAmong(this.catalog.known(timeline), scale, value));
    if (known instanceof ArchiveError && known.kind !== 'missing') throw known;
    const found =
      (known instanceof ArchiveError ? null : known) ??
      (yield* this.#findAmong(yield* this.catalog.refresh(timeline), scale, value));
    if (found) return { ...found, limit };
    // An operator may put the chunk back, and a listing from the last known name would never see it.
    this.catalog.forget(timeline);
    throw new ArchiveError('missing', `the timeline ${timeline} has no chunk with ${scaleNames[scale]} ${value}`);
  }
  *#findAmong(chunks: readonly ChunkName[], scale: Scale, value: number): Task<Omit<Chunk, 'limit'> | null> {
    const at = lastWhere(chunks, (chunk) => firstOf(chunk, scale) <= value);
    const chunk = chunks[at];
    if (!chunk) return null;
    const head = yield* this.#head(chunk);
    return value <= lastOf(head, scale) ? { name: nameOfChunk(chunk), head, following: chunks[at + 1] } : null;
  }
  #head(chunk: ChunkName): Task<Head> {
    const load = (): Task<Head> => this.bucket.headOfChunk(chunk);
    return this.cache.get(nameOfChunk(chunk), load, ({ blocks }) => (10 + blocks.length) * objectBytes);
  }

  /** Returns about `maxBytes` of batches, starting with the one that holds this index or id. */
  *batches(archive: ArchiveState, scale: 'index' | 'firstId', value: number, maxBytes: number): Task<readonly Batch[]> {
    const chunk = yield* this.find(archive, scale, value);
    const { blocks } = chunk.head;
    const at = lastWhere(blocks, (block) => (scale === 'index' ? block.firstIndex : block.nextId) <= value);
    // A chunk that begins with an id gap has no block for the ids in the gap.
    const reading = this.#block(chunk, Math.max(0, at));
    if (maxBytes > 1) this.#readAhead(chunk, at);
    const all = yield* attempt(reading);
    if (all instanceof ArchiveError) {
      this.cache.delete(chunk.name); // The object may be replaced by a good copy.
      throw all;
    }
    const skipped = lastWhere(all, (batch) => (scale === 'index' ? batch.endIndex : batch.nextId - 1) < value);
    const found: Batch[] = [];
    for (let [i, bytes] = [skipped + 1, 0]; i < all.length && bytes < maxBytes; i++) {
      const batch = all[i] as Batch;
      if (!isWithin(batch, chunk.limit)) break;
      found.push(batch);
      bytes += batch.bytes.length;
    }
    if (found.length > 0) return found;
    throw new ArchiveError('missing', `the chunk ${chunk.name} has no ${scaleNames[scale]} ${value}`);
  }

  #readAhead(chunk: Chunk, at: number): void {
    const { name, head, following } = chunk;
    const count = head.blocks.length;
    if (following && at + blocksAhead >= count) this.#head(following);
    let from = at + 1;
    while (from <= at + blocksAhead && this.cache.has(keyOf(chunk, from))) from++;
    if (from > at + blocksAhead || from >= count) return;
    let to = from + 1;
    while (to < Math.min(count, from + blocksPerRequest) && !this.cache.has(keyOf(chunk, to))) to++;
    const { offset } = head.blocks[from] as Block;
    const end = head.blocks[to]?.offset ?? head.indexOffset;
    const download = this.cache.tasks.fork(this.bucket.range(name, offset, end - offset));
    function* load(block: number): Task<readonly Batch[]> {
      const { offset: start, bytes } = head.blocks[block] as Block;
      // Otherwise a block that stays in the cache would keep the whole download in memory.
      const own = owned((yield* download()).subarray(start - offset, start - offset + bytes));
      return batchesIn(name, head, block, own);
    }
    for (let block = from; block < to; block++) this.#block(chunk, block, () => load(block));
  }

  #block(
    chunk: Chunk,
    at: number,
    load: () => Task<readonly Batch[]> = () => this.bucket.block(chunk.name, chunk.head, at),
  ): Task<readonly Batch[]> {
    const bytes = chunk.head.blocks[at]?.bytes ?? 0;
    return this.cache.get(keyOf(chunk, at), load, (batches) => bytes + batches.length * objectBytes);
  }
}
