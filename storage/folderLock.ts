/**
 * Keeps a second process out of a data directory, because two writers would corrupt the log.
 *
 * Node has no flock, and a pid file proves nothing, since in containers every process is pid 1. Instead, the holder listens on a
 * Unix socket in the folder, `.lock-<generation>`. The kernel closes it however the process dies, so ECONNREFUSED means that the
 * holder is gone. The socket is found by its inode, so this works between containers that share a volume on one host, but not
 * between hosts on a network file system. Abstract sockets would need no cleanup, but each network namespace has its own.
 *
 *   listen on a private name  >   read the generations --the highest answers--> refused
 *                                          ^  `--no answer--> link our socket as the next generation
 *                                          `-----EEXIST, or a higher one appeared--'  `--> held, lower ones removed
 *
 * - A socket is listening before it gets a name that others check, so a live holder never looks dead.
 * - link(2) lets only one process create generation g + 1, and that process saw that g was the highest and dead.
 * - The creator of g + 1 holds the lock only if it then finds no higher generation. A generation is removed only if a higher one
 *   exists, so the highest is never removed. A slow process that recreates a removed generation therefore sees the higher one and
 *   backs off, and there are never two holders.
 * - Anything but a refusal or a missing socket counts as alive. A suspended holder (SIGSTOP) keeps the lock.
 * - A holder that releases the lock leaves a plain marker under its generation's name, because tools such as `fs.cp` refuse sockets.
 * - If a folder does not support sockets, that is true for every process, so they all fall back to a file lock (fileLock.ts).
 */
import { randomBytes } from 'node:crypto';
import { existsSync, linkSync, lstatSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createConnection, createServer, type Server } from 'node:net';
import { hostname } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { explainDiskError } from './diskErrors.ts';
import { lockFile, lockFileIn } from './fileLock.ts';
import { SocketPaths } from './socketPaths.ts';

const prefix = '.lock-';
/** How long we wait for a holder to identify itself. A silent holder still counts as alive. */
const introductionMs = 500;
/** We give up after losing the race to other processes this many times. */
const rounds = 100;

