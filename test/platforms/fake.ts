/**
 * Makes a process on Linux, and its threads, behave as on macOS or Windows. Load it with `--import URL?darwin` or `--import URL?win32`.
 *
 *                      macOS                                   Windows
 *   exclusive open     O_EXLOCK, or EAGAIN                     UV_FS_O_EXLOCK, or EBUSY
 *   socket paths       cut after 103 bytes, never abstract     only named pipes, which end with their process
 *   a full queue       ECONNREFUSED after 128 connections      as on Linux
 *   replacing a file   as on Linux                             EPERM while any process has it open
 *   `..` in a path     as on Linux                             removed from the text
 *   syncing a folder   as on Linux                             EPERM unless it was opened for writing
 *   process.kill       as on Linux                             ends the process at once, and knows only four signals
 *
 * The queue follows `unp_connect` in XNU's bsd/kern/uipc_usrreq.c, which refuses a connection whenever `sonewconn` fails. libuv renames with
 * MoveFileExW, whose refusal reaches Node as EPERM (https://github.com/libuv/libuv/pull/1981).
 *
 * Neither has /proc or flock(1), and O_DSYNC makes no write durable there, so it is refused. Paths and permissions stay those of Linux.
 */
import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import { normalize } from 'node:path';
import { promisify } from 'node:util';
import threads from 'node:worker_threads';
// Some of Node's own modules read the platform when they are loaded.
import 'node:http';
import 'node:os';
import 'node:tty';
import { asRecord } from '../../protocol/unknown.ts';

const platform = new URL(import.meta.url).search.slice(1);
const isWindows = platform === 'win32';
const exclusiveFlag = isWindows ? 0x10000000 : 0x20;
const { O_DSYNC, O_RDWR } = fs.constants;
const { closeSync, fstatSync, readdirSync, statSync } = fs;
const { spawnSync } = childProcess;

const failure = (code: string, what: unknown, syscall?: string): Error =>
  Object.assign(new Error(`${code}: ${what}`), { code, syscall });

// biome-ignore lint/suspicious/noExplicitAny: these functions have many overloads
type Call = (...args: any[]) => any;
function replace(owner: object, name: string, fake: (real: Call, ...args: Parameters<Call>) => unknown): void {
  const real: Call = Reflect.get(owner, name);
  Reflect.set(owner, name, function (this: unknown, ...args: unknown[]) {
    return fake(real.bind(this), ...args);
  });
}

// ----------------------------------------------------------------------------------------------------------- Files

/** The descriptors of the folders that were last opened for writing. */
const writableFolders = new Set<number>();

/** Returns the flags with which Linux opens the file, and the function that must get the descriptor. */
function opening(path: unknown, flags: unknown): [unknown, (fd: number) => number] {
  if (`${path}`.startsWith('/proc/')) throw failure('ENOENT', path);
  const bits = typeof flags === 'number' ? flags : flags === 'r+' ? O_RDWR : 0;
  if (bits & O_DSYNC) throw failure('EINVAL', `O_DSYNC for ${path}`);
  const isWritableFolder = isWindows && bits & O_RDWR && statSync(`${path}`, { throwIfNoEntry: false })?.isDirectory();
  const opened = (fd: number): number => {
    writableFolders[isWritableFolder ? 'add' : 'delete'](fd);
    const stdio = ['ignore', 'ignore', 'ignore', fd] as const;
    // Like the real lock, this one belongs to the open file.
    if (!(bits & exclusiveFlag) || spawnSync('flock', ['-n', '-x', '3'], { stdio: [...stdio] }).status === 0) return fd;
    closeSync(fd);
    throw failure(isWindows ? 'EBUSY' : 'EAGAIN', path);
  };
  return [isWritableFolder ? 'r' : bits & exclusiveFlag ? bits & ~exclusiveFlag : flags, opened];
}

function checkSync(fd: number): void {
  if (isWindows && fstatSync(fd).isDirectory() && !writableFolders.has(fd)) throw failure('EPERM', 'fsync');
}

/** Calls the last of `args` with the outcome of `work`. */
function callBack(args: unknown[], work: (args: unknown[]) => Promise<unknown>): void {
  const done = args.at(-1) as Call;
  work(args.slice(0, -1)).then((value) => done(null, value), done);
}

