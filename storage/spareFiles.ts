/**
 * Recycles large files: a deleted file becomes the next one that is created. A file system that reports freed blocks to the disk
 * (ext4 with `discard`) stalls every write while it does so, and a log with retention deletes one file for each that it creates.
 *
 * - Up to `sparesMax` files are kept. Any more are freed within about ten minutes, in small pieces so that no write stalls long.
 * - A spare still holds its old messages, so one that is not needed soon is freed too (R78).
 * - When the disk is nearly full, no new spares are kept and surplus ones are deleted at once, because the space is needed.
 * - Spares are named like unfinished files, so `list` hides them and every release ignores them.
 * - Recycling is best effort. If it fails, the file is deleted or created normally.
 */
import { close, fstat, fsync, ftruncate, open, rename, type Stats, stat, statfs, truncate, unlink } from 'node:fs';
import { basename, join } from 'node:path';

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
export const isSpare = (name: string): boolean => name.startsWith(prefix);

export class SpareFiles {
  readonly #folder: string;
  readonly #keepMs: number;
  /** Oldest first. */
  readonly #paths: string[] = [];
  readonly #sizes = new Map<string, number>();
  readonly #expired = new Set<string>();
  #number = 0;
  #hasLooked = false;
  #isGivingBack = false;

  constructor(folder: string, keepMs: number) {
    this.#folder = folder;
    this.#keepMs = keepMs;
  }

  /** The space that the spares take. It counts as free, because the next large files will use it. */
  get bytes(): number {
    return this.#paths.reduce((sum, path) => sum + (this.#sizes.get(path) ?? 0), 0);
  }

  /** Picks up the spares that an earlier process left. Runs only once: any later spare is already known or is being freed. */
  find(names: readonly string[]): void {
    if (this.#hasLooked || this.#number > 0) return;
    this.#hasLooked = true;
    const spares = names.filter(isSpare);
    this.#number = spares.reduce((highest, name) => Math.max(highest, Number(name.slice(prefix.length)) || 0), 0);
    for (const name of spares) this.#keep(join(this.#folder, name));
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
          if (!error) this.#keep(spare);
          done(!error);
          this.#freeSurplus();
        });
      });
    });
  }

  /** Tries to resize a spare to `bytes`, and yields its name or null. The content is arbitrary. */
  take(bytes: number, done: (name: string | null) => void): void {
    const spare = bytes < leastBytes ? undefined : this.#paths.pop();
    if (spare === undefined) return done(null);
    this.#expired.delete(spare);
    this.#sizes.delete(spare);
    truncate(spare, bytes, (error) => (error ? unlink(spare, () => done(null)) : done(basename(spare))));
  }

  #keep(path: string): void {
    this.#paths.push(path);
    stat(path, (missing, file) => {
      if (!missing && this.#paths.includes(path)) this.#sizes.set(path, file.size);
    });
    setTimeout(() => {
      if (this.#paths.includes(path)) this.#expired.add(path);
      this.#freeSurplus();
    }, this.#keepMs).unref();
  }

  /** Reports whether the disk has enough free space to keep spares. */
  #hasRoom(done: (hasRoom: boolean) => void): void {
    statfs(this.#folder, (unknown, disk) => done(!unknown && disk.bavail >= disk.blocks * leastFree));
  }

  /** Frees the surplus and the expired spares, one at a time. If the process exits first, the next one continues. */
  #freeSurplus(): void {
    if (this.#isGivingBack || (this.#paths.length <= sparesMax && this.#expired.size === 0)) return;
    this.#isGivingBack = true;
    const path = this.#paths.shift() as string;
    this.#expired.delete(path);
    this.#sizes.delete(path);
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
