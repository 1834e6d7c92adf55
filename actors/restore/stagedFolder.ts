/**
 * The data folder during a restore. Its first file is the identity under a provisional name, with which no node starts. The last
 * step renames that file. So after a crash the folder is either complete, or marked as one that the next restore may empty.
 */

import { identityName, stagedIdentityName } from '../../protocol/formats/fileNames.ts';
import { encodeSlot, type Identity, slotBytes } from '../../protocol/formats/identityRecord.ts';
import { type Task, wait } from '../archive/tasks.ts';
import type { Disk, DiskCallback, DiskFile, DiskOutcome } from '../ports.ts';
import { segmentName, segmentsAmong, zeroParts } from '../store/segments/segmentFiles.ts';
import { RestoreRefused } from './points.ts';

export const diskFailed = (message: string): RestoreRefused =>
  new RestoreRefused(`the data folder cannot be written: ${message}`);

function* call<T>(start: (done: DiskCallback<T>) => void): Task<T> {
  const outcome = yield* wait<DiskOutcome<T>>(start);
  if (outcome.ok) return outcome.value;
  throw diskFailed(outcome.error.message);
}

export class StagedFolder {
  /** The folder as a node will see it once it is complete. */
  readonly disk: Disk;
  readonly #real: Disk;
  /** The open files, and how far each is known to have been written. */
  readonly #open = new Map<DiskFile, number>();
  #opening = 0;
  #onOpened: (() => void) | null = null;

  constructor(real: Disk) {
    this.#real = real;
    const staged = (name: string): string => (name === identityName ? stagedIdentityName : name);
    const shown = (name: string): string => (name === stagedIdentityName ? identityName : name);
    this.disk = {
      list: (done) => real.list((found) => done(found.ok ? { ok: true, value: found.value.map(shown) } : found)),
      create: (name, bytes, done) => real.create(staged(name), bytes, this.#tracked(0, done)),
      open: (name, done) => real.open(staged(name), this.#tracked(Number.POSITIVE_INFINITY, done)),
      rename: (from, to, done) => real.rename(from, to, done),
      remove: (name, done) => real.remove(name, done),
      shorten: (name, bytes, done) => real.shorten(name, bytes, done),
      space: (done) => real.space(done),
    };
  }

  #tracked(writtenTo: number, done: DiskCallback<DiskFile>): DiskCallback<DiskFile> {
    this.#opening++;
    return (outcome) => {
      if (outcome.ok) this.#open.set(outcome.value, writtenTo);
      done(outcome.ok ? { ok: true, value: this.#handleOf(outcome.value) } : outcome);
      if (--this.#opening === 0) this.#onOpened?.();
    };
  }
  #handleOf(file: DiskFile): DiskFile {
    return {
      name: file.name,
      bytes: file.bytes,
      read: (offset, length, done) => file.read(offset, length, done),
      write: (offset, parts, done) => {
        const end = parts.reduce((sum, { length }) => sum + length, offset);
        this.#open.set(file, Math.max(end, this.#open.get(file) ?? 0));
        file.write(offset, parts, done);
      },
      close: () => void (this.#open.delete(file) && file.close()),
    };
  }

  /** A log creates its next segment in the background. */
  *#settle(): Task {
    if (this.#opening > 0)
      yield* wait((done) => {
        this.#onOpened = done;
      });
    this.#onOpened = null;
  }
  *close(): Task {
    yield* this.#settle();
    for (const file of this.#open.keys()) file.close();
    this.#open.clear();
  }

  /** Closes all files. They may be sparse, so the rest of each new one is written first: a node relies on having that space. */
  *allocateAndClose(): Task {
    yield* this.#settle();
    for (const [file, writtenTo] of this.#open)
      if (writtenTo < file.bytes)
        yield* call<void>((done) => file.write(writtenTo, zeroParts(file.bytes - writtenTo), done));
    yield* this.close();
  }

  /** Refuses a folder with anything but the `tolerated` files and the remains of a restore. Returns those remains. */
  *check(tolerated: readonly string[]): Task<readonly string[]> {
    const names = yield* call<readonly string[]>((done) => this.#real.list(done));
    const remains = names.includes(stagedIdentityName)
      ? [stagedIdentityName, ...segmentsAmong(names).map(segmentName)]
      : [];
    const known = new Set([...remains, ...tolerated]);
    const other = names.find((name) => !known.has(name));
    if (other === undefined) return remains;
    throw new RestoreRefused(
      `the data folder is not empty: it holds ${other}. Move its files away, or use a new folder`,
    );
  }

  *begin(remains: readonly string[]): Task {
    if (remains.length === 0)
      (yield* call<DiskFile>((done) => this.disk.create(identityName, 2 * slotBytes, done))).close();
    for (const name of remains)
      if (name !== stagedIdentityName) yield* call<void>((done) => this.#real.remove(name, done));
  }

  *save(identity: Identity): Task {
    const file = yield* call<DiskFile>((done) => this.disk.open(identityName, done));
    const slot = encodeSlot({ sequence: 1, identity });
    yield* call<void>((done) => file.write(0, [slot, slot], done));
  }

  *complete(): Task {
    yield* this.allocateAndClose();
    yield* call<void>((done) => this.#real.rename(stagedIdentityName, identityName, done));
  }
}
