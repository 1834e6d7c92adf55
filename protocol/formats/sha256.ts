/** SHA-256 (FIPS 180-4) of a short text. The library needs it in every runtime, and Web Crypto has no synchronous hash. Pure. */

/** The standard defines its constants as the first 32 bits of the fractions of the roots of the first primes. */
function constantsOf(root: (prime: number) => number, count: number): Int32Array {
  const primes: number[] = [];
  for (let n = 2; primes.length < count; n++) if (primes.every((prime) => n % prime !== 0)) primes.push(n);
  return Int32Array.from(primes, (prime) => (root(prime) % 1) * 2 ** 32);
}
const initialState = /* @__PURE__ */ constantsOf(Math.sqrt, 8);
const roundConstants = /* @__PURE__ */ constantsOf(Math.cbrt, 64);

const blockBytes = 64;
const rotated = (word: number, bits: number): number => (word >>> bits) | (word << (32 - bits));

/** Returns the hash of the text's UTF-8 as 64 hex digits. */
export function sha256(text: string): string {
  const bytes = new TextEncoder().encode(text);
  const padded = new Uint8Array(Math.ceil((bytes.length + 9) / blockBytes) * blockBytes);
  const view = new DataView(padded.buffer);
  padded.set(bytes);
  padded[bytes.length] = 0x80;
  view.setBigUint64(padded.length - 8, BigInt(bytes.length * 8));

  const state = initialState.slice();
  for (let start = 0; start < padded.length; start += blockBytes) compress(state, view, start);
  return Array.from(state, (word) => (word >>> 0).toString(16).padStart(8, '0')).join('');
}

function compress(state: Int32Array, view: DataView, start: number): void {
  const words: number[] = [];
  const word = (i: number): number => words[i] as number;
  let [a = 0, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0, h = 0] = state;
  for (let i = 0; i < 64; i++) {
    if (i < 16) words[i] = view.getInt32(start + 4 * i);
    else {
      const early = rotated(word(i - 15), 7) ^ rotated(word(i - 15), 18) ^ (word(i - 15) >>> 3);
      const late = rotated(word(i - 2), 17) ^ rotated(word(i - 2), 19) ^ (word(i - 2) >>> 10);
      words[i] = (word(i - 16) + early + word(i - 7) + late) | 0;
    }
    const choice = (e & f) ^ (~e & g);
    const majority = (a & b) ^ (a & c) ^ (b & c);
    const first =
      h + (rotated(e, 6) ^ rotated(e, 11) ^ rotated(e, 25)) + choice + (roundConstants[i] as number) + word(i);
    const second = (rotated(a, 2) ^ rotated(a, 13) ^ rotated(a, 22)) + majority;
    [h, g, f, e, d, c, b, a] = [g, f, e, (d + first) | 0, c, b, a, (first + second) | 0];
  }
  for (const [i, added] of [a, b, c, d, e, f, g, h].entries()) state[i] = (state[i] as number) + added;
}
