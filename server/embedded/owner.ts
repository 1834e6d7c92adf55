/** Finds out which process has a folder, and decides what a thread that wants to open it must do. */
import { statSync } from 'node:fs';
import { askHolder } from '../../storage/lock/folderLock.ts';
import { type LockHolder, thisProcess } from '../../storage/lock/lock.ts';
import { type Access, isReady, pidOf, readAccess, type Sharing, type Starting, servesPort } from './access.ts';
import type { Place } from './nodeConfig.ts';
import { inUse, type Obstacle, silentOwner } from './obstacles.ts';
import { checkOwnersRelease } from './outdatedOwner.ts';

/** It is the same by every path and in every container, and differs in a copy. */
export function folderIdOf(dir: string): string {
  const { dev, ino } = statSync(dir, { bigint: true });
  return `${dev}:${ino}`;
}

export const folderGone = 'its folder has been deleted or moved while it was open';

export interface Owner extends LockHolder {
  /** What the owner has written into the folder. It is missing until then, and if the owner is no embedded node. */
  readonly access: Access | Starting | undefined;
  /** Why this release must not use the owner's node. */
  readonly obstacle?: Obstacle | undefined;
}

/** Resolves with undefined if the folder is free. */
export async function ownerOf(dir: string): Promise<Owner | undefined> {
  const holder = await askHolder(dir);
  if (!holder) return undefined;
  const written = readAccess(dir);
  const isOfFolder = written?.folder === folderIdOf(dir);
  // A stopped process cannot introduce itself, but it is probably the one that has written the file last.
  if (holder.id === undefined)
    return { who: isOfFolder ? pidOf(written) : holder.who, id: undefined, access: undefined };
  if (written?.host !== holder.id) return { ...holder, access: undefined };
  const obstacle = await checkOwnersRelease(dir, holder.who, written);
  return { ...holder, access: isOfFolder ? written : undefined, obstacle };
}

/** An embedded node writes its access file just after it has taken the lock. */
const announcingMs = 5_000;
/** A process that only asks who has a file lock holds it for a moment, and gives no name. */
const probingMs = 200;
/** An owner without the port that a program needs is probably a script, and soon ends. */
const scriptMs = 30_000;

/** Returns the access to the owner's node, if a thread with these options may use it now. Pure. */
export function admissionBy({ who, id, access, obstacle }: Owner, { dir, sharing, port }: Place): Access | Obstacle {
  const isOwn = id === thisProcess;
  const taken = `${dir} is in use by another process (${who})`;
  if (!isOwn && sharing !== 'processes')
    return inUse(taken, { hint: sharingHint(access?.sharing), patienceMs: id === undefined ? probingMs : 0 });
  if (id === undefined) return silentOwner(dir, who);
  if (!isOwn && access?.sharing === 'command')
    return inUse(`a command (${who}) has opened ${dir}, so this program waits until it has ended`, {
      patienceMs: Infinity,
    });
  if (obstacle) return obstacle;
  if (!access) {
    const node = isOwn
      ? 'this process has started with serve()'
      : `another process (${who}) has started without openLog()`;
    return inUse(`${dir} is in use by a node that ${node}`, {
      hint: 'Use connect() for that node.',
      patienceMs: announcingMs,
    });
  }
  if (!isOwn && access.sharing !== 'processes')
    return inUse(`${taken}, which does not share it`, {
      hint: 'Give openLog() the option `shared: true` in that process too, and restart it.',
    });
  if (!isOwn && port !== undefined && isReady(access) && !servesPort(access, port))
    return inUse(`another process (${who}) has opened the log in ${dir}, but not with port ${port}`, {
      hint: 'Give the same port in every process that stays, and stop that one.',
      patienceMs: scriptMs,
    });
  if (isReady(access)) return access;
  return inUse(`another process (${who}) is reading the log in ${dir}`, { patienceMs: Infinity, isRoutine: true });
}

function sharingHint(owners: Sharing | undefined): string {
  if (owners === 'processes')
    return 'That process shares the folder, so give openLog() the option `shared: true` here too.';
  if (owners === 'command')
    return 'That process is a command. With the option `shared: true`, openLog() waits for its end.';
  return 'To let several processes use the folder, give openLog() the option `shared: true` in each of them.';
}
