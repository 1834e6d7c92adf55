/**
 * A sorted map that keeps its values encoded, so that millions of them take little memory and give the garbage collector no work.
 *
 * It is a list of pages, each a buffer with up to 128 values in the order of their keys. A lookup is two binary searches, and decodes
 * one value. Pages change in place, unless a snapshot shares them.
 *
 * Invariants:
 * - Keys ascend within a page, and from each page to the next. A page is empty only if it is the only one.
 * - A page's `sums` are the number of its values, followed by the sums of their weights.
 * - A page keeps its number for as long as it exists, and `onPlaced` has received that number for each of its values.
 */
import { ByteReader, ByteWriter } from '../../protocol/formats/bytes.ts';

export interface Packing<K, V> {
  keyOf(value: V): K;
  /** Reads the key of the encoded value that begins at `at`. */
  keyAt(bytes: Buffer, at: number): K;
  /** Negative if the key comes before that of the encoded value, positive if it comes after it, and otherwise 0. */
  compareAt(key: K, bytes: Buffer, at: number): number;
  write(out: ByteWriter, value: V): void;
  read(from: ByteReader): V;
  /** The numbers that `sum` adds up. */
  weigh?(value: V): readonly number[];
  /** The same numbers, read from the encoded value. A packing has both methods or neither. */
  weighAt?(bytes: Buffer, at: number): readonly number[];
}

/** Receives the number of the page in which the encoded value that begins at `at` now lies. */
type OnPlaced = (bytes: Buffer, at: number, page: number) => void;

export interface ReadonlySortedMap<K, V> {
  get(key: K): V | undefined;
  /** The values from this key on. The map must not change while they are being read. */
  from(key: K): Iterable<V>;
  /** The number of values from `low` up to but not including `high`, followed by the sums of their weights. */
  sum(low: K, high: K): number[];
}

/** What `PackedMap` and `Overlay` have in common. */
export interface SortedMap<K, V> extends ReadonlySortedMap<K, V> {
  set(value: V): void;
  delete(key: K): void;
}

const maxValues = 128;
const maxBytes = 16 * 1024;
/** A page is dissolved when it is down to an eighth of both limits. */
const minShare = 1 / 8;

/** Adds `count` values with these weights, or takes them away if it is negative. */
export function addTo(sums: number[], weights: readonly number[] | undefined, count: number): void {
  sums[0] = (sums[0] ?? 0) + count;
  for (let i = 0; weights && i < weights.length; i++) sums[i + 1] = (sums[i + 1] ?? 0) + count * (weights[i] as number);
}

/** A page as an image of the table stores it (R79). */
export interface PageImage {
  readonly size: number;
  readonly starts: ArrayLike<number>;
  readonly sums: readonly number[];
  readonly bytes: Buffer;
}

/** An image that shares pages with a map. It stays as it is until it is released. */
export interface Snapshot<Image> {
  readonly image: Image;
  release(): void;
}

class Page implements PageImage {
  bytes: Buffer;
  /** Value i lies between `starts[i]` and `starts[i + 1]`. */
  readonly starts = new Uint32Array(maxValues + 2);
  size = 0;
  sums: number[] = [];
  readonly number: number;
  /** The number of snapshots that had been taken when this page was made. Later ones share it. */
  readonly version: number;

  constructor(number: number, version: number, bytes: Buffer) {
    this.number = number;
    this.version = version;
    this.bytes = bytes;
  }

  startOf(slot: number): number {
    return this.starts[slot] as number;
  }
  get used(): number {
    return this.startOf(this.size);
  }

