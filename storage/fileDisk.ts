/**
 * The real disk: one folder, through the callbacks of node:fs, so that every system call waits in the thread pool.
 *
 * A1. A write that called back ok is on the disk (R-D1). Where files can be opened with O_DSYNC, one pwritev writes and
 *     syncs, with one way through the thread pool; else an fdatasync follows (fileSystem.ts). Files have their full size
 *     and their blocks before anybody writes to them, so no write changes metadata that it would have to wait for.
 * A2. A new file is written with zeros under a name that `list` hides, fsynced, renamed, and the folder is fsynced: no
 *     crash leaves half a file. The zeros go in pieces, each durable before the next, so that the log's own writes
 *     wait behind a piece and never behind a whole segment.
 * A3. No space and no quota are 'full'. Everything else that the caller does not ask for is 'failed', and fatal (R-D2).
 *     Such an error names its file and says what a person can do about it (diskErrors.ts).
 * A4. `close` waits for what is under way on that file.
 * A5. What `list` names is durable: kill -9 may have fallen between a rename and the fsync of the folder (A2). The next process
 *     sees that name and writes there, and a write syncs the file alone; a power cut would take the name with all of it.
 */
import {
  access,
  close as closeFile,
  constants,
  fdatasync,
  fstat,
  fsync,
  mkdirSync,
  read,
  readdir,
  rename,
  statfs,
  unlink,
  writev,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Disk, DiskCallback, DiskError, DiskFile, DiskOutcome } from '../actors/ports.ts';
import { explainDiskError, kindOf } from './diskErrors.ts';
import { cannotSync, type FileSystem, fileSystemAt, spaceOf, syncNames } from './fileSystem.ts';
import { open } from './patientOpen.ts';
import { SpareFiles } from './spareFiles.ts';

const pieceBytes = 1024 * 1024;
const zeros = Buffer.alloc(pieceBytes);
/** Linux takes at most this many parts in one call. */
const partsMax = 1024;

type Failure = { readonly ok: false; readonly error: DiskError };

function failure(error: NodeJS.ErrnoException, name?: string, folder?: string): Failure {
  const kind = kindOf(error);
  const words = kind === 'failed' ? explainDiskError(error, folder) : error.message;
  return { ok: false, error: { kind, message: name === undefined ? words : `${name}: ${words}` } };
}
const success = { ok: true, value: undefined } as const;

/** Turns a callback of node:fs into one of ours; the value is for calls that have none. */
const report =
  (done: DiskCallback, name?: string) =>
  (error: NodeJS.ErrnoException | null): void =>
    done(error ? failure(error, name) : success);

class OpenFile implements DiskFile {
  readonly name: string;
  readonly bytes: number;
  readonly #fd: number;
  readonly #hasSyncFlag: boolean;
  readonly #closed: () => void;
  #underWay = 0;
  #closing = false;

  constructor(name: string, bytes: number, fd: number, hasSyncFlag: boolean, closed: () => void) {
    this.name = name;
    this.bytes = bytes;
    this.#fd = fd;
    this.#hasSyncFlag = hasSyncFlag;
    this.#closed = closed;
  }

  read(offset: number, length: number, done: DiskCallback<Buffer>): void {
    // Not from the pool: a reader may keep a view of it.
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
    // Without parts what another process has left in the page cache is synced.
    if (parts.length === 0) this.#sync(finish);
    else this.#writeAll(offset, parts, finish);
  }

  close(): void {
    this.#closing = true;
    if (this.#underWay === 0) this.#letGo();
  }
  #letGo(): void {
    this.#closed();
    closeFile(this.#fd, () => {});
  }

  #writeAll(offset: number, parts: readonly Uint8Array[], done: DiskCallback): void {
    const now = parts.length > partsMax ? parts.slice(0, partsMax) : parts;
    writev(this.#fd, now, offset, (error, written) => {
      if (error) return done(failure(error, this.name));
      const left = partsAfter(parts, written);
      if (left.length > 0) this.#writeAll(offset + written, left, done);
      else if (this.#hasSyncFlag) done(success);
      else this.#sync(done);
    });
  }

  #sync(done: DiskCallback): void {
    fdatasync(this.#fd, report(done, this.name));
  }

  /** A4. */
  #begin<T>(done: DiskCallback<T>): DiskCallback<T> {
    this.#underWay++;
    return (outcome: DiskOutcome<T>) => {
      this.#underWay--;
      if (this.#closing && this.#underWay === 0) this.#letGo();
      done(outcome);
    };
  }
}

/** What is left of the parts when their first `written` bytes are written. */
function partsAfter(parts: readonly Uint8Array[], written: number): readonly Uint8Array[] {
  let left = written;
  for (const [i, part] of parts.entries()) {
    if (left < part.length) return [part.subarray(left), ...parts.slice(i + 1)];
    left -= part.length;
  }
  return [];
}

