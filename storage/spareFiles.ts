/**
 * Recycles large files: a deleted file becomes the next one that is created. A file system that reports freed blocks to the disk
 * (ext4 with `discard`) stalls every write while it does so, and a busy log deletes or replaces one file for each that it creates.
 *
 * - Up to `sparesMax` files are kept. Any more are freed within about ten minutes, in small pieces so that no write stalls long.
 *   While nothing is written, they are freed at once.
 * - A spare takes space and still holds its old messages, so one that is not needed soon is freed too (R78).
 * - When the disk is nearly full, no new spares are kept and surplus ones are deleted at once, because the space is needed.
 * - Spares are named like unfinished files, so `list` hides them and every release ignores them.
 * - Recycling is best effort. If it fails, the file is deleted or created normally.
 */
import { close, fstat, fsync, lstat, open, type Stats, stat, statfs } from 'node:fs';
import { join } from 'node:path';
import { type Fence, unfinishedName, unfinishedPrefix } from './fence.ts';

const sparesMax = 4;
/** Smaller files are not worth recycling. */
const leastBytes = 1024 * 1024;
/** Spares are kept only while at least this share of the disk is free. */
const leastFree = 0.1;
const leastPiece = 1024 * 1024;
const restMs = 100;
/** After this long without a write, no write is likely to be stalled. */
const idleMs = 2_000;
/** The backlog is freed in about this many pieces, `restMs` apart, which takes ten minutes. */
const piecesMax = 6_000;

export const isSpare = (name: string): boolean => name.startsWith(`${unfinishedPrefix}spare-`);

export class SpareFiles {
  readonly #fence: Fence;
  readonly #keepMs: number;
  /** Oldest first. */
  readonly #names: string[] = [];
  readonly #sizes = new Map<string, number>();
  readonly #expired = new Set<string>();
  #mayFind = true;
  #isGivingBack = false;
  #wroteAt = performance.now();

  constructor(fence: Fence, keepMs: number) {
    this.#fence = fence;
    this.#keepMs = keepMs;
  }

  /** The space that the spares take. It counts as free, because the next large files will use it. */
  get bytes(): number {
    return this.#names.reduce((sum, name) => sum + (this.#sizes.get(name) ?? 0), 0);
  }

  noteWrite(): void {
    this.#wroteAt = performance.now();
  }

  /** Picks up the spares that an earlier process left. Runs only once: any later spare is already known or is being freed. */
  find(names: readonly string[]): void {
    if (!this.#mayFind) return;
    this.#mayFind = false;
    for (const name of names.filter(isSpare)) this.#keep(name);
    this.#freeSurplus();
  }

  /** Tries to keep this file as a spare. Reports whether it was moved away. */
  put(name: string, done: (isPut: boolean) => void): void {
    stat(this.#path(name), (missing, file) => {
      if (missing || file.size < leastBytes) return done(false);
      this.#hasRoom((hasRoom) => {
        if (!hasRoom) return done(false);
        this.#mayFind = false;
        const spare = unfinishedName('spare');
        this.#fence.rename(name, spare, (error) => {
          if (!error) this.#keep(spare);
          done(!error);
          this.#freeSurplus();
        });
      });
    });
  }

  /**
   * Gives a second name to a large file that a rename is about to replace, so that its blocks are not freed at once. Reports that name,
   * or null. It is not yet the name of a spare, so the next process deletes it if this one ends.
   */
  hold(name: string, done: (held: string | null) => void): void {
    lstat(this.#path(name), (missing, file) => {
      if (missing || file.size < leastBytes) return done(null);
      const held = unfinishedName('replaced');
      this.#fence.link(name, held, (error) => done(error ? null : held));
    });
  }

  /** Tries to resize a spare to `bytes` and to give it this name. Reports whether it did. The content is arbitrary. */
  take(bytes: number, name: string, done: (isTaken: boolean) => void): void {
    // A much smaller file would free most of the spare's blocks at once.
    const fits = (spare: string): boolean => (this.#sizes.get(spare) ?? 0) <= 2 * bytes;
    const spare = bytes < leastBytes ? undefined : this.#names.findLast(fits);
    if (spare === undefined) return done(false);
    this.#names.splice(this.#names.indexOf(spare), 1);
    this.#expired.delete(spare);
    this.#sizes.delete(spare);
    const giveUp = (): void => this.#fence.unlink(spare, () => done(false));
    this.#resize(spare, bytes, (isResized) =>
      isResized ? this.#fence.rename(spare, name, (error) => (error ? giveUp() : done(true))) : giveUp(),
    );
  }

  #path(name: string): string {
    return join(this.#fence.path, name);
  }

  /** A file with a second name also belongs to a snapshot that was made of hard links, so its contents must stay. */
  #resize(name: string, bytes: number, done: (isResized: boolean) => void): void {
    stat(this.#path(name), (missing, file) =>
      missing || file.nlink > 1 ? done(false) : this.#fence.truncate(name, bytes, (error) => done(!error)),
    );
  }

  #keep(name: string): void {
    this.#names.push(name);
    stat(this.#path(name), (missing, file) => {
      if (!missing && this.#names.includes(name)) this.#sizes.set(name, file.size);
    });
    setTimeout(() => {
      if (this.#names.includes(name)) this.#expired.add(name);
      this.#freeSurplus();
    }, this.#keepMs).unref();
  }

  /** Reports whether the disk has enough free space to keep spares. */
  #hasRoom(done: (hasRoom: boolean) => void): void {
    statfs(this.#fence.path, (unknown, disk) => done(!unknown && disk.bavail >= disk.blocks * leastFree));
  }

  /** Frees the surplus and the expired spares, one at a time. If the process exits first, the next one continues. */
  #freeSurplus(): void {
    if (this.#isGivingBack || (this.#names.length <= sparesMax && this.#expired.size === 0)) return;
    this.#isGivingBack = true;
    const name = this.#names.shift() as string;
    this.#expired.delete(name);
    this.#sizes.delete(name);
    const remove = (): void =>
      this.#fence.unlink(name, () => {
        this.#isGivingBack = false;
        this.#freeSurplus();
      });
    this.#hasRoom((hasRoom) => (hasRoom ? this.#shorten(name, remove) : remove()));
  }

  /** Truncates the file piece by piece until almost nothing is left, or until the disk is idle. */
  #shorten(name: string, done: () => void): void {
    open(this.#path(name), 'r+', (error, fd) => {
      if (error) return done();
      const end = (): void => close(fd, done);
      fstat(fd, (unknown, { size = 0 } = {} as Stats) => {
        if (unknown) return end();
        const piece = Math.max(leastPiece, Math.ceil((size * this.#names.length) / piecesMax));
        const next = (bytes: number): void => {
          if (bytes <= 0 || performance.now() > this.#wroteAt + idleMs) return end();
          // Sync each piece before the next, or the file system would free them all at once.
          this.#resize(name, bytes, (isResized) =>
            isResized ? fsync(fd, () => setTimeout(next, restMs, bytes - piece).unref()) : end(),
          );
        };
        next(size - piece);
      });
    });
  }
}
