/**
 * Wraps the disk port, and times every read and write of the node. The election judges the disk by these times (R100, R110), so it is
 * also notified of a read that nobody else is waiting for. It sets no timer.
 */
import type { Clock, Disk, DiskCallback, DiskFile } from '../ports.ts';

export interface DiskTimes {
  /** When the oldest unfinished read began, and the oldest unfinished write. They are infinite if there is none. */
  readonly readingSince: number;
  readonly writingSince: number;
  /** When the last write finished. */
  readonly wroteAt: number;
  /** Returns how long the quickest write since the last call took, or null if none has finished. */
  takeQuickestWriteMs(): number | null;
}

/** A set keeps its order, so the first call is the oldest. */
type Calls = Set<{ readonly at: number }>;
const oldestOf = (calls: Calls): number => calls.values().next().value?.at ?? Number.POSITIVE_INFINITY;

export class TimedDisk implements DiskTimes {
  readonly port: Disk;
  wroteAt = Number.NEGATIVE_INFINITY;
  readonly #clock: Clock;
  readonly #reads: Calls = new Set();
  readonly #writes: Calls = new Set();
  #quickestWriteMs: number | null = null;

  constructor(disk: Disk, clock: Clock) {
    this.#clock = clock;
    const opened =
      (done: DiskCallback<DiskFile>): DiskCallback<DiskFile> =>
      (outcome) =>
        done(outcome.ok ? { ok: true, value: this.#timedFile(outcome.value) } : outcome);
    this.port = {
      list: (done) => disk.list(done),
      // Filling a new file takes many writes, so that time says nothing about one of them.
      create: (name, bytes, done) => disk.create(name, bytes, opened(done)),
      open: (name, done) => disk.open(name, this.#timedRead(opened(done))),
      rename: (from, to, done) => disk.rename(from, to, done),
      remove: (name, done) => disk.remove(name, done),
      shorten: (name, bytes, done) => disk.shorten(name, bytes, done),
      space: (done) => disk.space(done),
    };
  }

  get readingSince(): number {
    return oldestOf(this.#reads);
  }
  get writingSince(): number {
    return oldestOf(this.#writes);
  }
  takeQuickestWriteMs(): number | null {
    const ms = this.#quickestWriteMs;
    this.#quickestWriteMs = null;
    return ms;
  }

  #timedFile(file: DiskFile): DiskFile {
    return {
      name: file.name,
      bytes: file.bytes,
      read: (offset, length, done) => file.read(offset, length, this.#timedRead(done)),
      write: (offset, parts, done) => file.write(offset, parts, this.#timedWrite(done)),
      close: () => file.close(),
    };
  }

  #timedRead<T>(done: DiskCallback<T>): DiskCallback<T> {
    const call = { at: this.#clock.now() };
    this.#reads.add(call);
    return (outcome) => {
      this.#reads.delete(call);
      done(outcome);
    };
  }

  #timedWrite(done: DiskCallback): DiskCallback {
    const call = { at: this.#clock.now() };
    this.#writes.add(call);
    return (outcome) => {
      this.#writes.delete(call);
      this.wroteAt = this.#clock.now();
      this.#quickestWriteMs = Math.min(this.#quickestWriteMs ?? Number.POSITIVE_INFINITY, this.wroteAt - call.at);
      done(outcome);
    };
  }
}
