/**
 * Hashes the key of a packed job to a positive integer of 52 bits. Users choose these keys, so each process has a secret seed. Without that,
 * somebody could fill one corner of a hash table, and slow down every search in it.
 */

const mixLow = (hash: number, code: number): number => Math.imul(hash ^ (hash >>> 15) ^ code, 0x2c1b3c6d);
const mixHigh = (hash: number, code: number): number => Math.imul((hash ^ (hash >>> 13)) + code, 0x85ebca6b);
const joined = (low: number, high: number): number =>
  1 + (mixLow(low, high) >>> 0) + (mixHigh(high, low) >>> 12) * 2 ** 32;

export function hashOfKey(key: string, seed: number): number {
  let low = seed | 0;
  let high = ~seed;
  for (let i = 0; i < key.length; i++) {
    low = mixLow(low, key.charCodeAt(i));
    high = mixHigh(high, key.charCodeAt(i));
  }
  return joined(low, high);
}

/** The same hash, for a key that lies between two places of a buffer. */
export function hashOfBytes(bytes: Buffer, start: number, end: number, seed: number): number {
  let low = seed | 0;
  let high = ~seed;
  for (let i = start; i < end; i++) {
    low = mixLow(low, bytes[i] as number);
    high = mixHigh(high, bytes[i] as number);
  }
  return joined(low, high);
}
