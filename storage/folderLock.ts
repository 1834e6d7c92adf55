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
 * - Anything but ECONNREFUSED counts as alive. A suspended holder (SIGSTOP) keeps the lock.
 * - If a folder does not support sockets, that is true for every process, so they all fall back to a file lock (fileLock.ts).
 */
import { randomBytes } from 'node:crypto';
import { closeSync, constants, linkSync, openSync, readdirSync, rmSync } from 'node:fs';
import { createConnection, createServer, type Server } from 'node:net';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { explainDiskError } from './diskErrors.ts';
import { lockFile } from './fileLock.ts';

const prefix = '.lock-';
/** How long we wait for a holder to identify itself. A silent holder still counts as alive. */
const introductionMs = 500;
/** A socket path is limited to 107 bytes on Linux and 103 on macOS. Longer paths are silently truncated. */
const socketPathBytes = 103;
/** We give up after losing the race to other processes this many times. */
const rounds = 100;

export class FolderLocked extends Error {
  override readonly name = 'FolderLocked';
  /** The holder's `thisProcess`, if it has said so. */
  readonly holder: string | undefined;

  constructor(message: string, holder?: string) {
    super(message);
    this.holder = holder;
  }
}

/** Tells this process from all others, including those with the same pid in other containers. It is the same in every thread. */
export const thisProcess = `${process.pid}@${performance.timeOrigin}`;

export interface FolderLock {
  /** Releases the lock, so that another process can take it. */
  release(): void;
}

type Holder =
  | { readonly kind: 'gone' }
  | { readonly kind: 'alive'; readonly said: string }
  /** The socket belongs to another user, so we cannot check whether its holder is alive. */
  | { readonly kind: 'closed'; readonly error: Error };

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

export async function lockByFile(folder: string): Promise<FolderLock> {
  const full = resolve(folder);
  const lock = lockFile(full, introduction());
  if (lock.kind === 'held') return lock;
  throw inUse(full, lock.holder);
}

/** `said` is the holder's introduction. */
function inUse(folder: string, said: string): FolderLocked {
  const { who, id } = holderOf(said);
  const message = `${folder} is in use by another process (${who}); stop it, or give this node a folder of its own`;
  return new FolderLocked(message, id);
}

export async function lockBySocket(folder: string): Promise<FolderLock> {
  const full = resolve(folder);
  const directory = openSync(full, constants.O_RDONLY | (constants.O_DIRECTORY ?? 0));
  const socketPath = (name: string): string => shortPath(full, directory, name);
  const own = `${prefix}new-${randomBytes(8).toString('hex')}`;
  let server: Server | null = null;
  const release = (): void => {
    server?.close();
    closeSync(directory);
  };
  try {
    server = await listen(socketPath(own));
    for (let round = 0; round < rounds; round++) {
      const highest = generations(full).at(-1) ?? 0;
      if (highest > 0) {
        const holder = await ask(socketPath(prefix + highest));
        if (holder.kind === 'alive') throw inUse(full, holder.said);
        if (holder.kind === 'closed') {
          const error = Object.assign(holder.error, { path: join(full, prefix + highest) });
          throw new FolderLocked(
            `another user's process has locked ${full} and may still be running. ${explainDiskError(error, full)}`,
          );
        }
      }
      const mine = highest + 1;
      if (!take(join(full, own), join(full, prefix + mine))) continue;
      if (generations(full).at(-1) !== mine) {
        rmSync(join(full, prefix + mine), { force: true });
        continue;
      }
      removeOthers(full, mine);
      return { release };
    }
    throw new FolderLocked(`${full} could not be locked because other processes keep opening it`);
  } catch (error) {
    rmSync(join(full, own), { force: true });
    release();
    throw error;
  }
}

/** The path itself if it fits into a socket address. Otherwise, on Linux, a shorter one through the folder's descriptor. */
function shortPath(folder: string, directory: number, name: string): string {
  const path = join(folder, name);
  if (Buffer.byteLength(path) <= socketPathBytes) return path;
  if (process.platform === 'linux') return `/proc/self/fd/${directory}/${name}`;
  throw new Error(`the path of ${folder} is too long for a socket: the limit is ${socketPathBytes} bytes`);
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
    server.listen(path, () => resolved(server));
  });
}

/** Connects to a lock socket to find out whether its holder is alive. */
function ask(path: string): Promise<Holder> {
  return new Promise((resolved) => {
    const socket = createConnection(path);
    let said = '';
    const alive = (): void => {
      socket.destroy();
      resolved({ kind: 'alive', said });
    };
    const timer = setTimeout(alive, introductionMs);
    socket.setEncoding('utf8');
    socket.on('data', (text: string) => {
      said += text;
    });
    socket.on('close', () => {
      clearTimeout(timer);
      alive();
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      // ENOENT means that the holder of a higher generation has removed it. The next round finds that generation.
      if (error.code === 'ECONNREFUSED' || error.code === 'ENOENT') resolved({ kind: 'gone' });
      else if (error.code === 'EACCES') resolved({ kind: 'closed', error });
    });
  });
}

function holderOf(said: string): { readonly who: string; readonly id?: string | undefined } {
  try {
    const { pid, host, since, id } = JSON.parse(said) as Record<string, string>;
    return { who: `pid ${pid} on ${host}, since ${since}`, id };
  } catch {
    return { who: 'it could not be identified' };
  }
}
