/**
 * Recycles large files: a deleted file becomes the next one that is created. A file system that reports freed blocks to the disk
 * (ext4 with `discard`) stalls every write while it does so, and a log with retention deletes one file for each that it creates.
 *
 * - Up to `sparesMax` files are kept. Any more are freed within about ten minutes, in small pieces so that no write stalls long.
 * - When the disk is nearly full, no new spares are kept and surplus ones are deleted at once, because the space is needed.
 * - Spares are named like unfinished files, so `list` hides them and every release ignores them.
 * - Recycling is best effort. If it fails, the file is deleted or created normally.
 */
import { close, fstat, fsync, ftruncate, open, rename, type Stats, stat, statfs, truncate, unlink } from 'node:fs';
import { join } from 'node:path';

const sparesMax = 4;
/** Smaller files are not worth recycling. */
const leastBytes = 1024 * 1024;
/** Spares are kept only while at least this share of the disk is free. */
const leastFree = 0.1;
const leastPiece = 1024 * 1024;
const restMs = 100;
/** The backlog is freed in about this many pieces, `restMs` apart, which takes ten minutes. */
const piecesMax = 6_000;

const prefix = '.new-spare-';

export class SpareFiles {
  readonly #folder: string;
  #paths: string[] = [];
  #number = 0;
  #hasLooked = false;
  #isGivingBack = false;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Picks up the spares that an earlier process left. Runs only once: any later spare is already known or is being freed. */
  find(names: readonly string[]): void {
    if (this.#hasLooked || this.#number > 0) return;
    this.#hasLooked = true;
    const spares = names.filter((name) => name.startsWith(prefix));
    this.#number = spares.reduce((highest, name) => Math.max(highest, Number(name.slice(prefix.length)) || 0), 0);
    this.#paths = spares.map((name) => join(this.#folder, name));
    this.#freeSurplus();
  }

  /** Tries to keep the file at `path` as a spare. Reports whether it was moved away. */
  put(path: string, done: (isPut: boolean) => void): void {
    stat(path, (missing, file) => {
      if (missing || file.size < leastBytes) return done(false);
      this.#hasRoom((hasRoom) => {
        if (!hasRoom) return done(false);
        const spare = join(this.#folder, `${prefix}${++this.#number}`);
        rename(path, spare, (error) => {
          if (!error) this.#paths.push(spare);
          done(!error);
          this.#freeSurplus();
        });
      });
    });
  }

  /** Tries to move a spare to `path` and resize it to `bytes`. Reports whether that worked. The content is arbitrary. */
  take(path: string, bytes: number, done: (isTaken: boolean) => void): void {
    const spare = bytes < leastBytes ? undefined : this.#paths.pop();
    if (spare === undefined) return done(false);
    rename(spare, path, (error) => (error ? done(false) : truncate(path, bytes, (fault) => done(!fault))));
  }

  /** Reports whether the disk has enough free space to keep spares. */
  #hasRoom(done: (hasRoom: boolean) => void): void {
    statfs(this.#folder, (unknown, disk) => done(!unknown && disk.bavail >= disk.blocks * leastFree));
  }

  /** Frees the surplus spares, one at a time. If the process exits first, the next one continues. */
  #freeSurplus(): void {
    if (this.#isGivingBack || this.#paths.length <= sparesMax) return;
    this.#isGivingBack = true;
    const path = this.#paths.shift() as string;
    const remove = (): void =>
      unlink(path, () => {
        this.#isGivingBack = false;
        this.#freeSurplus();
      });
    this.#hasRoom((hasRoom) => (hasRoom ? this.#shorten(path, remove) : remove()));
  }

  /** Truncates the file piece by piece until almost nothing is left. */
  #shorten(path: string, done: () => void): void {
    open(path, 'r+', (error, fd) => {
      if (error) return done();
      const end = (): void => close(fd, done);
      fstat(fd, (unknown, { size = 0 } = {} as Stats) => {
        if (unknown) return end();
        const piece = Math.max(leastPiece, Math.ceil((size * this.#paths.length) / piecesMax));
        const next = (bytes: number): void => {
          if (bytes <= 0) return end();
          // Sync each piece before the next, or the file system would free them all at once.
          ftruncate(fd, bytes, (fault) =>
            fault ? end() : fsync(fd, () => setTimeout(next, restMs, bytes - piece).unref()),
          );
        };
        next(size - piece);
      });
    });
  }
}
