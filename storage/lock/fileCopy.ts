/** Copies a file of the log, durably and with its mode and owner. */
import { type FileHandle, open } from 'node:fs/promises';
import { privateFile } from '../modes.ts';

const pieceBytes = 1024 * 1024;

/** It writes every block, because the log relies on having them. `fs.copyFile` may share them with the original instead. */
export const copyFile = (from: string, to: string): Promise<void> =>
  withFile(from, 'r', (original) => withFile(to, 'wx', (copy) => fill(original, copy)));

async function withFile(path: string, flags: string, use: (file: FileHandle) => Promise<void>): Promise<void> {
  const file = await open(path, flags, privateFile);
  await use(file).finally(() => file.close());
}

async function fill(from: FileHandle, to: FileHandle): Promise<void> {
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
