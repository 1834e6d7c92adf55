/**
 * The real disk: one folder, accessed through the callback API of node:fs so that all system calls run in the thread pool.
 *
 * - A write that reports success is durable (R-D1). Where O_DSYNC works, one pwritev writes and syncs in one trip through the
 *   thread pool. Elsewhere an fdatasync follows (fileSystem.ts). Files are fully allocated in advance, so a write never has to
 *   wait for a metadata update.
 * - A new file is zero-filled under a name that `list` hides, fsynced and renamed, and then the folder is fsynced. A crash never
 *   leaves a partial file. The zeros are written and synced in pieces, so a log write waits for one piece at most and never for
 *   a whole segment.
 * - Running out of space or quota is 'full'. Any unexpected error is 'failed', which is fatal (R-D2). That error names the file
 *   and tells the operator what to do (diskErrors.ts).
 * - Every change passes the folder's fence, so a process that has lost the folder fails and harms nothing (fence.ts).
 * - The names that `list` returns are durable. A kill -9 may have come between a rename and the fsync of the folder. The next
 *   process would see that name and write to the file, but a write syncs only the file, so a power cut could lose all of it.
 *
 * Because one call writes and syncs, a successful write with a failed sync occurs only on the simulated disk, and where O_DSYNC does not
 * work.
 */
import {
  access,
  close as closeFile,
  constants,
  fdatasync,
  fstat,
  fsync,
  ftruncate,
  mkdirSync,
  readdir,
  type Stats,
  statfs,
  unlink,
  writev,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Disk, DiskCallback, DiskFile } from '../actors/ports.ts';
import { type Failure, failure, report, success } from './diskOutcomes.ts';
import { type Done, type Fence, noFence, unfinishedName } from './fence.ts';
import { cannotSync, type FileSystem, fileSystemAt, spaceOf, syncNames } from './fileSystem.ts';
import { FileUses } from './fileUses.ts';
import { privateFolder } from './modes.ts';
import { OpenFile } from './openFile.ts';
import { open } from './retryingOpen.ts';
import { SpareFiles } from './spareFiles.ts';

const pieceBytes = 1024 * 1024;
const zeros = Buffer.alloc(pieceBytes);

/** The name of a summary has more digits. */
const isSegment = (name: string): boolean => /^segment-\d{1,10}$/.test(name);

/**
 * Creates the folder if it does not exist. Always makes its name durable, because an earlier process may have been killed between
 * creating it and syncing its parent. Throws on failure.
 */
export function makeFolder(folder: string): void {
  const first = makeAll(folder);
  for (let path = resolve(folder); path !== dirname(path); path = dirname(path)) {
    try {
      syncNames(dirname(path));
    } catch (error) {
      // We created nothing above a folder that we may not read, so there is nothing more to sync.
      if (first !== undefined && path.length >= first.length) throw error;
      return;
    }
  }
}

/** Returns the first folder that was created. */
function makeAll(folder: string): string | undefined {
  try {
    return mkdirSync(folder, { recursive: true, mode: privateFolder });
  } catch (error) {
    // On a read-only file system, a recursive mkdir reports ENOENT. A plain mkdir throws the real error.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') mkdirSync(folder, privateFolder);
    throw error;
  }
}

export interface FileDiskOptions {
  /** The fence of the folder's holder (lock/heldFolder.ts). Without one, no other process may use the folder. */
  readonly fence?: Fence;
  /** A new file then reads as zeros but has no blocks yet, which suits only a caller that fills it at once. */
  readonly isSparse?: boolean;
  /** How long a deleted file waits to be recycled. */
  readonly spareMs?: number;
  /** Called when an operation is waiting for a file descriptor. */
  readonly onShortage?: (error: NodeJS.ErrnoException) => void;
}

