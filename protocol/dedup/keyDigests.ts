/**
 * One shard of the key table: a hash table of key digests ("marks"). Each takes 16 bytes of a single typed array, so millions
 * of them cost the garbage collector nothing.
 *
 *   digest u32 | digest u32 | batch, high half u16, from u8, to u8 | batch, low half u32
 *
 * `batch` is the base index of the mark's batch and is below 2^48; 0 means a free slot. Collisions use linear probing.
 *
 * Until the first lookup, marks are only appended and not hashed into place, so that startup can load millions of them quickly.
 *
 * Marks at or below the floor count as forgotten. They stay until the shard runs out of capacity and is rehashed, which is quick
 * because a shard is small.
 */
import type { Index } from '../epoch.ts';

const words = 4;
const fewestSlots = 8;
const halfIndex = 2 ** 32;
/** The load factor that triggers a rehash. The rehash chooses the smallest size that the live marks fill to at most `growthLoad`. */
const fullest = 0.75;
const growthLoad = 0.72;

function slotsFor(marks: number, load: number): Uint32Array {
  let slots = fewestSlots;
  while (slots * load < marks) slots *= 2;
  return new Uint32Array(slots * words);
}

export class KeyDigests {
  #slots: Uint32Array;
  #taken = 0;
  #isAppendOnly = true;

  /** Reserves capacity for `expected` marks. */
  constructor(expected = 0) {
    this.#slots = slotsFor(expected, fullest);
  }

  get bytes(): number {
    return this.#slots.byteLength;
  }

  add(a: number, b: number, places: number, batch: Index, floor: Index): void {
    if (this.#taken + 1 > (this.#slots.length / words) * fullest) this.#rehash(floor, this.#isAppendOnly);
    this.#put(a, b, (Math.floor(batch / halfIndex) << 16) | places, batch % halfIndex);
  }

  /** The base index of the newest batch that has this stem with a suffix in `from`..`to`, or 0 if none is above the floor. */
  find(a: number, b: number, from: number, to: number, floor: Index): Index {
    if (this.#isAppendOnly) this.#rehash(floor, false);
    const slots = this.#slots;
    const mask = slots.length - 1;
    let newest = 0;
    for (let at = (a * words) & mask; ; at = (at + words) & mask) {
      const third = slots[at + 2] as number;
      const batch = (third >>> 16) * halfIndex + (slots[at + 3] as number);
      if (batch === 0) return newest > floor ? newest : 0;
      if (slots[at] !== a || slots[at + 1] !== b) continue;
      if (((third >>> 8) & 0xff) <= to && (third & 0xff) >= from) newest = Math.max(newest, batch);
    }
  }

  #put(a: number, b: number, third: number, low: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let at = this.#isAppendOnly ? this.#taken * words : (a * words) & mask;
    while (slots[at + 3] !== 0 || (slots[at + 2] as number) > 0xffff) at = (at + words) & mask;
    slots[at] = a;
    slots[at + 1] = b;
    slots[at + 2] = third;
    slots[at + 3] = low;
    this.#taken++;
  }

  #rehash(floor: Index, asRow: boolean): void {
    const old = this.#slots;
    const lives = (at: number): boolean =>
      ((old[at + 2] as number) >>> 16) * halfIndex + (old[at + 3] as number) > floor;
    let live = 0;
    for (let at = 0; at < old.length; at += words) if (lives(at)) live++;
    this.#slots = slotsFor(live, growthLoad);
    this.#taken = 0;
    this.#isAppendOnly = asRow;
    for (let at = 0; at < old.length; at += words)
      if (lives(at)) this.#put(old[at] as number, old[at + 1] as number, old[at + 2] as number, old[at + 3] as number);
  }
}
