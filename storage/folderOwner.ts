/** A script that runs as root must not leave files in a service's folder that the service cannot use. */
import { accessSync, constants, lchownSync, lstatSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * If this process is root, gives a file that it has just created to the owner of the file's folder. It follows no links. It never
 * throws, because a container's root may lack the right to do this, and must still run. Returns the error if it was refused.
 */
export function giveToFolderOwner(path: string): Error | undefined {
  if (process.geteuid?.() !== 0) return undefined;
  try {
    const { uid, gid } = statSync(dirname(path));
    const file = lstatSync(path);
    if (uid === 0 || file.uid !== 0 || file.nlink > 1 || file.isSymbolicLink()) return undefined;
    lchownSync(path, uid, gid);
    try {
      accessSync(path, constants.R_OK | constants.W_OK);
    } catch (error) {
      // This root may change owners, but may not use the files of other users.
      lchownSync(path, file.uid, file.gid);
      throw error;
    }
    return undefined;
  } catch (error) {
    return error as Error;
  }
}
