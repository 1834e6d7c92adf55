/**
 * Notices that the folder of a running node has been deleted, as developers do to start afresh. The node's files are still open, so
 * its writes would succeed, and be lost when it stops.
 */
import { closeSync, fstatSync, openSync } from 'node:fs';
import type { Disk, DiskCallback, DiskFile } from '../../actors/ports.ts';
import { folderRemoved } from './access.ts';

const failure = { ok: false, error: { kind: 'failed', message: folderRemoved } } as const;

export class RemovalGuard {
  #fd: number | undefined;

  /** From now on, the folder counts as deleted once this file is. */
  watch(file: string): void {
    this.#fd = openSync(file, 'r');
    if (this.#isRemoved) this.close(); // This file system does not count links.
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
  }

  /** After a deletion, every write to this disk fails. Nor does it create files, because a new log may live at the same path. */
  readonly guarded = (disk: Disk): Disk => ({
    ...disk,
    create: (name, bytes, done) => {
      if (this.#isRemoved) setImmediate(done, failure);
      else disk.create(name, bytes, this.#guarding(done));
    },
    open: (name, done) => disk.open(name, this.#guarding(done)),
  });

  #guarding(done: DiskCallback<DiskFile>): DiskCallback<DiskFile> {
    return (outcome) => done(outcome.ok ? { ok: true, value: this.#guardedFile(outcome.value) } : outcome);
  }

  #guardedFile(file: DiskFile): DiskFile {
    return {
      name: file.name,
      bytes: file.bytes,
      read: (...args) => file.read(...args),
      write: (offset, parts, done) => file.write(offset, parts, (outcome) => done(this.#isRemoved ? failure : outcome)),
      close: () => file.close(),
    };
  }

  get #isRemoved(): boolean {
    return this.#fd !== undefined && fstatSync(this.#fd).nlink === 0;
  }
}
