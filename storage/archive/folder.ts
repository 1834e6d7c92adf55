/**
 * An object store in a folder that all nodes share.
 *
 * An object is written to a temporary file, synced, and then linked to its name. Unlike `rename`, `link` fails if the name is
 * taken, also on NFS. The root folder is never created, because it may be on a file system that is not mounted.
 */
import { randomUUID } from 'node:crypto';
import { link, mkdir, open, readdir, stat, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { explainDiskError } from '../diskErrors.ts';
import { privateFile, privateFolder } from '../modes.ts';
import { absent, type Backend, bytesIn, closed, type Page, StoreFailure, taken } from './backend.ts';
import { CallQueue } from './callQueue.ts';

/** Holds the temporary files. Names that start with a dot are never listed. */
const incoming = '.incoming';
/** A temporary file of this age was left by a process that died. */
const abandonedMs = 10 * 60_000;
/** A listing reads the whole folder each time, so large pages are cheaper. */
const pageNames = 10_000;
/** Writing extends a call's deadline by a second for each MiB. */
const minBytesPerMs = 1024;

const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException).code;
const ignoring =
  (code: string) =>
  (error: unknown): undefined => {
    if (codeOf(error) !== code) throw error;
  };

async function syncFolder(path: string): Promise<void> {
  if (process.platform === 'win32') return; // Windows cannot sync a folder.
  const folder = await open(path, 'r');
  await folder.sync().finally(() => folder.close());
}

async function writeSynced(path: string, parts: readonly Uint8Array[]): Promise<void> {
  const file = await open(path, 'wx', privateFile);
  try {
    const { bytesWritten } = await file.writev(parts as Uint8Array[]);
    // A write that fails halfway reports only its length. Writing the rest either succeeds or gives the reason.
    if (bytesWritten < bytesIn(parts)) await file.writeFile(Buffer.concat(parts).subarray(bytesWritten));
    await file.sync();
  } finally {
    await file.close();
  }
}

export class FolderBackend implements Backend {
  readonly #root: string;
  readonly #deadlineMs: number;
  /** A file system that hangs must not occupy all four of Node's I/O threads, because the log needs them too. */
  readonly #calls = new CallQueue(2);
  #sweptAt = Number.NEGATIVE_INFINITY;

  constructor(root: string, deadlineMs: number) {
    this.#deadlineMs = deadlineMs;
    this.#root = root;
  }

  create(name: string, parts: readonly Uint8Array[]): Promise<void> {
    return this.#call(bytesIn(parts), async () => {
      const temporary = join(this.#root, incoming, randomUUID());
      await mkdir(dirname(temporary), privateFolder).catch(ignoring('EEXIST'));
      await this.#sweep();
      const folders = [this.#root];
      for (const part of name.split('/').slice(0, -1)) folders.push(join(folders.at(-1) as string, part));
      for (const folder of folders.slice(1)) await mkdir(folder, privateFolder).catch(ignoring('EEXIST'));
      try {
        await writeSynced(temporary, parts);
        const isNew = await link(temporary, join(this.#root, name)).then(() => true, ignoring('EEXIST'));
        // The caller relies on an existing object too, and its writer may have died before this step.
        for (const folder of folders) await syncFolder(folder);
        if (!isNew) throw taken(name);
      } finally {
        await unlink(temporary).catch(() => {}); // A later sweep tries again.
      }
    });
  }

  get(name: string, offset: number, length: number): Promise<Buffer> {
    return this.#call(0, async () => {
      const file = await this.#ifPresent(open(join(this.#root, name), 'r'));
      if (file === undefined) throw absent(name);
      try {
        const bytes = Buffer.allocUnsafeSlow(Math.max(0, Math.min(length, (await file.stat()).size - offset)));
        for (let at = 0; at < bytes.length;) {
          const { bytesRead } = await file.read(bytes, at, bytes.length - at, offset + at);
          if (bytesRead === 0) return bytes.subarray(0, at);
          at += bytesRead;
        }
        return bytes;
      } finally {
        await file.close();
      }
    });
  }

  list(prefix: string, after: string): Promise<Page> {
    return this.#call(0, async () => {
      const names: string[] = [];
      const visit = async (folder: string): Promise<void> => {
        const entries = await this.#ifPresent(readdir(join(this.#root, folder), { withFileTypes: true }));
        // With its slash, a folder sorts exactly where the names in it belong.
        const paths = (entries ?? [])
          .filter(({ name }) => !name.startsWith('.') && name !== 'lost+found')
          .map((entry) => folder + entry.name + (entry.isDirectory() ? '/' : ''))
          .filter(
            (path) => path.startsWith(prefix) && (path > after || (path.endsWith('/') && after.startsWith(path))),
          );
        for (const path of paths.sort()) {
          if (names.length > pageNames) return;
          if (path.endsWith('/')) await visit(path);
          else names.push(path);
        }
      };
      await visit(prefix.slice(0, prefix.lastIndexOf('/') + 1));
      return { names: names.slice(0, pageNames), isLast: names.length <= pageNames };
    });
  }

  remove(name: string): Promise<void> {
    return this.#call(0, () => this.#ifPresent(unlink(join(this.#root, name))));
  }

  close(): void {
    this.#calls.close(closed());
  }

  /** Resolves to undefined if the file is missing, but rejects if the root folder is. */
  async #ifPresent<T>(call: Promise<T>): Promise<T | undefined> {
    try {
      return await call;
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error;
      await stat(this.#root);
      return undefined;
    }
  }

  async #sweep(): Promise<void> {
    if (performance.now() - this.#sweptAt < abandonedMs) return;
    this.#sweptAt = performance.now();
    const folder = join(this.#root, incoming);
    for (const name of await readdir(folder)) {
      // Another node may remove the file first.
      const stats = await stat(join(folder, name)).catch(ignoring('ENOENT'));
      if (stats && Date.now() - stats.mtimeMs > abandonedMs) await unlink(join(folder, name)).catch(ignoring('ENOENT'));
    }
  }

  #call<T>(bytes: number, act: () => Promise<T>): Promise<T> {
    const late = (): Error => new StoreFailure('the file system does not respond: check its mount and its server');
    return this.#calls.run(this.#deadlineMs + bytes / minBytesPerMs, late, () =>
      act().catch((error) => Promise.reject(error instanceof StoreFailure ? error : this.#explain(error))),
    );
  }

  /** Leaves out the path in Node's message, since that of a temporary file differs each time. */
  #explain(error: NodeJS.ErrnoException): StoreFailure {
    const { code = '', syscall } = error;
    const message = error.message.replace(/, \w+(?: '.*)?$/s, '');
    if (code === 'ENOENT') return new StoreFailure('the folder does not exist: create it, or mount its file system');
    if (syscall === 'link' && ['EPERM', 'ENOTSUP', 'ENOSYS', 'EISDIR'].includes(code))
      return new StoreFailure('the file system does not support hard links: choose another folder, or a bucket');
    if (code === 'ENOSPC' || code === 'EDQUOT') return new StoreFailure(`${message}: free some space there`);
    // The usual advice for a failing device is about the node's data folder.
    if (code === 'EIO') return new StoreFailure(`${message}: see the kernel log (dmesg) for details`);
    return new StoreFailure(explainDiskError({ ...error, name: error.name, message }, this.#root));
  }
}