const hidden = (name: string): string => `.new-${name}`;

/**
 * Makes the folder when it is not there; its name is durable in any case, also where a process that made it was killed
 * before it was (A5). Throws when that fails.
 */
export function makeFolder(folder: string): void {
  const first = makeAll(folder);
  for (let path = resolve(folder); path !== dirname(path); path = dirname(path)) {
    try {
      syncNames(dirname(path));
    } catch (error) {
      // Above a folder that may not be read, nothing was made by us.
      if (first !== undefined && path.length >= first.length) throw error;
      return;
    }
  }
}

/** Returns the first folder that was made. */
function makeAll(folder: string): string | undefined {
  try {
    return mkdirSync(folder, { recursive: true });
  } catch (error) {
    // Of a read-only file system node says here that the folder is missing.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') mkdirSync(folder);
    throw error;
  }
}

/** The disk of an existing folder, which nobody else may write to (folderLock.ts). Files whose name begins with a dot are not its own. */
export function fileDisk(folder: string, fileSystem: FileSystem = fileSystemAt(folder)): Disk {
  const { hasSyncFlag, folderFlags } = fileSystem;
  const fileFlags = hasSyncFlag ? constants.O_RDWR | constants.O_DSYNC : constants.O_RDWR;
  const path = (name: string): string => join(folder, name);
  const spares = new SpareFiles(folder);
  /** A4 may hold a file that is closed. */
  const inUse = new Set<DiskFile>();

  const syncFolder = (done: DiskCallback): void => {
    open(folder, folderFlags, (error, fd) => {
      if (error) return done(cannotSync(error) ? success : failure(error));
      fsync(fd, (fault) => closeFile(fd, () => report(done)(fault && cannotSync(fault) ? null : fault)));
    });
  };
  const openFile = (name: string, done: DiskCallback<DiskFile>): void => {
    open(path(name), fileFlags, (error, fd) => {
      if (error) return done(failure(error, undefined, folder));
      fstat(fd, (fault, stats) => {
        if (fault) return closeFile(fd, () => done(failure(fault)));
        const file = new OpenFile(name, stats.size, fd, hasSyncFlag, () => inUse.delete(file));
        inUse.add(file);
        done({ ok: true, value: file });
      });
    });
  };
  const renameFile = (from: string, to: string, done: DiskCallback): void => {
    rename(path(from), path(to), (error) => (error ? done(failure(error)) : syncFolder(done)));
  };

  /** A2: the file `fd` gets `left` bytes of zeros. */
  const fill = (fd: number, at: number, bytes: number, done: DiskCallback): void => {
    if (at >= bytes) {
      fsync(fd, report(done));
      return;
    }
    writev(fd, [zeros.subarray(0, Math.min(pieceBytes, bytes - at))], at, (error, written) => {
      if (error) return done(failure(error));
      fdatasync(fd, (fault) => (fault ? done(failure(fault)) : fill(fd, at + written, bytes, done)));
    });
  };
  const fillAndName = (name: string, fd: number, bytes: number, done: DiskCallback<DiskFile>): void => {
    fill(fd, 0, bytes, (filled) => {
      closeFile(fd, () => {
        if (!filled.ok) return unlink(path(hidden(name)), () => done(filled)); // Gives the room back.
        renameFile(hidden(name), name, (renamed) => (renamed.ok ? openFile(name, done) : done(renamed)));
      });
    });
  };

  return {
    list(done) {
      readdir(folder, (error, names) => {
        if (error) return done(failure(error));
        spares.find(names);
        const value = names.filter((name) => !name.startsWith('.')).sort();
        syncFolder((synced) => done(synced.ok ? { ok: true, value } : synced)); // A5.
      });
    },
    create(name, bytes, done) {
      access(path(name), (missing) => {
        if (!missing) return done({ ok: false, error: { kind: 'exists', message: `${path(name)} exists` } });
        spares.take(path(hidden(name)), bytes, (isTaken) =>
          open(path(hidden(name)), isTaken ? 'r+' : 'w', (error, fd) => {
            if (error) done(failure(error));
            else fillAndName(name, fd, bytes, done);
          }),
        );
      });
    },
    open: openFile,
    rename: renameFile,
    remove(name, done) {
      const removed = (error: NodeJS.ErrnoException | null): void => (error ? done(failure(error)) : syncFolder(done));
      // Who still reads it must not see what comes next.
      if ([...inUse].some((file) => file.name === name)) return unlink(path(name), removed);
      spares.put(path(name), (isPut) => (isPut ? syncFolder(done) : unlink(path(name), removed)));
    },
    space(done) {
      statfs(folder, (error, stats) => {
        if (error) return done(failure(error));
        done({ ok: true, value: spaceOf(stats) });
      });
    },
  };
}
