/** Classifies file system errors and tells the operator what to do about them. */
import { spawnSync } from 'node:child_process';
import { type Stats, statSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, resolve } from 'node:path';
import type { DiskError } from '../actors/ports.ts';

/**
 * A full disk is never fatal, even when it is reported by fsync on a file system with delayed allocation (ext4, btrfs). The store
 * rewrites the same bytes before it syncs again, so it never relies on a page that a failed fsync dropped.
 */
const kinds: Readonly<Record<string, DiskError['kind']>> = {
  ENOSPC: 'full',
  EDQUOT: 'full',
  ENOENT: 'missing',
  EEXIST: 'exists',
};
export const kindOf = (error: NodeJS.ErrnoException): DiskError['kind'] => kinds[error.code ?? ''] ?? 'failed';

const tooMany = 'too many files are open: raise the limit of this process (ulimit -n)';
/**
 * Advice by error code. We deliberately do not suggest a copy that fills unreadable sectors with zeros. Zeros at the end of the
 * log look like a torn write, so acknowledged messages would be lost silently.
 */
const advice: Readonly<Record<string, string>> = {
  EIO:
    'the device is failing; see the kernel log (dmesg) for details. If a plain copy of the folder to another disk succeeds, ' +
    'set DATA_DIR to the copy, or the dir of openLog. Otherwise only other nodes or a backup still have the data',
  EROFS:
    'the file system is read-only, often because its device failed; see the kernel log (dmesg) for details. ' +
    'Otherwise choose another folder',
  EMFILE: tooMany,
  ENFILE: tooMany,
  ENOTDIR: 'part of this path is a file: choose another folder',
  EEXIST: 'a file with this name already exists: choose another folder',
};

/** The error's message plus advice, if we have any. `whole` is the folder or file that a suggested chown or chmod applies to. */
export function explainDiskError(error: NodeJS.ErrnoException, whole?: string): string {
  const { code = '', path } = error;
  const next = code === 'EACCES' || code === 'EPERM' ? denialOf(path ?? whole, whole ?? path) : advice[code];
  return next === undefined ? error.message : `${error.message}: ${next}`;
}

const inGeneral = 'permission denied: give the user of this process access to the folder and everything in it';

/** Explains a permission error: who owns the path, and which command fixes it. */
function denialOf(path: string | undefined, whole: string | undefined): string {
  const me = process.getuid?.();
  if (me === undefined || path === undefined || whole === undefined) return inGeneral;
  const found = nearest(resolve(path));
  const folder = resolve(whole);
  const user = nameOf(me);
  if (found.stats.uid === me) return `${found.path} is not accessible to its owner: chmod -R u+rwX ${word(folder)}`;
  const whose = `${found.path} belongs to ${nameOf(found.stats.uid)}, and this process runs as ${user}`;
  const given = `sudo chown -R ${user} ${word(folder)}`;
  // If the folder does not exist, never suggest changing the owner of its parent.
  return nearest(folder).path === folder
    ? `${whose}. To give it to ${user}: ${given}`
    : `${whose}. Choose another folder, or create this one: sudo mkdir -p ${word(folder)} && ${given}`;
}

/** The path itself, or its nearest ancestor that exists and can be inspected. */
function nearest(path: string): { readonly path: string; readonly stats: Stats } {
  try {
    return { path, stats: statSync(path) };
  } catch (error) {
    if (path === dirname(path)) throw error;
    return nearest(dirname(path));
  }
}

function nameOf(uid: number): string {
  if (uid === process.getuid?.()) {
    try {
      return userInfo().username;
    } catch {
      return `${uid}`; // In a container, the user may have no name.
    }
  }
  return spawnSync('id', ['-nu', `${uid}`], { encoding: 'utf8' }).stdout?.trim() || `${uid}`;
}

const word = (path: string): string => (/^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`);
