/**
 * A log file that rotates by size; bunyan's own `rotating-file` only rotates by time. It appends lines to `<path>`, and starts a
 * new file when the next line would exceed `maxBytes`. Older files are `<path>.1`, `<path>.2`, …, up to `maxFiles` in total.
 *
 * - Rotation never splits or loses a line: lines wait in memory while files are renamed. If a full disk or a kill has truncated a
 *   line, the next one starts on a new line.
 * - File errors (disk full, directory removed) never reach the caller. Lines are counted and dropped, `onError` is called once,
 *   and `onRecovered` is called when writing works again.
 * - If the file cannot be renamed, as on Windows while it is being read, it keeps growing. We retry after another `maxBytes`.
 * - At most `waitingBytesMax` are queued in memory. Further lines are dropped and reported like file errors.
 */
import { closeSync, fstatSync, mkdirSync, openSync, readSync, renameSync, rmSync, write, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { explainDiskError } from '../../storage/diskErrors.ts';
import { privateFile, privateFolder } from '../../storage/modes.ts';

export interface RotatingFileOptions {
  readonly path: string;
  readonly maxBytes: number;
  /** The number of files, including the current one. */
  readonly maxFiles: number;
  onError(message: string): void;
  onRecovered(lostLines: number): void;
}

/** A few seconds of debug lines at full speed. A disk that falls further behind must not exhaust the node's memory. */
const waitingBytesMax = 16 * 1024 * 1024;
/** The most that is written in one call. */
const chunkBytes = 256 * 1024;

export class RotatingFile {
  readonly #options: RotatingFileOptions;
  #descriptor: number | undefined;
  #bytes = 0;
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #writing: Buffer | undefined;
  #lostLines = 0;
  #failing = false;
  #idle: (() => void)[] = [];

  constructor(options: RotatingFileOptions) {
    this.#options = options;
  }

  /** bunyan calls this with one whole line, including its newline. */
  write(line: string): boolean {
    const bytes = Buffer.from(line);
    if (this.#waitingBytes + bytes.length > waitingBytesMax) {
      this.#fail(1, `more than ${waitingBytesMax} bytes of log lines are waiting`);
      return true;
    }
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    this.#advance();
    return true;
  }

  /** Calls `done` once every line so far has been written or dropped. */
  drained(done: () => void): void {
    this.#idle.push(done);
    this.#advance();
  }

  /** Writes all queued lines synchronously, before the process exits. A write that is in flight may then appear twice. */
  flushSync(): void {
    if (this.#writing !== undefined) {
      this.#waiting.unshift(this.#writing);
      this.#waitingBytes += this.#writing.length;
      this.#writing = undefined;
    }
    for (let chunk = this.#take(); chunk !== undefined; chunk = this.#take()) {
      try {
        const descriptor = this.#open(chunk.length);
        for (let at = 0; at < chunk.length;) at += writeSync(descriptor, chunk, at);
        this.#bytes += chunk.length;
      } catch {
        return; // The process is exiting, so there is nowhere to report this.
      }
    }
  }

  /** Writes one chunk at a time. Rotation happens between chunks. */
  #advance(): void {
    if (this.#writing !== undefined) return;
    const chunk = this.#take();
    if (chunk === undefined) {
      for (const done of this.#idle.splice(0)) done();
      return;
    }
    this.#writing = chunk;
    let descriptor: number;
    try {
      descriptor = this.#open(chunk.length);
    } catch (error) {
      // Report it asynchronously: the caller is in the middle of a write, and a long queue would recurse deeply.
      setImmediate(() => this.#written(chunk, error as NodeJS.ErrnoException));
      return;
    }
    const put = (at: number): void => {
      write(descriptor, chunk, at, chunk.length - at, null, (error, count) => {
        if (error === null && at + count < chunk.length) put(at + count);
        else this.#written(chunk, error);
      });
    };
    put(0);
  }

  #written(chunk: Buffer, error: NodeJS.ErrnoException | null): void {
    if (this.#writing !== chunk) return; // flushSync() has taken over this chunk.
    this.#writing = undefined;
    if (error === null) {
      this.#bytes += chunk.length;
      this.#recovered();
    } else {
      this.#close(); // The next line reopens the path, in case the directory was replaced.
      this.#fail(linesIn(chunk), explainDiskError(error, dirname(this.#options.path)));
    }
    this.#advance();
  }

  /** Takes as many whole lines as fit into one chunk and into the current file, but at least one. */
  #take(): Buffer | undefined {
    const { maxBytes } = this.#options;
    const freeBytes = maxBytes - this.#bytes;
    const first = this.#waiting[0]?.length ?? 0;
    const limit = Math.min(chunkBytes, first <= freeBytes ? freeBytes : maxBytes);
    let bytes = 0;
    let count = 0;
    for (const line of this.#waiting) {
      if (count > 0 && bytes + line.length > limit) break;
      bytes += line.length;
      count++;
    }
    if (count === 0) return undefined;
    this.#waitingBytes -= bytes;
    return Buffer.concat(this.#waiting.splice(0, count), bytes);
  }

  #open(nextBytes: number): number {
    const { path, maxBytes } = this.#options;
    if (this.#descriptor !== undefined && this.#bytes > 0 && this.#bytes + nextBytes > maxBytes) this.#rotate();
    if (this.#descriptor === undefined) {
      mkdirSync(dirname(path), { recursive: true, mode: privateFolder });
      this.#descriptor = openSync(path, 'a+', privateFile);
      this.#bytes = fstatSync(this.#descriptor).size;
      if (isCut(this.#descriptor, this.#bytes)) this.#bytes += writeSync(this.#descriptor, '\n');
      if (this.#bytes > 0 && this.#bytes + nextBytes > maxBytes) {
        this.#rotate();
        this.#descriptor = openSync(path, 'a', privateFile);
        this.#bytes = 0;
      }
    }
    return this.#descriptor;
  }

  #rotate(): void {
    const { path, maxFiles } = this.#options;
    this.#close();
    const nameOf = (n: number): string => `${path}.${n}`;
    try {
      renameSync(path, nameOf(0)); // Do this first, so that the older files only move if it succeeds.
    } catch (error) {
      if (codeOf(error) === 'EBUSY') return; // On Windows, another process is reading the file.
      if (codeOf(error) !== 'ENOENT') throw error;
    }
    rmSync(nameOf(maxFiles - 1), { force: true });
    for (let n = maxFiles - 2; n >= 0; n--) {
      try {
        renameSync(nameOf(n), nameOf(n + 1));
      } catch (error) {
        if (codeOf(error) !== 'ENOENT') throw error;
      }
    }
  }

  #close(): void {
    if (this.#descriptor !== undefined) {
      try {
        closeSync(this.#descriptor);
      } catch {
        // close() can repeat the failure of an earlier write, which has already been reported.
      }
    }
    this.#descriptor = undefined;
    this.#bytes = 0;
  }

  #fail(lines: number, message: string): void {
    this.#lostLines += lines;
    if (this.#failing) return;
    this.#failing = true;
    this.#options.onError(message);
  }

  #recovered(): void {
    if (!this.#failing) return;
    const lost = this.#lostLines;
    this.#failing = false;
    this.#lostLines = 0;
    this.#options.onRecovered(lost);
  }
}

function isCut(descriptor: number, bytes: number): boolean {
  const last = Buffer.alloc(1);
  return bytes > 0 && readSync(descriptor, last, 0, 1, bytes - 1) === 1 && last[0] !== 10;
}

const codeOf = (error: unknown): unknown => (error instanceof Error && 'code' in error ? error.code : undefined);

function linesIn(chunk: Buffer): number {
  let count = 0;
  for (let at = chunk.indexOf(10); at !== -1; at = chunk.indexOf(10, at + 1)) count++;
  return count;
}
