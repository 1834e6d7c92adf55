/**
 * Takes a folder from a holder that may still be alive, and may have a write under way (R106). That write cannot be stopped, so each
 * file that it could be aimed at is replaced with a copy. It then lands in a file that is no longer the log's.
 *
 * The holder writes only to the anchor and to the newest segments. Images, summaries and indexes have checksums, and can be rebuilt.
 * A crash at any point leaves every file whole, and the next process begins again.
 */
import { type FileHandle, open, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { unfinishedName } from '../fence.ts';
import { syncNames } from '../fileSystem.ts';
import type { Tenure } from './tenure.ts';

/** The segment in which the log ends, one whose first write was torn, and the blank one that was created meanwhile. */
const writableSegments = 3;
const pieceBytes = 1024 * 1024;

/** The anchor must have been stamped, so that the last holder acknowledges nothing more. */
export async function replaceWritableFiles(tenure: Tenure, anchorName: string): Promise<void> {
  // Deleting the spares makes room for the copies.
  await tenure.sweep(false);
  // The anchor comes first, because an earlier release notices only that.
  await replaceWithCopy(tenure, anchorName);
  const segments = (await readdir(tenure.path)).filter((name) => /^segment-\d+$/.test(name)).sort();
  for (const name of segments.slice(-writableSegments)) await replaceWithCopy(tenure, name);
  syncNames(tenure.path);
}

async function replaceWithCopy(tenure: Tenure, name: string): Promise<void> {
  const copy = unfinishedName(name);
  try {
    await withFile(join(tenure.path, name), 'r', (from) =>
      withFile(join(tenure.path, copy), 'wx', (to) => copyFile(from, to)),
    );
    await tenure.replace(copy, name);
  } finally {
    await rm(join(tenure.path, copy), { force: true });
  }
}

async function withFile(path: string, flags: string, use: (file: FileHandle) => Promise<void>): Promise<void> {
  const file = await open(path, flags);
  await use(file).finally(() => file.close());
}

/** It writes every block, because the log relies on having them. `fs.copyFile` may share them with the original instead. */
async function copyFile(from: FileHandle, to: FileHandle): Promise<void> {
  const { mode, uid, gid } = await from.stat();
  // Not every user may do this, and not every file system has modes and owners.
  await to.chmod(mode).catch(() => {});
  await to.chown(uid, gid).catch(() => {});
  const piece = Buffer.allocUnsafe(pieceBytes);
  for (;;) {
    const { bytesRead } = await from.read(piece, 0, pieceBytes, null);
    if (bytesRead === 0) return to.sync();
    await to.appendFile(piece.subarray(0, bytesRead));
  }
}
