/**
 * What it takes for a write to survive a power cut. This depends on the operating system and on the folder's file system.
 *
 *   Linux      the flag O_DSYNC: one call writes and syncs
 *   macOS      an fdatasync after each write: it flushes the drive's cache (F_FULLFSYNC), which Apple's O_DSYNC does not
 *   Windows    an fdatasync after each write: Node has no such flag there
 *   9p, FUSE   an fdatasync after each write: they leave it to the host whether the flag is honoured
 */
import { closeSync, fsyncSync, openSync, rmSync, statfsSync, statSync } from 'node:fs';

export interface FileSystem {
  /** If true, files are opened with O_DSYNC. Otherwise an fdatasync follows each write. */
  readonly hasSyncFlag: boolean;
  /** The flags for opening a folder in order to sync it. Windows requires write access. */
  readonly folderFlags: 'r' | 'r+';
  /** Why a power cut may lose synced data, or null if it cannot. */
  readonly forgets: string | null;
}

const inMemory = { hasSyncFlag: true, forgets: 'its files are in memory' };
const elsewhere = {
  hasSyncFlag: false,
  forgets: 'another program stores its files (as with a Windows folder under WSL) and may not sync them',
};
/** File systems that may lose synced data, by the `type` of statfs(2) on Linux. */
const forgetful: ReadonlyMap<number, Pick<FileSystem, 'hasSyncFlag' | 'forgets'>> = new Map([
  [0x01021994, inMemory], // tmpfs
  [0x858458f6, inMemory], // ramfs
  [0x01021997, elsewhere], // 9p
  [0x65735546, elsewhere], // FUSE, virtiofs
  [0x786f4256, { hasSyncFlag: false, forgets: 'VirtualBox shared folders do not sync' }],
]);

/** The behaviour of the file system with this statfs `type` on this platform. */
export const fileSystemOf = (platform: NodeJS.Platform, type: number): FileSystem => ({
  hasSyncFlag: platform !== 'darwin' && platform !== 'win32',
  folderFlags: platform === 'win32' ? 'r+' : 'r',
  forgets: null,
  ...(platform === 'linux' && forgetful.get(type)),
});

/** The fields of a statfs result that give the size and free space. */
interface BlockCounts {
  readonly bavail: number;
  readonly blocks: number;
  readonly bsize: number;
  /** Not every runtime reports it. */
  readonly frsize?: number;
}

/** statfs counts blocks in units of `frsize`. `bsize` is usually the same, but on virtiofs it is 256 times as large. */
export const spaceOf = ({ bavail, blocks, bsize, frsize = bsize }: BlockCounts) => ({
  freeBytes: bavail * frsize,
  totalBytes: blocks * frsize,
});

export const fileSystemAt = (folder: string): FileSystem => fileSystemOf(process.platform, statfsSync(folder).type);

/**
 * A file system that cannot sync folders reports EINVAL (POSIX), or EISDIR for a Windows network drive. File names are then only
 * as durable as that file system makes them.
 */
export const cannotSync = ({ code }: NodeJS.ErrnoException): boolean =>
  code === 'EINVAL' || code === 'ENOTSUP' || code === 'EISDIR';

/** Makes the names in a folder durable. Throws on failure. */
export function syncNames(folder: string): void {
  try {
    const fd = openSync(folder, fileSystemOf(process.platform, 0).folderFlags);
    try {
      fsyncSync(fd);
    } finally {
      closeSync(fd);
    }
  } catch (error) {
    if (!cannotSync(error as NodeJS.ErrnoException)) throw error;
  }
}

/** Call this before overwriting a file. If it has a second name, it also belongs to a snapshot that was made of hard links. */
export function unlinkIfShared(path: string): void {
  if ((statSync(path, { throwIfNoEntry: false })?.nlink ?? 0) > 1) rmSync(path, { force: true });
}
