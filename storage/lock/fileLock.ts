/**
 * Locks a folder by holding a file in it exclusively. The kernel releases the lock however the process dies. This is the fallback
 * for folders that cannot hold a socket (folderLock.ts): Windows folders, also under WSL, and shared folders. On macOS and the BSDs it
 * also goes with the socket.
 *
 *   Windows      `.lock` is opened without sharing, which also works between a Windows process and a WSL process
 *   macOS, BSD   O_EXLOCK
 *   Linux        flock(1) locks an inherited descriptor. The lock belongs to the open file, so it outlives the flock process
 *
 * The holder identifies itself in a separate file, `.lock-holder`, because others cannot read a file that is not shared.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { giveToFolderOwner } from '../folderOwner.ts';

/** The exclusive-open flag of each platform, from the system headers. Node passes these through but has no names for them. */
const exclusiveFlags: Partial<Record<NodeJS.Platform, number>> = {
  win32: 0x10000000,
  darwin: 0x20,
  freebsd: 0x20,
  openbsd: 0x20,
};
const heldCodes = new Set(['EBUSY', 'EAGAIN', 'ETXTBSY']);

export type FileLock =
  | { readonly kind: 'held'; release(): void }
  /** `holder` is the other process's description of itself. */
  | { readonly kind: 'refused'; readonly holder: string };

export const lockFileName = '.lock';

/** Whether this platform locks a file as it opens it, and so needs no other program. */
export const locksOnOpen = (): boolean => exclusiveFlags[process.platform] !== undefined;

export function lockFile(folder: string, introduction: string, name = lockFileName): FileLock {
  const holderFile = join(folder, '.lock-holder');
  const fd = openExclusive(join(folder, name));
  if (fd === null) return { kind: 'refused', holder: textOf(holderFile) };
  try {
    writeFileSync(holderFile, introduction);
  } catch {
    // On a full disk, the holder goes without a name.
  }
  for (const path of [join(folder, name), holderFile]) giveToFolderOwner(path);
  return { kind: 'held', release: () => closeSync(fd) };
}

/** Returns null if another process holds the lock. */
function openExclusive(path: string): number | null {
  const flag = exclusiveFlags[process.platform];
  let fd: number;
  try {
    fd = openSync(path, constants.O_RDWR | constants.O_CREAT | (constants.O_NONBLOCK ?? 0) | (flag ?? 0));
  } catch (error) {
    if (heldCodes.has((error as NodeJS.ErrnoException).code ?? '')) return null;
    throw error;
  }
  if (flag !== undefined) return fd;
  const { status, stderr, error } = spawnSync('flock', ['-n', '-x', '3'], { stdio: ['ignore', 'ignore', 'pipe', fd] });
  if (status === 0) return fd;
  closeSync(fd);
  if (status === 1) return null;
  throw new Error(`${path} cannot be locked: ${error ? 'flock is missing (install util-linux)' : `${stderr}`.trim()}`);
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