  /** Removes `count` values at this slot, which is 0 or 1, and inserts one. Returns by how many bytes the page has grown. */
  splice(slot: number, count: number, value?: Buffer): number {
    const { starts, used } = this;
    const begin = this.startOf(slot);
    const end = this.startOf(slot + count);
    const growth = (value?.length ?? 0) - (end - begin);
    const added = (value ? 1 : 0) - count;
    if (used + growth > this.bytes.length) this.resize(used + growth);
    if (growth !== 0 && end < used) this.bytes.copyWithin(end + growth, end, used);
    if (value) this.bytes.set(value, begin);
    if (added !== 0) starts.copyWithin(slot + count + added, slot + count, this.size + 1);
    this.size += added;
    if (growth === 0) return 0;
    for (let i = slot + count + added; i <= this.size; i++) starts[i] = (starts[i] as number) + growth;
    return growth;
  }
  resize(needed: number): void {
    const bytes = Buffer.allocUnsafeSlow(Math.ceil(needed * 1.25) + 64);
    this.bytes.copy(bytes, 0, 0, this.used);
    this.bytes = bytes;
  }
  /** Fills an empty page with the values of another, from this slot on. */
  fill(source: Page, slot: number): void {
    const begin = source.startOf(slot);
    source.bytes.copy(this.bytes, 0, begin, source.used);
    this.size = source.size - slot;
    for (let i = 0; i <= this.size; i++) this.starts[i] = source.startOf(slot + i) - begin;
  }
}

export class PackedMap<K extends string | number, V> implements SortedMap<K, V> {
  readonly #packing: Packing<K, V>;
  readonly #onPlaced: OnPlaced | undefined;
  #pages = [new Page(0, 0, Buffer.alloc(0))];
  /** `#lows[i]` is the lowest key that belongs to page i + 1. */
  #lows: K[] = [];
  #byNumber: (Page | undefined)[] = [...this.#pages];
  readonly #freeNumbers: number[] = [];
  #snapshots = { taken: 0, open: 0 };
  /** Where the last search ended: the page's place in the list, the slot, and whether the key is there. */
  readonly #found = { key: undefined as K | undefined, at: 0, slot: 0, isThere: false };
  /** The slot at which the last `find` ended. */
  #scannedTo = 0;
  /** The size of the encoded values. */
  bytes = 0;

  /** `onPlaced` receives the number of each value's page whenever that changes, so that another index can point to it. */
  constructor(packing: Packing<K, V>, onPlaced?: OnPlaced) {
    this.#packing = packing;
    this.#onPlaced = onPlaced;
  }

  get(key: K): V | undefined {
    const page = this.#search(key);
    return this.#found.isThere ? this.#read(page, this.#found.slot) : undefined;
  }

  /** Whether the map has exactly this encoded value. */
  holds(encoded: Buffer): boolean {
    const page = this.#search(this.#packing.keyAt(encoded, 0));
    const { slot, isThere } = this.#found;
    return isThere && encoded.compare(page.bytes, page.startOf(slot), page.startOf(slot + 1)) === 0;
  }

  /** A value in the page with this number whose encoding passes the test. */
  find(number: number, test: (bytes: Buffer, at: number) => boolean): V | undefined {
    const page = this.#byNumber[number];
    if (!page) return undefined;
    // Neighbours are often wanted one after another, so the scan begins where the previous one ended.
    for (let tried = 0, slot = this.#scannedTo; tried < page.size; tried++, slot++) {
      if (slot >= page.size) slot = 0;
      if (!test(page.bytes, page.startOf(slot))) continue;
      this.#scannedTo = slot;
      return this.#read(page, slot);
    }
    return undefined;
  }

