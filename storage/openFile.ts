/**
 * An open file of the real disk (fileDisk.ts).
 *
 * - If the file's time has changed since its last write, it looks whether that write is still there. Somebody may have copied a backup over the file, and the next start
 *   would then set aside everything that is written after that.
 * - A file that has a second name also belongs to a snapshot that was made of hard links. The first write replaces it with a copy.
 * - `close` waits for the operations in flight.
 */
import { close, fdatasync, fstatSync, read, writev } from 'node:fs';
import type { DiskCallback, DiskFile, DiskOutcome } from '../actors/ports.ts';
import { failure, report } from './diskOutcomes.ts';
import type { Done, Fence } from './fence.ts';

/** The most buffers that Linux accepts in one writev call. */
const partsMax = 1024;
/** Every record has its checksum within this many bytes of its start. */
const sampleBytes = 32;

export interface OpenFileOptions {
  readonly hasSyncFlag: boolean;
  readonly fence: Fence;
  /** It is given only if the file has a second name. */
  readonly openCopy: ((done: DiskCallback<{ readonly fd: number }>) => void) | undefined;
  closed(): void;
}

export class OpenFile implements DiskFile {
  readonly name: string;
  readonly bytes: number;
  readonly #options: OpenFileOptions;
  readonly #firstFd: number;
  #fd: number;
  /** The start of the last write, and the file's time after it. */
  #sample: { readonly offset: number; readonly bytes: Buffer; readonly mtimeMs: number } | undefined;
  #underWay = 0;
  #closing = false;

  constructor(name: string, bytes: number, fd: number, options: OpenFileOptions) {
    this.name = name;
    this.bytes = bytes;
    this.#firstFd = fd;
    this.#fd = fd;
    this.#options = options;
  }

  read(offset: number, length: number, done: DiskCallback<Buffer>): void {
    // Avoid the shared buffer pool, because a reader may keep a view of this buffer.
    const bytes = Buffer.allocUnsafeSlow(length);
    const finish = this.#begin(done);
    const next = (at: number): void => {
      read(this.#fd, bytes, at, length - at, offset + at, (error, count) => {
        if (error) finish(failure(error, this.name));
        else if (count === 0 || at + count === length) finish({ ok: true, value: bytes.subarray(0, at + count) });
        else next(at + count);
      });
    };
    next(0);
  }

  write(offset: number, parts: readonly Uint8Array[], done: DiskCallback): void {
    const finish = this.#begin(done);
    const { openCopy } = this.#options;
    if (!openCopy || this.#fd !== this.#firstFd) return this.#write(offset, parts, finish);
    openCopy((opened) => {
      if (!opened.ok) return finish(opened);
      this.#fd = opened.value.fd;
      this.#write(offset, parts, finish);
    });
  }

  #write(offset: number, parts: readonly Uint8Array[], done: DiskCallback): void {
    const act = (written: Done): void => {
      // An empty write syncs whatever an earlier process left in the page cache.
      if (parts[0] === undefined) return fdatasync(this.#fd, written);
      const bytes = Buffer.from(parts[0].subarray(0, sampleBytes));
      this.#writeAll(offset, parts, (error) => {
        this.#sample = error ? undefined : { offset, bytes, mtimeMs: this.#mtimeMs() };
        written(error);
      });
    };
    const write = (): void => this.#options.fence.write(this.#fd, act, report(done, this.name));
    const sample = this.#sample;
    if (!sample || sample.mtimeMs === this.#mtimeMs()) return write();
    this.read(sample.offset, sample.bytes.length, (found) => {
      if (!found.ok) return done(found);
      if (found.value.equals(sample.bytes)) return write();
      const message = 'the file has been overwritten while it was open. Stop a process before you restore its files';
      done(failure(new Error(message), this.name));
    });
  }

  /** If it is unknown, it equals no other time. */
  #mtimeMs(): number {
    try {
      return fstatSync(this.#fd).mtimeMs;
    } catch {
      return Number.NaN;
    }
  }

  close(): void {
    this.#closing = true;
    if (this.#underWay === 0) this.#letGo();
  }
  #letGo(): void {
    this.#options.closed();
    for (const fd of new Set([this.#firstFd, this.#fd])) close(fd, () => {});
  }

  #writeAll(offset: number, parts: readonly Uint8Array[], done: Done): void {
    const now = parts.length > partsMax ? parts.slice(0, partsMax) : parts;
    writev(this.#fd, now, offset, (error, written) => {
      if (error) return done(error);
      const left = partsAfter(parts, written);
      if (left.length > 0) this.#writeAll(offset + written, left, done);
      else if (this.#options.hasSyncFlag) done(null);
      else fdatasync(this.#fd, done);
    });
  }

  /** Counts an operation in flight, so that `close` can wait for it. */
  #begin<T>(done: DiskCallback<T>): DiskCallback<T> {
    this.#underWay++;
    return (outcome: DiskOutcome<T>) => {
      this.#underWay--;
      if (this.#closing && this.#underWay === 0) this.#letGo();
      done(outcome);
    };
  }
}

/** The parts that remain after the first `written` bytes have been written. */
function partsAfter(parts: readonly Uint8Array[], written: number): readonly Uint8Array[] {
  let left = written;
  for (const [i, part] of parts.entries()) {
    if (left < part.length) return [part.subarray(left), ...parts.slice(i + 1)];
    left -= part.length;
  }
  return [];
}