replace(fs, 'openSync', (real, path, flags, mode) => {
  const [linuxFlags, opened] = opening(path, flags);
  return opened(real(path, linuxFlags, mode));
});
replace(fs, 'open', (real, ...args) =>
  callBack(args, async ([path, flags, mode]) => {
    const [linuxFlags, opened] = opening(path, flags);
    return opened(await promisify(real as Call)(path, linuxFlags, mode));
  }),
);
replace(fs.promises, 'open', async (real, path, flags, mode) => {
  const [linuxFlags, opened] = opening(path, flags);
  const file = await real(path, linuxFlags, mode);
  opened(file.fd);
  replace(file, 'sync', async (sync) => sync(checkSync(file.fd)));
  return file;
});
replace(fs, 'fsyncSync', (real, fd) => real(fd, checkSync(fd)));
replace(fs, 'fsync', (real, fd, done) =>
  callBack([done], async () => {
    checkSync(fd);
    return promisify(real as Call)(fd);
  }),
);

function isOpenAnywhere(path: string): boolean {
  const orNothing = <T>(look: () => T): T | undefined => {
    try {
      return look();
    } catch {
      return undefined; // The process or the descriptor has just gone.
    }
  };
  const file = orNothing(() => statSync(path));
  // The time tells the file from one of another file system, and is the same through an overlay mount.
  const isFile = (other?: fs.Stats): boolean => other?.ino === file?.ino && other?.birthtimeMs === file?.birthtimeMs;
  const hasIt = (pid: string): boolean | undefined =>
    orNothing(() => readdirSync(`/proc/${pid}/fd`))?.some((fd) =>
      isFile(orNothing(() => statSync(`/proc/${pid}/fd/${fd}`))),
    );
  return file !== undefined && readdirSync('/proc').some((pid) => /^\d+$/.test(pid) && hasIt(pid));
}
function renameOnWindows(real: Call, from: string, to: string): unknown {
  if (isOpenAnywhere(normalize(to))) throw failure('EPERM', `rename to ${to}`, 'rename');
  return real(normalize(from), normalize(to));
}
if (isWindows) {
  replace(fs, 'renameSync', renameOnWindows);
  replace(fs.promises, 'rename', async (real, from, to) => renameOnWindows(real, from, to));
}

for (const name of ['readFileSync', 'readdirSync', 'readlinkSync', 'statSync'])
  replace(fs, name, (real, path, ...rest) => real(`${path}`.startsWith('/proc/') ? '/no-proc' : path, ...rest));
replace(childProcess, 'spawnSync', (real, command, ...rest) =>
  real(command === 'flock' ? 'no-flock' : command, ...rest),
);

// --------------------------------------------------------------------------------------------------------- Sockets

/** Returns the address on Linux. A path that the faked system refuses becomes one that Linux refuses. */
function socketAt(path: string): string {
  const nowhere = '/no-such-folder/socket';
  if (isWindows) return /^\\\\[.?]\\pipe\\/.test(path) ? `\0${path.slice(4).toLowerCase()}` : nowhere;
  return /^(?:\0|\/proc\/)/.test(path) ? nowhere : Buffer.from(path).subarray(0, 103).toString();
}

/** The first argument of `listen` and `connect` is a path, a port or options. `net.connect` wraps its arguments in an array. */
function withSocket(first: unknown): unknown {
  if (Array.isArray(first)) return Object.assign(first, { 0: withSocket(first[0]) });
  if (typeof first === 'string' && Number.isNaN(Number(first))) return socketAt(first);
  const { path } = asRecord(first);
  return typeof path === 'string' ? { ...(first as object), path: socketAt(path) } : first;
}
replace(net.Server.prototype, 'listen', (real, first, ...rest) =>
  real(withSocket(asRecord(first).path && !isWindows ? { ...first, backlog: 128 } : first), ...rest),
);
replace(net.Socket.prototype, 'connect', (real, first, ...rest) =>
  real(withSocket(first), ...rest).prependListener('error', (error: NodeJS.ErrnoException) => {
    if (!isWindows && error.code === 'EAGAIN') error.code = 'ECONNREFUSED';
  }),
);

// ----------------------------------------------------------------------------------------------------- The process

if (isWindows) {
  for (const name of ['getuid', 'geteuid', 'getgid', 'getegid']) Reflect.deleteProperty(process, name);
  replace(process, 'kill', (real, pid, signal = 'SIGTERM') => {
    if (signal !== 0 && !/^SIG(?:INT|QUIT|TERM|KILL)$/.test(signal)) throw failure('ENOSYS', `kill ${signal}`);
    return real(pid, signal && 'SIGKILL');
  });
}

/** The library starts its threads without NODE_OPTIONS. */
threads.Worker = class extends threads.Worker {
  constructor(file: string | URL, options: threads.WorkerOptions = {}) {
    super(file, { ...options, execArgv: [...(options.execArgv ?? []), '--import', import.meta.url] });
  }
};

syncBuiltinESMExports();
Object.defineProperty(process, 'platform', { value: platform });
