/**
 * The committed streams in their pages, behind a write-back cache of decoded rows. A job is created, leased and acknowledged within
 * moments, and each of those steps reads its row several times. With the cache, the row is decoded and encoded at most once.
 *
 * A cached row is *dirty* if the pages have an older version of it, or none. To *flush* is to write all dirty rows to the pages.
 *
 * Invariants:
 * - The cache finds the same rows by name as by id, and holds at most `capacity` of them.
 * - A stream that is not cached, or not dirty, is up to date in the pages. A deleted row is in neither place.
 * - `#pageOf` has exactly the ids of the rows in the pages.
 * - Whatever reads more than one row goes through `pages`, which flushes first.
 */
import { invariant } from '../../../protocol/logicalLog.ts';
import { NumberMap } from '../../collections/numberMap.ts';
import { PackedMap, type PageImage, type SortedMap } from '../../collections/packedMap.ts';
import { hasIdAt, idAt, type Stream, streamPacking } from '../../schema/packing.ts';
import type { StreamId } from '../../schema/rows.ts';

interface CachedRow {
  stream: Stream;
  isDirty: boolean;
}

export class CachedRows implements SortedMap<string, Stream> {
  readonly #capacity: number;
  readonly #pages: PackedMap<string, Stream>;
  /** The index by id does not repeat the names. It says which page has each stream. */
  #pageOf = new NumberMap();
  #byName = new Map<string, CachedRow>();
  #byId = new Map<StreamId, CachedRow>();
  /** The rows that have become dirty since the last flush. Some may have been deleted since. */
  #dirty: CachedRow[] = [];

  constructor(capacity: number) {
    this.#capacity = capacity;
    this.#pages = new PackedMap(streamPacking, (bytes, at, page) => this.#pageOf.set(idAt(bytes, at), page));
  }

  /** Call this only on a new map. */
  load(pages: readonly PageImage[]): void {
    this.#pageOf = new NumberMap(pages.reduce((sum, { size }) => sum + size, 0));
    this.#pages.load(pages);
  }

  check(): void {
    const hasItsName = (cached: CachedRow): boolean => this.#byName.get(cached.stream.row.name) === cached;
    const agree = this.#byName.size === this.#byId.size && [...this.#byId.values()].every(hasItsName);
    invariant(agree, 'R76', 'the cache has other rows by name than by id');
    let rows = 0;
    for (const { size, starts, bytes } of this.#pages.pages) {
      rows += size;
      for (let i = 0; i < size; i++) {
        const page = this.#pageOf.get(idAt(bytes, starts[i] as number));
        invariant(page !== undefined, 'R76', 'a row is missing from the index by id');
      }
    }
    invariant(rows === this.#pageOf.size, 'R76', 'the index by id has rows that are in no page');
  }

  /** The pages with every change in them. They are only for reading, and only until the next change. */
  get pages(): PackedMap<string, Stream> {
    this.#flush();
    return this.#pages;
  }
  from(name: string): Iterable<Stream> {
    return this.pages.from(name);
  }
  sum(low: string, high: string): number[] {
    return this.pages.sum(low, high);
  }

  get(name: string): Stream | undefined {
    return this.#byName.get(name)?.stream ?? this.#remember(this.#pages.get(name));
  }
  /** Unlike `get`, these two leave the cache as it is. */
  has(name: string): boolean {
    return this.#byName.has(name) || this.#pages.get(name) !== undefined;
  }
  hasId(id: StreamId): boolean {
    return this.#byId.has(id) || this.#pageOf.get(id) !== undefined;
  }
  withId(id: StreamId): Stream | undefined {
    const cached = this.#byId.get(id);
    if (cached) return cached.stream;
    const page = this.#pageOf.get(id);
    if (page === undefined) return undefined;
    return this.#remember(this.#pages.find(page, (bytes, at) => hasIdAt(id, bytes, at)));
  }

  set(stream: Stream): void {
    const cached = this.#byId.get(stream.row.id) ?? this.#add(stream);
    cached.stream = stream;
    if (!cached.isDirty) this.#dirty.push(cached);
    cached.isDirty = true;
  }
  /** Writes past the cache, because a checkpoint's rows are encoded already, and most of them are idle. */
  setEncoded(stream: Stream, encoded: Buffer): void {
    this.#evict(stream.row.name);
    this.#pages.set(stream, encoded);
  }
  delete(name: string): void {
    const stream = this.get(name);
    if (!stream) return;
    this.#evict(name);
    this.#pageOf.delete(stream.row.id);
    this.#pages.delete(name);
  }

  #remember(stream: Stream | undefined): Stream | undefined {
    if (stream) this.#add(stream);
    return stream;
  }
  /** A full cache starts again empty. That costs each busy row one more decoding, which is less than tracking their use would. */
  #add(stream: Stream): CachedRow {
    if (this.#byId.size >= this.#capacity) {
      this.#flush();
      // After `clear()`, a long-lived map would grow again in the old generation, and keep its rows alive until a full collection.
      this.#byName = new Map();
      this.#byId = new Map();
    }
    const cached = { stream, isDirty: false };
    this.#byName.set(stream.row.name, cached);
    this.#byId.set(stream.row.id, cached);
    return cached;
  }
  #evict(name: string): void {
    const cached = this.#byName.get(name);
    if (!cached) return;
    cached.isDirty = false;
    this.#byName.delete(name);
    this.#byId.delete(cached.stream.row.id);
    // Otherwise streams that come and go would fill the list, but never the cache.
    if (this.#dirty.length > 2 * this.#capacity) this.#flush();
  }
  #flush(): void {
    if (this.#dirty.length === 0) return;
    for (const cached of this.#dirty) {
      if (cached.isDirty) this.#pages.set(cached.stream);
      cached.isDirty = false;
    }
    this.#dirty = [];
  }
}
