/**
 * A map from positive integers to numbers, for millions of keys. It is many small hash tables with linear probing, because a `Map`
 * takes more memory, and stops the process for a long time whenever it grows.
 */
const shardCount = 256;
const hashOf = (key: number): number => Math.imul((key >>> 0) ^ (key / 2 ** 32), 0x9e3779b1) >>> 0;

class Shard {
  /** Each key is followed by its value. A free place has the key 0. */
  cells: Float64Array;
  size = 0;
  /** It differs between the shards, so that they do not all grow at the same time. */
  readonly #maxLoad: number;

  constructor(number: number, expectedKeys: number) {
    this.#maxLoad = 0.55 + (0.25 * number) / shardCount;
    let places = 4;
    while (expectedKeys > this.#maxLoad * places) places *= 2;
    this.cells = new Float64Array(2 * places);
  }
  get isCrowded(): boolean {
    return this.size + 1 > (this.#maxLoad * this.cells.length) / 2;
  }

  /** The place that has this key, or the free one at which it belongs. */
  placeOf(key: number): number {
    const { cells } = this;
    const mask = cells.length - 2;
    let at = (hashOf(key) ^ (hashOf(key) >>> 13)) & mask;
    while (cells[at] !== key && cells[at] !== 0) at = (at + 2) & mask;
    return at;
  }
  put(key: number, value: number): void {
    const at = this.placeOf(key);
    if (this.cells[at] === 0) this.size++;
    this.cells[at] = key;
    this.cells[at + 1] = value;
  }
  grow(): void {
    const old = this.cells;
    this.cells = new Float64Array(2 * old.length);
    this.size = 0;
    for (let at = 0; at < old.length; at += 2) if (old[at] !== 0) this.put(old[at] as number, old[at + 1] as number);
  }
  /** The keys that follow are put in again, because a search would end at the gap. */
  delete(key: number): void {
    const { cells } = this;
    for (let at = this.placeOf(key); cells[at] !== 0; at = (at + 2) & (cells.length - 2)) {
      const other = cells[at] as number;
      cells[at] = 0;
      this.size--;
      if (other !== key) this.put(other, cells[at + 1] as number);
    }
  }
}

export class NumberMap {
  readonly #shards: (Shard | undefined)[] = new Array(shardCount);
  readonly #expectedKeys: number;

  /** A map that knows how many keys to expect need not grow while it gets them. */
  constructor(expectedKeys = 0) {
    this.#expectedKeys = expectedKeys;
  }

  #shardOf(key: number): Shard {
    const number = hashOf(key) >>> 24;
    this.#shards[number] ??= new Shard(number, this.#expectedKeys / shardCount);
    return this.#shards[number];
  }

  get size(): number {
    return this.#shards.reduce((sum, shard) => sum + (shard?.size ?? 0), 0);
  }
  get(key: number): number | undefined {
    const shard = this.#shardOf(key);
    const at = shard.placeOf(key);
    return shard.cells[at] === 0 ? undefined : shard.cells[at + 1];
  }
  set(key: number, value: number): void {
    const shard = this.#shardOf(key);
    if (shard.isCrowded) shard.grow();
    shard.put(key, value);
  }
  delete(key: number): void {
    this.#shardOf(key).delete(key);
  }
}
