/** What the two kinds of lock have in common: their interface, their refusal, and how a holder introduces itself. */
import { hostname } from 'node:os';

export interface FolderLock {
  /** This process's view of the lock (lockView.ts). */
  readonly view: string | undefined;
  /** Whether the lock's files have been deleted, or are another process's by now. `folder` is where the folder is reached now. */
  state(folder: string): 'held' | 'removed' | 'taken';
  /** Takes a lock that was `removed` again, unless another process is faster. */
  renew(): Promise<void>;
  /** Lets another process take the lock. Unless `isClean` is false, that one learns that the last holder has ended in order. */
  release(isClean?: boolean): void;
}

/** What a process finds if nobody seems to hold the lock. */
export interface FreeLock {
  /** This process's view of the last holder's lock, if that is still there. */
  readonly view: string | undefined;
  readonly wasReleased: boolean;
}

export class FolderLocked extends Error {
  override readonly name = 'FolderLocked';
  /** Whether the holder is another user's, or has another view of the folder. This process can then never share the folder with it. */
  readonly isForeign: boolean;

  constructor(message: string, isForeign = false) {
    super(message);
    this.isForeign = isForeign;
  }
}

export interface LockHolder {
  /** Describes the holder to a user. */
  readonly who: string;
  /** The holder's `thisProcess`, if it has said so. */
  readonly id: string | undefined;
}

/** Tells this process from all others, including those with the same pid in other containers. It is the same in every thread. */
export const thisProcess = `${process.pid}@${performance.timeOrigin}`;

export const introduction = (): string =>
  JSON.stringify({ pid: process.pid, host: hostname(), since: new Date().toISOString(), id: thisProcess });

/** `said` is the holder's introduction. */
export function holderOf(said: string): LockHolder {
  try {
    const { pid, host, since, id } = JSON.parse(said) as Record<string, string>;
    return { who: `pid ${pid} on ${host}, since ${since}`, id };
  } catch {
    return { who: 'it could not be identified', id: undefined };
  }
}

export const inUse = (folder: string, { who }: LockHolder): FolderLocked =>
  new FolderLocked(`${folder} is in use by another process (${who}); stop it, or give this node a folder of its own`);
