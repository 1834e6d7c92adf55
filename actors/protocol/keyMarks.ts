/**
 * A part of the key table: marks, found by the digest of what they are of. Each is 16 bytes of one array, so that millions of
 * them cost the garbage collector nothing.
 *
 *   digest u32 | digest u32 | batch, high half u16, from u8, to u8 | batch, low half u32
 *
 * `batch` is where the mark's batch begins, below 2^48; 0 is a free slot. Slots are taken from the digest's own place on.
 *
 * Until somebody asks for one, they only stand in a row: so a start takes millions of them in no time.
 *
 * A1. Marks up to the floor are forgotten. They stay until there is no room for another one: then all is laid out anew, which is
 *     soon done, since a part is small.
 */
import type { Index } from './epoch.ts';

const words = 4;
const fewestSlots = 8;
const halfIndex = 2 ** 32;
/** Of the slots, at most; and how many may be taken behind a new layout. */
const fullest = 0.75;
const roomy = 0.72;

export class KeyMarks {
  #slots: Uint32Array;
  #taken = 0;
  #isRow = true;

  /** With room for so many. */
  constructor(expected = 0) {
    let slots = fewestSlots;
    while (slots * fullest < expected) slots *= 2;
    this.#slots = new Uint32Array(slots * words);
  }

  add(a: number, b: number, places: number, batch: Index, floor: Index): void {
    if (this.#taken + 1 > (this.#slots.length / words) * fullest) this.#layOut(floor, this.#isRow);
    this.#put(a, b, (Math.floor(batch / halfIndex) << 16) | places, batch % halfIndex);
  }

  /** Where the newest batch begins that has one of these places of this stem; 0 for none above the floor. */
  find(a: number, b: number, from: number, to: number, floor: Index): Index {
    if (this.#isRow) this.#layOut(floor, false);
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
    let at = this.#isRow ? this.#taken * words : (a * words) & mask;
    while (slots[at + 3] !== 0 || (slots[at + 2] as number) > 0xffff) at = (at + words) & mask;
    slots[at] = a;
    slots[at + 1] = b;
    slots[at + 2] = third;
    slots[at + 3] = low;
    this.#taken++;
  }

  #layOut(floor: Index, asRow: boolean): void {
    const old = this.#slots;
    const lives = (at: number): boolean =>
      ((old[at + 2] as number) >>> 16) * halfIndex + (old[at + 3] as number) > floor;
    let live = 0;
    for (let at = 0; at < old.length; at += words) if (lives(at)) live++;
    this.#slots = new Uint32Array(live > (old.length / words) * roomy ? old.length * 2 : old.length);
    this.#taken = 0;
    this.#isRow = asRow;
    for (let at = 0; at < old.length; at += words)
      if (lives(at)) this.#put(old[at] as number, old[at + 1] as number, old[at + 2] as number, old[at + 3] as number);
  }
}
