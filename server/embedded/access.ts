/**
 * The file `access` in the folder of an embedded node. It says where the node listens and which token it wants, so the right to
 * read this file is the right to use the log. Unless the program gives a token, the node picks a new one at each start. The file stays when the node stops, and a
 * copy of the folder has it too. So it counts only together with the folder's lock (owner.ts).
 */
import { closeSync, constants, fchmodSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { asRecord } from '../../protocol/unknown.ts';
import { unlinkIfShared } from '../../storage/fileSystem.ts';
import { giveToFolderOwner } from '../../storage/folderOwner.ts';
import { privateFile } from '../../storage/modes.ts';

/** Whom the node lets in: the threads of its process, or all processes that say `shared`. These wait for the end of a command. */
export type Sharing = 'threads' | 'processes' | 'command';

/** A node that is still reading its log has said only this much. */
export interface Starting {
  /** The `thisProcess` of the node's host. */
  readonly host: string;
  /** The host's release. The file of an earlier one may lack this (outdatedOwner.ts). */
  readonly release?: string;
  readonly sharing: Sharing;
  /** The option of `openLog`. A command that opens the folder later follows it. */
  readonly compaction: boolean;
  /** The id of the embedded instance that runs the node (presence.ts). */
  readonly opening: string;
  /** The `folderIdOf` the folder. */
  readonly folder: string;
}

export interface Access extends Starting {
  readonly url: string;
  /** It is missing only if the host has release 0.13.0 or older, and the option `port`. */
  readonly token?: string | undefined;
  /** Whether the option `port` has chosen the port. */
  readonly hasPort?: boolean;
  /** It distinguishes the node from whatever else may listen at `url` by now. */
  readonly logId: string | null;
}
export const isReady = (access: Starting | undefined): access is Access => access !== undefined && 'url' in access;

export const pidOf = ({ host }: Starting): string => `pid ${Number.parseInt(host, 10)}`;
export const hasChosenPort = ({ hasPort, token }: Access): boolean => hasPort ?? token === undefined;
export const servesPort = (access: Access, port: number): boolean =>
  hasChosenPort(access) && access.url === `http://127.0.0.1:${port}`;

/** It holds JSON, but with that extension, watchers such as nodemon would restart the program each time that it is written. */
export const accessFileIn = (dir: string): string => join(dir, 'access');

/** The file is overwritten in place and always has this size, so that a node can start on a full disk. */
const fileBytes = 512;

export function writeAccess(dir: string, access: Access | Starting): void {
  unlinkIfShared(accessFileIn(dir));
  const fd = openSync(accessFileIn(dir), constants.O_WRONLY | constants.O_CREAT, privateFile);
  try {
    restrict(fd);
    giveToFolderOwner(accessFileIn(dir));
    writeSync(fd, `${JSON.stringify(access).padEnd(fileBytes - 1)}\n`, 0);
  } finally {
    closeSync(fd);
  }
}

/** A copy of the folder may have given the file wider permissions. Some shared folders have none to change. */
function restrict(fd: number): void {
  try {
    fchmodSync(fd, privateFile);
  } catch (error) {
    if (!['EPERM', 'ENOTSUP'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}

/** Returns undefined if the file is missing or half written. Throws if it may not be read. */
export function readAccess(dir: string): Access | Starting | undefined {
  try {
    // Only the folder's holder writes this file.
    return asRecord(JSON.parse(readFileSync(accessFileIn(dir), 'utf8'))) as object as Access | Starting;
  } catch (error) {
    if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
