/**
 * Splits a UTF-8 file into lines, which end with LF, CRLF or CR. A byte order mark at the start of the file is dropped.
 *
 * - Only one chunk and the current line are in memory, however long the file is.
 * - Invalid text is an error that names the file and the line. No character is ever replaced.
 */

export interface Line {
  /** The line number, counting from 1. */
  readonly number: number;
  /** The line without its line end. */
  readonly text: string;
  /** False for a last line that has no line end. */
  readonly isEnded: boolean;
}

/** An error in an input file, with its location. */
export class InputFault extends Error {
  constructor(name: string, line: number, why: string) {
    super(`${name}, line ${line}: ${why}`);
    this.name = 'InputFault';
  }
}

/** A message of 1 MiB takes up to 6 MiB as JSON, and the other fields of its line need some more. */
const lineBytesMax = 16 * 1024 * 1024;

const lf = 0x0a;
const cr = 0x0d;
const firstLineDecoder = new TextDecoder('utf-8', { fatal: true });
/** At the start of a later line, U+FEFF is a character of that line. */
const laterLineDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Takes a file chunk by chunk, and returns the lines that each chunk completes. */
export class LineSplitter {
  readonly #file: string;
  /** A buffer that starts with the bytes after the last line end. */
  #buffer: Buffer = Buffer.alloc(0);
  #length = 0;
  #count = 0;
  /** The last line ended with CR. If LF comes next, even in the next piece, it belongs to that line end. */
  #isAfterCr = false;

  constructor(file: string) {
    this.#file = file;
  }

  take(piece: Buffer): Line[] {
    const known = this.#length;
    this.#add(piece);
    const bytes = this.rest;
    const lines: Line[] = [];
    let start = 0;
    let lfAt = findByte(bytes, lf, known);
    let crAt = findByte(bytes, cr, known);
    while (lfAt !== crAt) {
      const isCr = crAt < lfAt;
      const end = isCr ? crAt : lfAt;
      if (isCr || !this.#isAfterCr || end > start) lines.push(this.#line(bytes.subarray(start, end), true));
      this.#isAfterCr = isCr;
      start = end + 1;
      if (isCr) crAt = findByte(bytes, cr, start);
      else lfAt = findByte(bytes, lf, start);
    }
    if (start > 0) this.#buffer.copyWithin(0, start, this.#length);
    this.#length -= start;
    if (this.#length > lineBytesMax) throw this.#fault(this.#count + 1, 'it is longer than any message');
    return lines;
  }

  /** The bytes after the last line end. Valid only until the next `take`. */
  get rest(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }
  /** Returns the remaining bytes, if any, as the last line. */
  end(): Line[] {
    return this.#length === 0 ? [] : [this.#line(this.rest, false)];
  }

  /** The buffer grows by doubling, so a long line is copied a few times rather than once per chunk. */
  #add(piece: Buffer): void {
    const length = this.#length + piece.length;
    if (length > this.#buffer.length) {
      const buffer = Buffer.allocUnsafe(2 * length);
      this.rest.copy(buffer);
      this.#buffer = buffer;
    }
    piece.copy(this.#buffer, this.#length);
    this.#length = length;
  }

  #line(bytes: Buffer, isEnded: boolean): Line {
    const number = ++this.#count;
    let text: string;
    try {
      text = (number === 1 ? firstLineDecoder : laterLineDecoder).decode(bytes);
    } catch {
      throw this.#fault(number, 'this is not UTF-8. Save the file as UTF-8');
    }
    // UTF-16 without a byte order mark would pass for UTF-8, but each of its line ends has a NUL byte.
    if (text.includes('\0')) throw this.#fault(number, 'it contains NUL bytes, as UTF-16 does. Save the file as UTF-8');
    return { number, text, isEnded };
  }

  #fault(line: number, why: string): InputFault {
    return new InputFault(this.#file, line, why);
  }
}

/** Returns the index of the next such byte, or the length if there is none. */
function findByte(bytes: Buffer, byte: number, from: number): number {
  const at = bytes.indexOf(byte, from);
  return at < 0 ? bytes.length : at;
}
