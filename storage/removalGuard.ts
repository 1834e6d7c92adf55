/**
 * Notices that the folder of a running node has been deleted. The node's files are still open, so its writes would succeed, and be
 * lost when it stops.
 *
 * - After a deletion, every write fails, which stops the node (R-D2). The check costs one fstat for each write to the disk.
 * - An idle node writes nothing. So a listener can hear of the deletion too, when the node next measures the free space.
 * - After a move, the open files are still the log's, so writes to them succeed.
 * - In both cases no file is created or changed by name, because another log may now live at the same path.
 */
import { closeSync, fstatSync, openSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Disk, DiskCallback, DiskFile } from '../actors/ports.ts';

export const folderRemoved = 'its folder has been deleted while it was open';

const failure = (message: string) => ({ ok: false, error: { kind: 'failed', message } }) as const;
type Failure = ReturnType<typeof failure>;

export class RemovalGuard {
  readonly #folder: string;
  readonly #watchedName: string;
  readonly #onDeleted: ((reason: string) => void) | undefined;
  #fd: number | undefined;
  #mayWatch = true;

  /** The watched file stands for the folder once the disk has opened it. It must never be replaced. */
  constructor(folder: string, watchedName: string, onDeleted?: (reason: string) => void) {
    this.#onDeleted = onDeleted;
    this.#folder = folder;
    this.#watchedName = watchedName;
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
    this.#mayWatch = false;
  }

  guard(disk: Disk): Disk {
    return {
      ...disk,
      open: (name, done) => disk.open(name, this.#guarding(done)),
      create: (name, bytes, done) => this.#ifInPlace(done, () => disk.create(name, bytes, this.#guarding(done))),
      rename: (from, to, done) => this.#ifInPlace(done, () => disk.rename(from, to, done)),
      remove: (name, done) => this.#ifInPlace(done, () => disk.remove(name, done)),
      shorten: (name, bytes, done) => this.#ifInPlace(done, () => disk.shorten(name, bytes, done)),
      space: (done) =>
        disk.space((outcome) => {
          const fault = this.#onDeleted && this.#check(() => this.#deletion());
          if (fault) this.#onDeleted?.(fault.error.message);
          else done(outcome);
        }),
    };
  }

  #ifInPlace(refuse: (fault: Failure) => void, act: () => void): void {
    const fault = this.#check(() => this.#deletion() ?? this.#move());
    if (fault) setImmediate(refuse, fault);
    else act();
  }

  #guarding(done: DiskCallback<DiskFile>): DiskCallback<DiskFile> {
    return (outcome) => {
      if (!outcome.ok) return done(outcome);
      const file = outcome.value;
      const fault = this.#mayWatch && file.name === this.#watchedName ? this.#check(() => this.#watch()) : null;
      if (fault) file.close();
      done(fault ?? { ok: true, value: this.#guardedFile(file) });
    };
  }

  #guardedFile(file: DiskFile): DiskFile {
    return {
      name: file.name,
      bytes: file.bytes,
      read: (...args) => file.read(...args),
      write: (offset, parts, done) =>
        file.write(offset, parts, (outcome) => done(this.#check(() => this.#deletion()) ?? outcome)),
      close: () => file.close(),
    };
  }

  /** A disk never throws, so the error of a system call becomes a failure too. */
  #check(look: () => Failure | null): Failure | null {
    try {
      return look();
    } catch (error) {
      return failure(`the folder ${this.#folder} cannot be checked: ${(error as Error).message}`);
    }
  }

  #watch(): null {
    this.#fd = openSync(join(this.#folder, this.#watchedName), 'r');
    this.#mayWatch = false;
    if (this.#deletion() ?? this.#move()) this.close(); // This file system does not count links, or does not number its files.
    return null;
  }

  #deletion(): Failure | null {
    if (this.#fd === undefined || fstatSync(this.#fd).nlink > 0) return null;
    return failure(
      `the log cannot be written: ${folderRemoved} (${this.#folder}). A new start there has no data: ` +
        'let the node copy the log from its peers, or restore a backup',
    );
  }

  #move(): Failure | null {
    if (this.#fd === undefined) return null;
    const atPath = statSync(join(this.#folder, this.#watchedName), { throwIfNoEntry: false });
    if (atPath?.ino === fstatSync(this.#fd).ino) return null;
    return failure(
      `the folder ${this.#folder} has been moved while the log was open. Move it back, or start the node with its new path`,
    );
  }
}
