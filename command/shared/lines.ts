/**
 * Splits text files into lines. Accepts UTF-8 with or without a byte order mark, and UTF-16 with one. Lines end with LF, CRLF
 * or CR.
 *
 * - Only one chunk and the current line are in memory, however long the file is.
 * - Invalid text is an error that names the file and the line. No character is ever replaced.
 */
import { TextDecoder } from 'node:util';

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

/** A message of 1 MiB takes up to 6 MiB as JSON, and twice that in UTF-16. */
const lineBytesMax = 16 * 1024 * 1024;

interface Encoding {
  readonly name: string;
  readonly lf: Buffer;
  readonly cr: Buffer;
  readonly decoder: TextDecoder;
}
const spelling = (name: string, encode: (ascii: number) => readonly number[]): Encoding => ({
  name,
  lf: Buffer.from(encode(0x0a)),
  cr: Buffer.from(encode(0x0d)),
  decoder: new TextDecoder(name, { fatal: true, ignoreBOM: true }),
});
const utf8 = spelling('UTF-8', (ascii) => [ascii]);
const byMark: Readonly<Record<string, Encoding>> = {
  '\xff\xfe': spelling('UTF-16LE', (ascii) => [ascii, 0]),
  '\xfe\xff': spelling('UTF-16BE', (ascii) => [0, ascii]),
};

/** Takes a file chunk by chunk, and returns the lines that each chunk completes. */
export class LineSplitter {
  readonly #file: string;
  #spelling: Encoding | undefined;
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
    // A byte order mark has two bytes, and never starts with a line end.
    if (this.#spelling === undefined && bytes.length < 2 && bytes[0] !== 0x0a && bytes[0] !== 0x0d) return [];
    this.#spelling ??= this.#spellingOf(bytes);
    const { lf, cr } = this.#spelling;
    const lines: Line[] = [];
    let start = 0;
    let lfAt = endIn(bytes, lf, Math.max(0, known - 1));
    let crAt = endIn(bytes, cr, Math.max(0, known - 1));
    while (lfAt !== crAt) {
      const isCr = crAt < lfAt;
      const end = isCr ? crAt : lfAt;
      if (isCr || !this.#isAfterCr || end > start) lines.push(this.#line(bytes.subarray(start, end), true));
      this.#isAfterCr = isCr;
      start = end + lf.length;
      if (isCr) crAt = endIn(bytes, cr, start);
      else lfAt = endIn(bytes, lf, start);
    }
    if (start > 0) this.#buffer.copyWithin(0, start, this.#length);
    this.#length -= start;
    if (this.#length > lineBytesMax) throw this.#fault(this.#count + 1, 'it is longer than any message');
    return lines;
  }

  get isUtf8(): boolean {
    return this.#spelling === undefined || this.#spelling === utf8;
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
    const { name, decoder } = this.#spelling ?? utf8;
    try {
      const text = decoder.decode(bytes);
      return { number, text: number === 1 && text.startsWith('\ufeff') ? text.slice(1) : text, isEnded };
    } catch {
      throw this.#fault(number, `this is not ${name}. Save the file as UTF-8`);
    }
  }

  #spellingOf(start: Buffer): Encoding {
    const mark = start.toString('latin1', 0, 2);
    if (mark.includes('\0')) throw this.#fault(1, 'this is UTF-16 without a byte order mark. Save the file as UTF-8');
    return byMark[mark] ?? utf8;
  }
  #fault(line: number, why: string): InputFault {
    return new InputFault(this.#file, line, why);
  }
}

/** Finds the next line end, or returns the length if there is none. In UTF-16 it must be at an even offset. */
function endIn(bytes: Buffer, lineEnd: Buffer, from: number): number {
  let at = bytes.indexOf(lineEnd, from);
  while (at >= 0 && at % lineEnd.length !== 0) at = bytes.indexOf(lineEnd, at + 1);
  return at < 0 ? bytes.length : at;
}
