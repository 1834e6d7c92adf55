/**
 * An open file of the real disk (fileDisk.ts).
 *
 * - Before a write, it makes sure that the file still has a name and still holds the last write. Somebody may have deleted it or copied a
 *   backup over it, and everything that is written after that would be lost too.
 * - A file that has a second name also belongs to a snapshot that was made of hard links. The first write replaces it with a copy.
 * - `close` waits for the operations in flight.
 */
import { close, fdatasync, read, writev } from 'node:fs';
import type { DiskCallback, DiskFile, DiskOutcome } from '../actors/ports.ts';
import { failure, report, success } from './diskOutcomes.ts';
import type { Done, Fence } from './fence.ts';

/** The most buffers that Linux accepts in one writev call. */
const partsMax = 1024;
/** Every record has its checksum within this many bytes of its start. */
const sampleBytes = 32;
/** Since Linux 6.13, a look at a file's attributes makes its next write update them, which would slow down each write of a busy log. */
const inspectEveryMs = 50;

export interface OpenFileOptions {
  readonly hasSyncFlag: boolean;
  readonly fence: Fence;
  /** It is given only if the file has a second name. */
  readonly openCopy: ((done: DiskCallback<{ readonly fd: number }>) => void) | undefined;
  writing(): void;
  closed(): void;
}

export class OpenFile implements DiskFile {
  readonly name: string;
  readonly bytes: number;
  readonly #options: OpenFileOptions;
  readonly #firstFd: number;
  #fd: number;
  /** The start of the last write. */
  #sample: { readonly offset: number; readonly bytes: Buffer } | undefined;
  #inspectedAt = Number.NEGATIVE_INFINITY;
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
    const { openCopy, writing } = this.#options;
    writing();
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
      const sample = { offset, bytes: Buffer.from(parts[0].subarray(0, sampleBytes)) };
      this.#writeAll(offset, parts, (error) => {
        this.#sample = error ? undefined : sample;
        written(error);
      });
    };
    const write = (): void => this.#options.fence.write(act, report(done, this.name));
    if (performance.now() - this.#inspectedAt < inspectEveryMs) write();
    else this.#inspect((inspected) => (inspected.ok ? write() : done(inspected)));
  }

  #inspect(done: DiskCallback): void {
    this.#inspectedAt = performance.now();
    const fault = this.#options.fence.check(this.#fd);
    if (fault) return void setImmediate(done, failure(fault, this.name));
    const sample = this.#sample;
    if (!sample) return done(success);
    this.read(sample.offset, sample.bytes.length, (found) => {
      if (!found.ok) return done(found);
      const message = 'the file has been overwritten while it was open. Stop a process before you restore its files';
      done(found.value.equals(sample.bytes) ? success : failure(new Error(message), this.name));
    });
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
