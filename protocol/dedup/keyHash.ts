/**
 * A 96-bit keyed hash of a string: HalfSipHash-2-4 (Aumasson and Bernstein, "SipHash: a fast short-input PRF", 2012), extended
 * by a third output word that is derived like the second. A client that does not know the seed cannot construct collisions.
 */
export type HashSeed = readonly [number, number];

const rotated = (value: number, bits: number): number => (value << bits) | (value >>> (32 - bits));

export class KeyHash {
  readonly #seed: HashSeed;
  /** The digest of the string most recently passed to `take`. */
  readonly words = new Uint32Array(3);

  constructor(seed: HashSeed) {
    this.#seed = seed;
  }

  take(text: string): void {
    const [k0, k1] = this.#seed;
    const { length } = text;
    let v0 = k0;
    let v1 = k1 ^ 0xee;
    let v2 = k0 ^ 0x6c79_6765;
    let v3 = k1 ^ 0x7465_6462;
    // Each word holds two characters. The last word holds the length and the remaining character, if any.
    const textWords = (length >> 1) + 1;
    for (let step = 0; step < textWords + 3; step++) {
      const isText = step < textWords;
      let word = 0;
      if (isText) {
        const at = 2 * step;
        const high = at + 1 < length ? text.charCodeAt(at + 1) : length;
        word = (at < length ? text.charCodeAt(at) : 0) | (high << 16);
        v3 ^= word;
      } else if (step === textWords) v2 ^= 0xee;
      else v1 ^= 0xdd;
      for (let round = isText ? 2 : 4; round > 0; round--) {
        v0 = (v0 + v1) | 0;
        v1 = rotated(v1, 5) ^ v0;
        v0 = rotated(v0, 16);
        v2 = (v2 + v3) | 0;
        v3 = rotated(v3, 8) ^ v2;
        v0 = (v0 + v3) | 0;
        v3 = rotated(v3, 7) ^ v0;
        v2 = (v2 + v1) | 0;
        v1 = rotated(v1, 13) ^ v2;
        v2 = rotated(v2, 16);
      }
      if (isText) v0 ^= word;
      else this.words[step - textWords] = v1 ^ v3;
    }
  }
}