export class FolderLocked extends Error {
  override readonly name = 'FolderLocked';
  /** Whether the lock belongs to another user. */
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

export interface FolderLock {
  /** Releases the lock, so that another process can take it. */
  release(): void;
}

/** The errors of bind(2) and link(2) on a file system that does not support them. EPERM and ENOTSUP are the common ones. */
const unsupported = new Set(['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EINVAL']);

/** Locks an existing folder until `release` or the end of this process. Rejects with `FolderLocked`. */
export async function lockFolder(folder: string): Promise<FolderLock> {
  // On Windows, Node treats a socket path as a named pipe, which does not live in a folder.
  if (process.platform === 'win32') return lockByFile(folder);
  try {
    return await lockBySocket(folder);
  } catch (error) {
    if (unsupported.has((error as NodeJS.ErrnoException).code ?? '')) return lockByFile(folder);
    throw error;
  }
}

/** Resolves with the process that holds the folder's lock, if any does. Rejects with `FolderLocked` if it is another user's. */
export async function askHolder(folder: string): Promise<LockHolder | undefined> {
  const full = resolve(folder);
  const highest = process.platform === 'win32' ? undefined : generations(full).at(-1);
  if (highest !== undefined) {
    const paths = new SocketPaths(full);
    try {
      const said = await ask(paths, prefix + highest);
      if (said !== undefined) return holderOf(said);
    } finally {
      paths.close();
    }
  }
  if (!existsSync(lockFileIn(full))) return undefined;
  // Only an attempt to take a file lock tells whether it is held.
  const lock = lockFile(full, '');
  if (lock.kind === 'refused') return holderOf(lock.holder);
  lock.release();
  return undefined;
}

export async function lockByFile(folder: string): Promise<FolderLock> {
  const full = resolve(folder);
  const lock = lockFile(full, introduction());
  if (lock.kind === 'held') return lock;
  throw inUse(full, lock.holder);
}

/** `said` is the holder's introduction. */
function inUse(folder: string, said: string): FolderLocked {
  const { who } = holderOf(said);
  const message = `${folder} is in use by another process (${who}); stop it, or give this node a folder of its own`;
  return new FolderLocked(message);
}

export async function lockBySocket(folder: string): Promise<FolderLock> {
  const full = resolve(folder);
  const paths = new SocketPaths(full);
  const own = `${prefix}new-${randomBytes(8).toString('hex')}`;
  let server: Server | null = null;
  try {
    server = await listen(paths.of(own));
    for (let round = 0; round < rounds; round++) {
      const highest = generations(full).at(-1) ?? 0;
      const said = highest > 0 ? await ask(paths, prefix + highest) : undefined;
      if (said !== undefined) throw inUse(full, said);
      const mine = highest + 1;
      if (!take(join(full, own), join(full, prefix + mine))) continue;
      if (generations(full).at(-1) !== mine) {
        rmSync(join(full, prefix + mine), { force: true });
        continue;
      }
      removeOthers(full, mine);
      return heldLock(server, join(full, prefix + mine));
    }
    throw new FolderLocked(`${full} could not be locked because other processes keep opening it`);
  } catch (error) {
    rmSync(join(full, own), { force: true });
    server?.close();
    throw error;
  } finally {
    paths.close();
  }
}

function heldLock(server: Server, path: string): FolderLock {
  const { ino } = lstatSync(path, { bigint: true });
  const release = (): void => {
    const marker = join(dirname(path), `${prefix}new-${randomBytes(8).toString('hex')}`);
    try {
      // If the folder has been moved or deleted, the name may belong to the holder of another one.
      if (lstatSync(path, { bigint: true }).ino !== ino) return;
      // Elsewhere, connecting to a file fails with ENOTSOCK, which earlier releases take for a living holder.
      if (process.platform === 'linux') writeFileSync(marker, '');
      else symlinkSync('released', marker);
      renameSync(marker, path);
    } catch {
      // The closed socket means the same.
    } finally {
      server.close();
    }
  };
  return { release };
}

const generations = (folder: string): number[] =>
  readdirSync(folder)
    .filter((name) => /^\.lock-\d+$/.test(name))
    .map((name) => Number(name.slice(prefix.length)))
    .sort((a, b) => a - b);

/** Links our socket as the next generation. Returns false if another process was faster. */
function take(own: string, name: string): boolean {
  try {
    linkSync(own, name);
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // ENOENT means that a new holder has removed the sockets of its competitors, including ours.
    if (code === 'EEXIST' || code === 'ENOENT') return false;
    throw error;
  }
}

/** Removes stale sockets. A process that was about to compete loses its socket too, but it checks again and finds us. */
function removeOthers(folder: string, mine: number): void {
  for (const name of readdirSync(folder)) {
    const generation = /^\.lock-(\d+)$/.exec(name)?.[1];
    if (generation ? Number(generation) < mine : name.startsWith(`${prefix}new-`)) {
      rmSync(join(folder, name), { force: true });
    }
  }
}

const introduction = (): string =>
  JSON.stringify({ pid: process.pid, host: hostname(), since: new Date().toISOString(), id: thisProcess });

function listen(path: string): Promise<Server> {
  const who = introduction();
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.end(who);
  });
  server.unref();
  return new Promise((resolved, rejected) => {
    server.once('error', rejected);
    // Without `exclusive`, the primary process of `node:cluster` would hold the socket.
    server.listen({ path, exclusive: true }, () => resolved(server));
  });
}

/** Connects to a lock socket. Resolves with what its holder has said, or with undefined if that is gone. */
function ask(paths: SocketPaths, name: string): Promise<string | undefined> {
  return new Promise((resolved, rejected) => {
    const socket = createConnection(paths.of(name));
    let said = '';
    const timer = setTimeout(() => socket.destroy(), introductionMs);
    socket.setEncoding('utf8');
    socket.on('data', (text: string) => {
      said += text;
    });
    socket.on('close', () => {
      clearTimeout(timer);
      resolved(said);
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      // ENOENT means that the holder of a higher generation has removed it. The next round finds that generation.
      if (['ECONNREFUSED', 'ENOENT', 'ENOTSOCK'].includes(error.code ?? '')) resolved(undefined);
      if (error.code !== 'EACCES') return;
      const { folder } = paths;
      // Whoever owns a marker has released the lock.
      if (isMarker(join(folder, name))) return resolved(undefined);
      const reason = explainDiskError(Object.assign(error, { path: join(folder, name) }), folder);
      rejected(
        new FolderLocked(`another user's process has locked ${folder} and may still be running. ${reason}`, true),
      );
    });
  });
}

function isMarker(path: string): boolean {
  try {
    return !lstatSync(path).isSocket();
  } catch {
    return false;
  }
}

function holderOf(said: string): LockHolder {
  try {
    const { pid, host, since, id } = JSON.parse(said) as Record<string, string>;
    return { who: `pid ${pid} on ${host}, since ${since}`, id };
  } catch {
    return { who: 'it could not be identified', id: undefined };
  }
}
