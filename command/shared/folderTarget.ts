/**
 * `--dir`: runs a command on the log of `openLog`. If a program has the log open, the command uses that program's node. Otherwise
 * it opens the log itself, until it is done.
 */

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LogError } from '../../client/node.ts';
import { identityName } from '../../protocol/formats/fileNames.ts';
import { type Access, isReady, readAccess } from '../../server/embedded/access.ts';
import { silentOwner } from '../../server/embedded/obstacles.ts';
import { type Owner, ownerOf } from '../../server/embedded/owner.ts';
import { folderAt, SharedNode } from '../../server/embedded/sharedNode.ts';
import { writeVisibly } from '../../server/logging/visible.ts';
import { explainDiskError } from '../../storage/diskErrors.ts';
import { FolderLocked } from '../../storage/lock/lock.ts';
import type { Io } from './command.ts';
import { ExitError } from './exitError.ts';
import { followingFetch } from './followingFetch.ts';
import { askNode } from './nodes.ts';
import type { Folder, Target } from './target.ts';

const retryMs = 200;

interface Wanted extends Folder {
  readonly mayCreate: boolean;
}
interface Reached {
  readonly access: Access;
  leave?(): Promise<void>;
}

/** Resolves with the exit code. */
export async function runInFolder(wanted: Wanted, io: Io, run: (target: Target) => Promise<number>): Promise<number> {
  let reached: Reached;
  try {
    reached = await reach(wanted);
  } catch (error) {
    if (!(error instanceof ExitError)) throw error;
    writeVisibly(io.stderr, `${error.message}\n`);
    return error.code;
  }
  const { url, token } = reached.access;
  const target: Target = {
    urls: [url],
    timeoutMs: wanted.timeoutMs,
    // The command never takes the folder over, because a program that is restarting would find it in use.
    fetch: followingFetch(reached.access, () => liveAccessTo(wanted.dir).catch(() => undefined)),
    ...(token !== undefined && { auth: () => token, hasAllRights: true }),
  };
  return run(target).finally(reached.leave);
}

/** A program that holds the folder but does not answer may be starting or stopping, so this keeps trying until the timeout. */
async function reach(wanted: Wanted): Promise<Reached> {
  const { dir, timeoutMs } = wanted;
  for (const giveUpAt = performance.now() + timeoutMs; ; await sleep(retryMs)) {
    const access = await liveAccessTo(dir);
    if (access) return { access };
    checkMayOpen(wanted);
    try {
      const member = {};
      const compaction = readAccess(dir)?.compaction ?? true;
      const place = { dir: folderAt(dir), port: undefined, sharing: 'command', compaction } as const;
      const node = await SharedNode.join(place, member);
      return { access: node.access, leave: () => node.leave(member) };
    } catch (error) {
      if (!(error instanceof LogError)) throw error;
      if (error.code !== 'FOLDER_IN_USE') throw new ExitError('failed', error.message);
      if (performance.now() > giveUpAt) throw await refusalFor(dir, error);
    }
  }
}

async function refusalFor(dir: string, error: LogError): Promise<ExitError> {
  const owner = await ownerOf(dir);
  // If the lock looks free, the holder uses another mount, and the error says so.
  if (!owner) return new ExitError('failed', error.message);
  if (owner.obstacle)
    return new ExitError('failed', `Another process holds ${dir}: ${owner.obstacle.message}. ${owner.obstacle.hint}`);
  if (owner.id !== undefined) return new ExitError('noLeader', silentHolder(dir));
  const { message, hint } = silentOwner(dir, owner.who);
  return new ExitError('noLeader', `Another process holds ${dir}: ${message}. ${hint}`);
}

const silentHolder = (dir: string): string =>
  `Another process holds ${dir}, but no node answers for it. If that process is still reading its log, try again or raise --timeout.\n` +
  'If it is a node that `start` or `node` has started, give its address with --urls instead.';

async function liveAccessTo(dir: string): Promise<Access | undefined> {
  let owner: Owner | undefined;
  try {
    // The file is read first, because its error says best why another user gets no access.
    owner = readAccess(dir) && (await ownerOf(dir));
  } catch (cause) {
    if (cause instanceof FolderLocked) throw new ExitError('failed', cause.message);
    const error = cause as NodeJS.ErrnoException;
    const reason = error.code === 'EACCES' ? 'Run the command as the user who owns it.' : explainDiskError(error, dir);
    throw new ExitError('failed', `Cannot read the folder ${dir}. ${reason}`);
  }
  if (!owner || owner.obstacle) return undefined;
  const { access } = owner;
  return isReady(access) && (await askNode(access.url)).log_id === access.logId ? access : undefined;
}

function checkMayOpen({ dir, mayCreate }: Wanted): void {
  if (!mayCreate && !existsSync(join(dir, identityName)))
    throw new ExitError(
      'failed',
      `There is no log in ${dir}. Give --dir the folder that the program passes to openLog().`,
    );
  const user = process.getuid?.();
  // Root gives its files to the folder's owner.
  if (user !== undefined && user !== 0 && existsSync(dir) && statSync(dir).uid !== user)
    throw new ExitError(
      'failed',
      `No program has ${dir} open, and the folder belongs to another user, who could not use the files that this command would create.\n` +
        'Run the command as that user, or start the program first.',
    );
}
