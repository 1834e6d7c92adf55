/**
 * The files of a salvage. The new log is written beside the old one, under names that hold the node's next incarnation. Saving the
 * identity with that incarnation is the one step that decides (R156):
 *
 *   write the staged files --> save the identity --> set the old files aside --> rename the staged files
 *
 * Before that step, a start deletes the staged files. After it, a start completes the exchange.
 */

import type { Incarnation } from '../../../protocol/membership/configuration.ts';
import { type Task, wait } from '../../../protocol/task.ts';
import type { Disk, DiskCallback, DiskFile, DiskOutcome } from '../../ports.ts';
import { freeQuarantine, segmentName, segmentsAmong } from '../segments/segmentFiles.ts';

/** The disk or the log does not allow a salvage. The message says why. */
export class SalvageError extends Error {}

/** Returns a task's `SalvageError` instead of throwing it. */
export function* attempt<T>(task: Task<T>): Task<T | SalvageError> {
  try {
    return yield* task;
  } catch (error) {
    if (error instanceof SalvageError) return error;
    throw error;
  }
}

export function* call<T = void>(start: (done: DiskCallback<T>) => void): Task<T> {
  const outcome = yield* wait<DiskOutcome<T>>(start);
  if (outcome.ok) return outcome.value;
  throw new SalvageError(outcome.error.message);
}

export const listFiles = (disk: Disk): Task<readonly string[]> => call((done) => disk.list(done));

export function* readFile(disk: Disk, name: string, from = 0, to = Number.POSITIVE_INFINITY): Task<Buffer> {
  const file = yield* call<DiskFile>((done) => disk.open(name, done));
  try {
    return yield* call<Buffer>((done) => file.read(from, Math.min(to, file.bytes) - from, done));
  } finally {
    file.close();
  }
}

/** The names that begin with this prefix, without it. */
export const namesUnder = (prefix: string, names: readonly string[]): string[] =>
  names.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length));

const stagedPrefix = (incarnation: Incarnation): string => `rescued-${incarnation}-`;
const isStaged = (name: string): boolean => /^rescued-[0-9a-f]{16}-segment-\d+$/.test(name);
/** Summaries, stream indexes and images describe the old files. */
const isCache = (name: string): boolean => /^(segment-\d{20}|index-\d+)$/.test(name);

/** A view of the folder that has only the staged files, under the names that they will get. */
export class StagedFiles {
  readonly disk: Disk;
  readonly #open = new Set<DiskFile>();
  #opening = 0;
  #onOpened: (() => void) | null = null;

  constructor(real: Disk, incarnation: Incarnation) {
    const prefix = stagedPrefix(incarnation);
    this.disk = {
      list: (done) =>
        real.list((found) => done(found.ok ? { ok: true, value: namesUnder(prefix, found.value) } : found)),
      create: (name, bytes, done) => real.create(prefix + name, bytes, this.#tracked(name, done)),
      open: (name, done) => real.open(prefix + name, this.#tracked(name, done)),
      rename: (from, to, done) => real.rename(prefix + from, prefix + to, done),
      remove: (name, done) => real.remove(prefix + name, done),
      shorten: (name, bytes, done) => real.shorten(prefix + name, bytes, done),
      space: (done) => real.space(done),
    };
  }

  #tracked(name: string, done: DiskCallback<DiskFile>): DiskCallback<DiskFile> {
    this.#opening++;
    return (outcome) => {
      done(outcome.ok ? { ok: true, value: this.#handleOf(name, outcome.value) } : outcome);
      if (--this.#opening === 0) this.#onOpened?.();
    };
  }
  #handleOf(name: string, file: DiskFile): DiskFile {
    this.#open.add(file);
    return {
      name,
      bytes: file.bytes,
      read: (offset, length, done) => file.read(offset, length, done),
      write: (offset, parts, done) => file.write(offset, parts, done),
      close: () => void (this.#open.delete(file) && file.close()),
    };
  }

  /** Closes all files, including the next segment that a log may be creating in the background. */
  *close(): Task {
    if (this.#opening > 0)
      yield* wait((done) => {
        this.#onOpened = done;
      });
    this.#onOpened = null;
    for (const file of this.#open) file.close();
    this.#open.clear();
  }
}

/** Puts the files that were staged for this incarnation in place of the old ones, and deletes all other staged files. */
export function* settleStagedFiles(disk: Disk, incarnation: Incarnation): Task {
  const names = yield* listFiles(disk);
  const prefix = stagedPrefix(incarnation);
  const rename = (from: string, to: string): Task => call((done) => disk.rename(from, to, done));
  const remove = (name: string): Task => call((done) => disk.remove(name, done));
  for (const name of names) if (isStaged(name) && !name.startsWith(prefix)) yield* remove(name);
  const staged = segmentsAmong(namesUnder(prefix, names));
  // The first file is renamed first. For as long as it is staged, every segment in the folder is an old one.
  if (staged[0] === 1) {
    const aside = `${freeQuarantine(names)}old-`;
    for (const name of names.filter(isCache)) yield* remove(name);
    for (const name of segmentsAmong(names).map(segmentName)) yield* rename(name, aside + name);
  }
  for (const name of staged.map(segmentName)) yield* rename(prefix + name, name);
}
