/**
 * What a write needs to outlive a power cut: that depends on the system, and on who keeps the files of the folder.
 *
 *   Linux      the flag O_DSYNC: one call writes and syncs
 *   macOS      an fdatasync after each write: it empties the drive's cache (F_FULLFSYNC), which Apple's O_DSYNC does not
 *   Windows    an fdatasync after each write: node knows no such flag there
 *   9p, FUSE   an fdatasync after each write: they leave the flag to the other side
 */
import { closeSync, fsyncSync, openSync, statfsSync } from 'node:fs';

export interface FileSystem {
  /** Files are opened with O_DSYNC; else an fdatasync follows each write. */
  readonly hasSyncFlag: boolean;
  /** How a folder is opened to be synced: Windows wants the right to write. */
  readonly folderFlags: 'r' | 'r+';
  /** Why a power cut may take what was synced; null = it does not. */
  readonly forgets: string | null;
}

const inMemory = { hasSyncFlag: true, forgets: 'its files are in memory' };
const elsewhere = {
  hasSyncFlag: false,
  forgets: 'another program keeps its files, as for a Windows folder under WSL, and may not sync them',
};
/** By the `type` of statfs(2) on Linux. */
const forgetful: ReadonlyMap<number, Pick<FileSystem, 'hasSyncFlag' | 'forgets'>> = new Map([
  [0x01021994, inMemory], // tmpfs
  [0x858458f6, inMemory], // ramfs
  [0x01021997, elsewhere], // 9p
  [0x65735546, elsewhere], // FUSE, virtiofs
  [0x786f4256, { hasSyncFlag: false, forgets: 'shared folders of VirtualBox do not sync' }],
]);

/** Pure. */
export const fileSystemOf = (platform: NodeJS.Platform, type: number): FileSystem => ({
  hasSyncFlag: platform !== 'darwin' && platform !== 'win32',
  folderFlags: platform === 'win32' ? 'r+' : 'r',
  forgets: null,
  ...(platform === 'linux' && forgetful.get(type)),
});

/** Of an existing folder. */
interface BlockCounts {
  readonly bavail: number;
  readonly blocks: number;
  readonly bsize: number;
  /** Node 20 and 22 do not report it. */
  readonly frsize?: number;
}

/** statfs counts blocks in units of `frsize`. `bsize` is usually the same, but on virtiofs it is 256 times as large. */
export const spaceOf = ({ bavail, blocks, bsize, frsize = bsize }: BlockCounts) => ({
  freeBytes: bavail * frsize,
  totalBytes: blocks * frsize,
});

export const fileSystemAt = (folder: string): FileSystem => fileSystemOf(process.platform, statfsSync(folder).type);

/**
 * A file system that cannot sync folders says EINVAL (POSIX), or EISDIR for a network drive of Windows. Its names are as
 * safe as it makes them.
 */
export const cannotSync = ({ code }: NodeJS.ErrnoException): boolean =>
  code === 'EINVAL' || code === 'ENOTSUP' || code === 'EISDIR';

/** Makes the names in a folder durable; throws when that fails. */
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