/** A Disk on an existing folder. It ignores files that start with a dot. */
export function fileDisk(
  folder: string,
  fileSystem: FileSystem = fileSystemAt(folder),
  { fence = noFence(folder), isSparse = false, spareMs = 15_000, onShortage = () => {} }: FileDiskOptions = {},
): Disk {
  const { hasSyncFlag, folderFlags } = fileSystem;
  const fileFlags = hasSyncFlag ? constants.O_RDWR | constants.O_DSYNC : constants.O_RDWR;
  const path = (name: string): string => join(fence.path, name);
  const spares = new SpareFiles(fence, spareMs);
  const uses = new FileUses();
  /** The files that this disk has created, and has not removed yet. */
  const created = new Set<string>();

  /** For a call that has a path. If the folder is lost, that is the real cause of its error. */
  const failureAt = (error: NodeJS.ErrnoException): Failure =>
    failure(fence.check() ?? fence.restate(error), undefined, folder);

  const syncFolder = (done: DiskCallback): void => {
    open(fence.path, folderFlags, onShortage, (error, fd) => {
      if (error) return done(cannotSync(error) ? success : failureAt(error));
      fsync(fd, (fault) => closeFile(fd, () => report(done)(fault && cannotSync(fault) ? null : fault)));
    });
  };
  const thenSyncFolder =
    (done: DiskCallback): Done =>
    (error) =>
      error ? done(failure(error)) : syncFolder(done);

  const openDescriptor = (name: string, done: DiskCallback<{ fd: number; stats: Stats }>): void => {
    open(path(name), fileFlags, onShortage, (error, fd) => {
      if (error) return done(failureAt(error));
      fstat(fd, (unknown, stats) => {
        // If the folder is still ours now, this is not a file of its next holder.
        const fault = unknown ?? fence.check(fd);
        if (fault) return closeFile(fd, () => done(failure(fault, name)));
        done({ ok: true, value: { fd, stats } });
      });
    });
  };
  const openFile = (name: string, done: DiskCallback<DiskFile>): void => {
    const endUse = uses.begin(name);
    openDescriptor(name, (opened) => {
      if (!opened.ok) {
        endUse();
        return done(opened);
      }
      const { fd, stats } = opened.value;
      const openCopy = (copied: DiskCallback<{ fd: number }>): void =>
        fence.unshare(name, (error) => (error ? copied(failure(error, name)) : openDescriptor(name, copied)));
      const file = new OpenFile(name, stats.size, fd, {
        hasSyncFlag,
        fence,
        openCopy: stats.nlink > 1 ? openCopy : undefined,
        writing: () => spares.noteWrite(),
        closed: endUse,
      });
      done({ ok: true, value: file });
    });
  };

  /** The replaced file is recycled only once the rename is durable, and its last reader has closed it. */
  const rename = (from: string, to: string, done: DiskCallback): void =>
    spares.hold(to, (held) => {
      const finish: DiskCallback = (renamed) => {
        if (held === null) return done(renamed);
        const free = (): void => fence.unlink(held, () => {});
        if (renamed.ok) uses.whenEnded(to, () => spares.put(held, (isPut) => isPut || free()));
        else free();
        done(renamed);
      };
      fence.rename(from, to, thenSyncFolder(finish));
    });

  /** Fills the file with zeros from `at` up to `bytes`, syncing after each piece. */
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
  /** A recycled file has contents, so it is emptied first. */
  const stretch = (fd: number, from: number, bytes: number, done: DiskCallback): void => {
    ftruncate(fd, from, (error) => {
      if (error) return done(failure(error));
      ftruncate(fd, bytes, (fault) => (fault ? done(failure(fault)) : fsync(fd, report(done))));
    });
  };
  const fillAndName = (isRecycled: boolean, from: string, name: string, bytes: number, done: DiskCallback): void => {
    open(path(from), isRecycled ? 'r+' : 'wx', onShortage, (error, fd) => {
      if (error) return done(failureAt(error));
      (isSparse ? stretch : fill)(fd, 0, bytes, (filled) => {
        closeFile(fd, () => {
          if (!filled.ok) return unlink(path(from), () => done(filled)); // Frees the space.
          fence.rename(from, name, thenSyncFolder(done));
        });
      });
    });
  };

  return {
    list(done) {
      readdir(fence.path, (error, names) => {
        const fault = error ?? fence.check();
        if (fault) return done(failureAt(fault));
        spares.find(names);
        const value = names.filter((name) => !name.startsWith('.')).sort();
        // The sync makes the listed names durable.
        syncFolder((synced) => done(synced.ok ? { ok: true, value } : synced));
      });
    },
    create(name, bytes, done) {
      access(path(name), (missing) => {
        const fault = fence.check();
        if (fault) return done(failure(fault));
        if (!missing) return done({ ok: false, error: { kind: 'exists', message: `${join(folder, name)} exists` } });
        const unfinished = unfinishedName(name);
        const openNew: DiskCallback = (named) => {
          if (!named.ok) return done(named);
          created.add(name);
          openFile(name, done);
        };
        spares.take(bytes, unfinished, (isRecycled) => fillAndName(isRecycled, unfinished, name, bytes, openNew));
      });
    },
    open: openFile,
    rename,
    remove(name, done) {
      // An earlier holder may only be paused, and still write to a file of its own. A takeover protects only the segments (R106).
      const hasNoOtherWriter = created.delete(name) || isSegment(name);
      // Do not recycle a file that is still open either, or its reader would see the next segment's data.
      if (!hasNoOtherWriter || uses.has(name)) return fence.unlink(name, thenSyncFolder(done));
      spares.put(name, (isPut) => (isPut ? syncFolder(done) : fence.unlink(name, thenSyncFolder(done))));
    },
    shorten: (name, bytes, done) => fence.truncate(name, bytes, report(done, name)),
    space(done) {
      statfs(fence.path, (error, stats) => {
        if (error) return done(failureAt(error));
        const { freeBytes, totalBytes } = spaceOf(stats);
        done({ ok: true, value: { freeBytes: Math.min(totalBytes, freeBytes + spares.bytes), totalBytes } });
      });
    },
  };
}
