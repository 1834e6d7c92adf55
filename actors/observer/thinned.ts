/**
 * A bounded sample of numbered items, selected by a hash of the number. Nodes that sample the same numbers keep mostly the same
 * items, so both ends of a frame appear in the trace.
 *
 * It keeps at most `max` items. Whenever there are more, the sampling rate is halved.
 */
export class HashSample<Item> {
  readonly #max: number;
  #kept: { readonly number: number; readonly item: Item }[] = [];
  /** An item is kept if its hash is divisible by this power of two. */
  #stride = 1;

  constructor(max: number) {
    this.#max = max;
  }

  /** Whether an item with this number would be kept. Check this first if the item is expensive to build. */
  wants(number: number): boolean {
    return hashOf(number) % this.#stride === 0;
  }

  add(number: number, item: Item): void {
    if (!this.wants(number)) return;
    this.#kept.push({ number, item });
    while (this.#kept.length > this.#max) {
      this.#stride *= 2;
      this.#kept = this.#kept.filter((kept) => this.wants(kept.number));
      // Sampling cannot separate items with equal numbers, so keep the newest of them.
      if (this.#stride >= maxStride) this.#kept.splice(0, this.#kept.length - this.#max);
    }
  }

  /** Returns the sample, oldest first, and starts a new one. */
  take(): Item[] {
    const items = this.#kept.map(({ item }) => item);
    this.#kept = [];
    this.#stride = 1;
    return items;
  }
}

const maxStride = 2 ** 24;

/** Numbers often follow a pattern (say, every third is an ACK), so sampling without a hash could keep only one kind. */
function hashOf(number: number): number {
  const mixed = Math.imul(number ^ (number / 2 ** 32), 0x9e3779b1);
  return (mixed ^ (mixed >>> 15)) >>> 0;
}