  *from(key: K): Iterable<V> {
    this.#search(key);
    for (let { at, slot } = this.#found; at < this.#pages.length; at++, slot = 0)
      for (const page = this.#pages[at] as Page; slot < page.size; slot++) yield this.#read(page, slot);
  }

  /** The values from `low` up to but not including `high` that add to one of the sums, other than the first. */
  *weighing(low: K, high: K, sum: number): Iterable<V> {
    this.#search(high);
    const last = { ...this.#found };
    this.#search(low);
    for (let { at, slot } = this.#found; at <= last.at; at++, slot = 0) {
      const page = this.#pages[at] as Page;
      if (page.sums.length <= sum || page.sums[sum] === 0) continue;
      for (const end = at === last.at ? last.slot : page.size; slot < end; slot++)
        if (this.#weightsAt(page, slot)?.[sum - 1]) yield this.#read(page, slot);
    }
  }

  /**
   * The values of at most `maxPages` pages, with their encoded sizes. Each stands for `factor` values of the whole map. Half of a
   * page's chance comes from its size, and half from its share of this sum, so that a few heavy values are not missed.
   */
  *sample(maxPages: number, sum = 0): Iterable<{ readonly value: V; readonly bytes: number; readonly factor: number }> {
    const total = this.#pages.reduce((all, { sums }) => all + (sums[sum] ?? 0), 0);
    let due = 0.5;
    for (const page of this.#pages) {
      const share = (page.used / this.bytes + (page.sums[sum] ?? 0) / (total || 1)) / 2;
      const chance = this.#pages.length <= maxPages ? 1 : Math.min(1, maxPages * share);
      due += chance;
      if (due < 1) continue;
      due--;
      for (let slot = 0; slot < page.size; slot++)
        yield { value: this.#read(page, slot), bytes: page.startOf(slot + 1) - page.startOf(slot), factor: 1 / chance };
    }
  }

  /** Only the pages at both ends are decoded. */
  sum(low: K, high: K): number[] {
    this.#search(low);
    const first = { ...this.#found };
    this.#search(high);
    const last = this.#found;
    const sums = [0];
    for (let { at, slot } = first; at <= last.at; at++, slot = 0) {
      const page = this.#pages[at] as Page;
      const end = at === last.at ? last.slot : page.size;
      if (slot === 0 && end === page.size) for (const [i, sum] of page.sums.entries()) sums[i] = (sums[i] ?? 0) + sum;
      else for (; slot < end; slot++) addTo(sums, this.#weightsAt(page, slot), 1);
    }
    return sums;
  }

  set(value: V, encoded = this.encode(value)): void {
    this.#put(this.#packing.keyOf(value), encoded);
  }
  #put(key: K, encoded: Buffer): void {
    const page = this.#edit(key);
    const { at, slot, isThere } = this.#found;
    if (isThere) addTo(page.sums, this.#weightsAt(page, slot), -1);
    this.bytes += page.splice(slot, isThere ? 1 : 0, encoded);
    addTo(page.sums, this.#weightsAt(page, slot), 1);
    this.#found.isThere = true;
    if (!isThere) this.#onPlaced?.(encoded, 0, page.number);
    if (page.size > maxValues || (page.used > maxBytes && page.size > 1)) this.#split(at, slot === page.size - 1);
  }
  encode(value: V): Buffer {
    const out = new ByteWriter(128);
    this.#packing.write(out, value);
    return out.finish();
  }

  delete(key: K): void {
    const page = this.#edit(key);
    const { at, slot, isThere } = this.#found;
    if (!isThere) return;
    addTo(page.sums, this.#weightsAt(page, slot), -1);
    this.bytes += page.splice(slot, 1);
    this.#found.key = undefined;
    if (page.size > maxValues * minShare || page.used > maxBytes * minShare || this.#pages.length === 1) return;
    this.#pages.splice(at, 1);
    this.bytes -= page.used;
    this.#lows.splice(Math.max(0, at - 1), 1);
    this.#byNumber[page.number] = undefined;
    this.#freeNumbers.push(page.number);
    for (let i = 0; i < page.size; i++) {
      const encoded = page.bytes.subarray(page.startOf(i), page.startOf(i + 1));
      this.#put(this.#packing.keyAt(encoded, 0), encoded);
    }
  }

  /** The map as it is now, for reading. Call `release` on it afterwards, or writers go on copying pages. */
  snapshot(): PackedMap<K, V> {
    const copy = new PackedMap(this.#packing);
    copy.#pages = this.#pages.slice();
    copy.#lows = this.#lows.slice();
    copy.#snapshots = this.#snapshots;
    this.#snapshots.taken++;
    this.#snapshots.open++;
    return copy;
  }
  release(): void {
    this.#snapshots.open--;
  }

  /** Only the pages of a snapshot stay as they are. */
  get pages(): readonly PageImage[] {
    return this.#pages;
  }
  /** Fills a new map with the pages of another, and takes over their buffers. */
  load(pages: readonly PageImage[]): void {
    this.#pages = pages.map(({ size, starts, sums, bytes }, number) => {
      const page = new Page(number, this.#snapshots.taken, bytes);
      page.size = size;
      page.starts.set(starts);
      page.sums = [...sums];
      this.bytes += page.used;
      for (let slot = 0; slot < size; slot++) this.#onPlaced?.(bytes, page.startOf(slot), number);
      return page;
    });
    this.#byNumber = [...this.#pages];
    this.#lows = this.#pages.slice(1).map(({ bytes }) => this.#packing.keyAt(bytes, 0));
    this.#found.key = undefined;
  }

  #read(page: Page, slot: number): V {
    return this.#packing.read(new ByteReader(page.bytes, page.startOf(slot)));
  }
  #weightsAt(page: Page, slot: number): readonly number[] | undefined {
    return this.#packing.weighAt?.(page.bytes, page.startOf(slot));
  }

  #search(key: K): Page {
    const found = this.#found;
    if (key === found.key) return this.#pages[found.at] as Page;
    // Keys often come in order, so the search begins where the previous one ended.
    const low = this.#lows[Math.max(0, found.at - 1)];
    const high = this.#lows[found.at];
    const isNear =
      found.at <= this.#lows.length && low !== undefined && key >= low && (high === undefined || key < high);
    let at = isNear ? found.at : 0;
    let lastAt = isNear ? found.at : this.#lows.length;
    while (at < lastAt) {
      const middle = (at + lastAt) >>> 1;
      if (key < (this.#lows[middle] as K)) lastAt = middle;
      else at = middle + 1;
    }
    const page = this.#pages[at] as Page;
    let slot = 0;
    let end = page.size;
    let isThere = false;
    let middle = at === found.at ? Math.min(found.slot + 1, end - 1) : end >>> 1;
    for (; slot < end && !isThere; middle = (slot + end) >>> 1) {
      const order = this.#packing.compareAt(key, page.bytes, page.startOf(middle));
      isThere = order === 0;
      if (order < 0) end = middle;
      else slot = isThere ? middle : middle + 1;
    }
    found.key = key;
    found.at = at;
    found.slot = slot;
    found.isThere = isThere;
    return page;
  }

  #edit(key: K): Page {
    const page = this.#search(key);
    const { taken, open } = this.#snapshots;
    if (open === 0 || page.version === taken) return page;
    const copy = new Page(page.number, taken, Buffer.allocUnsafeSlow(page.bytes.length));
    copy.fill(page, 0);
    copy.sums = [...page.sums];
    this.#byNumber[page.number] = copy;
    this.#pages[this.#found.at] = copy;
    return copy;
  }

  /** A page that has grown at its end stays nearly full, because the next keys will probably be higher still. */
  #split(at: number, isAtEnd: boolean): void {
    const page = this.#pages[at] as Page;
    const slot = Math.max(page.size >> 1, isAtEnd ? page.size - 2 : 0);
    const capacity = isAtEnd ? page.used : page.used - page.startOf(slot);
    const number = this.#freeNumbers.pop() ?? this.#byNumber.length;
    const next = new Page(number, this.#snapshots.taken, Buffer.allocUnsafeSlow(capacity));
    next.fill(page, slot);
    page.size = slot;
    if (page.bytes.length > 1.3 * page.used) page.resize(page.used);
    this.#byNumber[next.number] = next;
    this.#pages.splice(at + 1, 0, next);
    this.#lows.splice(at, 0, this.#packing.keyAt(next.bytes, 0));
    this.#found.key = undefined;
    for (let i = 0; i < next.size; i++) {
      const weights = this.#weightsAt(next, i);
      addTo(page.sums, weights, -1);
      addTo(next.sums, weights, 1);
      this.#onPlaced?.(next.bytes, next.startOf(i), next.number);
    }
  }
}
