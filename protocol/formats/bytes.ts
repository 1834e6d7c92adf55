/**
 * Helpers for reading and writing binary formats.
 *
 * - A reader never throws and never reads past the end. After the first error, `ok` is false and every read returns an empty
 *   value, so a decoder needs to check only once, at the end.
 * - Integers must be safe integers (below 2^53); anything else is an error. Each value has exactly one encoding.
 */
import { isUtf8 } from 'node:buffer';

const maxVarintBytes = 8;
/** Up to this length, a loop over ASCII text is cheaper than a call into Node. Names and keys are mostly shorter. */
const shortTextBytes = 64;

export const varintBytes = (value: number): number => (value < 0x80 ? 1 : 1 + varintBytes(Math.floor(value / 0x80)));

/**
 * Returns the same bytes in a buffer that keeps little else in memory. Whatever is kept must pass through this.
 *
 * A view keeps all of its memory alive, and most small buffers are views: of a read, of a frame, or of the 64 KiB block from which
 * `Buffer.from` and `Buffer.allocUnsafe` cut them. A cache that counts only their lengths could thus hold hundreds of times its limit.
 */
export function owned(bytes: Buffer): Buffer {
  if (bytes.buffer.byteLength <= 2 * bytes.length) return bytes;
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

/** A buffer that grows as needed. Fixed-width numbers are big-endian. */
export class ByteWriter {
  #bytes: Buffer;
  #length = 0;

  constructor(initialBytes = 256) {
    this.#bytes = Buffer.allocUnsafe(initialBytes);
  }

  get length(): number {
    return this.#length;
  }

  /** May replace `#bytes`, so call it before evaluating `#bytes`. */
  #reserve(more: number): number {
    const at = this.#length;
    const needed = at + more;
    if (needed > this.#bytes.length) {
      const grown = Buffer.allocUnsafe(Math.max(needed, this.#bytes.length * 2));
      this.#bytes.copy(grown, 0, 0, at);
      this.#bytes = grown;
    }
    this.#length = needed;
    return at;
  }

  u8(value: number): this {
    const at = this.#reserve(1);
    this.#bytes[at] = value;
    return this;
  }
  bool(value: boolean): this {
    return this.u8(value ? 1 : 0);
  }
  u16(value: number): this {
    const at = this.#reserve(2);
    this.#bytes.writeUInt16BE(value, at);
    return this;
  }
  u32(value: number): this {
    const at = this.#reserve(4);
    this.#bytes.writeUInt32BE(value >>> 0, at);
    return this;
  }
  /** Writes any double. This is also the fixed-width encoding of a safe integer. */
  f64(value: number): this {
    const at = this.#reserve(8);
    this.#bytes.writeDoubleBE(value, at);
    return this;
  }
  /** Writes a safe integer >= 0 in 1 to 8 bytes, seven bits per byte, least significant first (LEB128). */
  varint(value: number): this {
    if (value < 0x80) return this.u8(value);
    let at = this.#reserve(maxVarintBytes);
    const bytes = this.#bytes;
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes[at++] = (rest & 0x7f) | 0x80;
    bytes[at] = rest;
    this.#length = at + 1;
    return this;
  }
  raw(bytes: Uint8Array): this {
    const at = this.#reserve(bytes.length);
    this.#bytes.set(bytes, at);
    return this;
  }
  /** Writes the bytes with a length prefix. */
  bytes(bytes: Uint8Array): this {
    return this.varint(bytes.length).raw(bytes);
  }
  /** Like `bytes`, for those that `write` writes. They need no buffer of their own. */
  prefixed<Value>(write: (out: ByteWriter, value: Value) => void, value: Value): this {
    const at = this.#reserve(1);
    write(this, value);
    const length = this.#length - at - 1;
    const more = varintBytes(length) - 1;
    const end = this.#length + more;
    if (more > 0) {
      this.#reserve(maxVarintBytes); // Otherwise `varint` might replace the buffer, and drop all that follows the length.
      this.#bytes.copyWithin(at + 1 + more, at + 1, at + 1 + length);
    }
    this.#length = at;
    this.varint(length);
    this.#length = end;
    return this;
  }
  text(text: string): this {
    if (text.length <= shortTextBytes && this.#wroteAscii(text)) return this;
    const length = Buffer.byteLength(text);
    const at = this.varint(length).#reserve(length);
    this.#bytes.write(text, at);
    return this;
  }

  /** Returns false, and writes nothing, if the text is not ASCII. Its length must fit into one byte. */
  #wroteAscii(text: string): boolean {
    const { length } = text;
    const at = this.#reserve(1 + length);
    const bytes = this.#bytes;
    let bits = 0;
    bytes[at] = length;
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      bits |= code;
      bytes[at + 1 + i] = code;
    }
    if (bits > 0x7f) this.#length = at;
    return bits <= 0x7f;
  }

  /** The bytes written so far; the writer must not be used afterwards. */
  finish(): Buffer {
    return this.#bytes.subarray(0, this.#length);
  }
}

const nothing = Buffer.alloc(0);

export class ByteReader {
  readonly #bytes: Buffer;
  #at: number;
  #ok = true;

  constructor(bytes: Buffer, at = 0) {
    this.#bytes = bytes;
    this.#at = at;
  }

  get ok(): boolean {
    return this.#ok;
  }
  get at(): number {
    return this.#at;
  }
  get left(): number {
    return this.#bytes.length - this.#at;
  }
  /** Whether the whole input was read without an error. */
  get done(): boolean {
    return this.#ok && this.left === 0;
  }

  /** Marks the input as malformed. */
  fail(): void {
    this.#ok = false;
    this.#at = this.#bytes.length;
  }

  #take(count: number): number {
    const at = this.#at;
    if (count > this.#bytes.length - at) {
      this.fail();
      return -1;
    }
    this.#at = at + count;
    return at;
  }

  /** The next byte, which stays unread, or undefined at the end. */
  peek(): number | undefined {
    return this.#bytes[this.#at];
  }
  u8(): number {
    const at = this.#take(1);
    return at < 0 ? 0 : (this.#bytes[at] as number);
  }
  bool(): boolean {
    const value = this.u8();
    if (value > 1) this.fail();
    return value === 1;
  }
  /** One of `values`, by its index in the next byte. */
  oneOf<T>(values: readonly T[], index = this.u8()): T {
    const value = values[index];
    if (value === undefined) this.fail();
    return value ?? (values[0] as T);
  }
  u16(): number {
    const at = this.#take(2);
    return at < 0 ? 0 : this.#bytes.readUInt16BE(at);
  }
  u32(): number {
    const at = this.#take(4);
    return at < 0 ? 0 : this.#bytes.readUInt32BE(at);
  }
  f64(): number {
    const at = this.#take(8);
    return at < 0 ? 0 : this.#bytes.readDoubleBE(at);
  }
  /** Reads a double, rejecting NaN and infinities, which would poison any arithmetic. */
  finite(): number {
    const value = this.f64();
    if (Number.isFinite(value)) return value;
    this.fail();
    return 0;
  }
  /** Reads a fixed-width safe integer >= 0. */
  integer(): number {
    const value = this.f64();
    if (Number.isSafeInteger(value) && value >= 0) return value;
    this.fail();
    return 0;
  }
  varint(): number {
    const first = this.#bytes[this.#at] ?? 0x80;
    if (first < 0x80) {
      this.#at++;
      return first;
    }
    let value = 0;
    let scale = 1;
    for (let read = 0; read < maxVarintBytes; read++) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        const isShortest = byte > 0 || read === 0;
        if (isShortest && Number.isSafeInteger(value)) return value;
        break;
      }
      scale *= 0x80;
    }
    this.fail();
    return 0;
  }
  skip(count: number): void {
    this.#take(count);
  }
  raw(count: number): Buffer {
    const at = this.#take(count);
    return at < 0 || count === 0 ? nothing : this.#bytes.subarray(at, at + count);
  }
  bytes(max = this.left): Buffer {
    const count = this.varint();
    if (count <= max) return this.raw(count);
    this.fail();
    return nothing;
  }
  text(maxBytes?: number): string {
    const at = this.skipText(maxBytes);
    return this.#ok ? this.#bytes.toString('utf8', at, this.#at) : '';
  }
  /** Validates a string without decoding it. Returns the offset of its first byte. */
  skipText(maxBytes = this.left): number {
    const count = this.varint();
    if (count > maxBytes) this.fail();
    const at = this.#take(count);
    if (this.#ok && !isShortAscii(this.#bytes, at, this.#at) && !isUtf8(this.#bytes.subarray(at, this.#at)))
      this.fail();
    return at;
  }
}

/** A list is encoded as its length, followed by its values. */
export function writeList<T>(out: ByteWriter, list: readonly T[], write: (out: ByteWriter, value: T) => void): void {
  out.varint(list.length);
  for (const value of list) write(out, value);
}
export function readList<T>(from: ByteReader, read: (from: ByteReader) => T, maxLength = Infinity): T[] {
  const length = from.varint();
  if (length > maxLength) from.fail();
  const list: T[] = [];
  while (list.length < length && from.ok) list.push(read(from));
  return list;
}

/** A fast path for short strings such as keys: scanning them is cheaper than allocating a view for `isUtf8`. */
function isShortAscii(bytes: Buffer, from: number, to: number): boolean {
  if (to - from > 128) return false;
  for (let at = from; at < to; at++) if ((bytes[at] as number) > 0x7f) return false;
  return true;
}
