/**
 * Chooses the lock that keeps a second process out of a data folder. The kernel releases it however its process dies.
 *
 *   Linux                  a socket (socketLock.ts)
 *   macOS and the BSDs     a file lock, and the socket too, because earlier releases know only that
 *   Windows                a file lock (fileLock.ts)
 *
 * The BSDs refuse a connection also when a socket's queue is full, so there the socket of a paused holder soon looks dead. If a folder
 * does not support sockets, that is true for every process, so they all fall back to the file lock.
 */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { asRecord, errorCode } from '../../protocol/unknown.ts';
import { lockFile, lockFileName, locksOnOpen } from './fileLock.ts';
import { type FolderLock, type FreeLock, holderOf, introduction, inUse, type LockHolder } from './lock.ts';
import { viewOf } from './lockView.ts';
import { askSocket, lockBySocket } from './socketLock.ts';

/** It is called when the lock is free, and before that changes anything for its last holder. It can reject to leave the lock alone. */
type MayTake = (free: FreeLock) => Promise<void>;

/** Linux ignores this file, because it would need flock(1) to test it. */
const companionName = '.lock-bsd';

/** The errors of bind(2), link(2) and a locking open(2) on a file system that does not support them. */
const unsupportedCodes = new Set(['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EINVAL']);
const isUnsupported = (error: unknown): boolean => unsupportedCodes.has(errorCode(error));

/** Locks an existing folder until `release` or the end of this process. Rejects with `FolderLocked`. */
export async function lockFolder(folder: string, mayTake?: MayTake): Promise<FolderLock> {
  const full = resolve(folder);
  // On Windows, Node treats a socket path as a named pipe, which does not live in a folder.
  if (process.platform === 'win32') return lockByFile(full, mayTake);
  // A process on Windows may have had the folder since the last socket was released, because it leaves that marker alone.
  const mayTakeSocket: MayTake = async (free) =>
    mayTake?.({ ...free, wasReleased: free.wasReleased && !existsSync(join(full, lockFileName)) });
  try {
    return await (locksOnOpen() ? lockByBoth : lockBySocket)(full, mayTakeSocket);
  } catch (error) {
    const { syscall } = asRecord(error);
    if (isUnsupported(error) && (syscall === 'listen' || syscall === 'link')) return lockByFile(full, mayTake);
    throw error;
  }
}

/** Resolves with the process that holds the folder's lock, if any does. Rejects with `FolderLocked` if it is another user's. */
export async function askHolder(folder: string): Promise<LockHolder | undefined> {
  const full = resolve(folder);
  const said = process.platform === 'win32' ? undefined : await askSocket(full);
  if (said !== undefined) return holderOf(said);
  for (const name of locksOnOpen() ? [companionName, lockFileName] : [lockFileName]) {
    if (!existsSync(join(full, name))) continue;
    // Only an attempt to take a file lock tells whether it is held.
    const lock = tryLockFile(full, '', name);
    if (lock?.kind === 'refused') return holderOf(lock.holder);
    lock?.release();
  }
  return undefined;
}

export async function lockByFile(folder: string, mayTake?: MayTake): Promise<FolderLock> {
  const lock = lockFile(folder, introduction());
  if (lock.kind === 'refused') throw inUse(folder, holderOf(lock.holder));
  const view = viewOf(join(folder, lockFileName));
  try {
    await mayTake?.({ view, wasReleased: false });
  } catch (error) {
    lock.release();
    throw error;
  }
  return { view, state: () => 'held', renew: async () => {}, release: () => lock.release() };
}

async function lockByBoth(folder: string, mayTake?: MayTake): Promise<FolderLock> {
  const file = tryLockFile(folder, introduction(), companionName);
  if (file?.kind === 'refused') throw inUse(folder, holderOf(file.holder));
  const fileView = file && viewOf(join(folder, companionName));
  const bothViews = (socketView: string | undefined): string | undefined =>
    fileView && socketView && `${fileView} ${socketView}`;
  try {
    const socket = await lockBySocket(folder, async (free) => mayTake?.({ ...free, view: bothViews(free.view) }));
    return {
      get view() {
        return bothViews(socket.view);
      },
      state: (path) => socket.state(path),
      renew: () => socket.renew(),
      release: (isClean) => {
        socket.release(isClean);
        file?.release();
      },
    };
  } catch (error) {
    file?.release();
    throw error;
  }
}

/** Returns undefined if the file system has no such locks. */
function tryLockFile(...args: Parameters<typeof lockFile>): ReturnType<typeof lockFile> | undefined {
  try {
    return lockFile(...args);
  } catch (error) {
    if (isUnsupported(error)) return undefined;
    throw error;
  }
}
