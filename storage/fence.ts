/** What stands between a disk and its folder, so that a process that has lost the folder cannot harm the log (R106). */
import { randomBytes } from 'node:crypto';
import { link, rename, truncate, unlink } from 'node:fs';
import { join } from 'node:path';

export type Done = (error: NodeJS.ErrnoException | null) => void;

export interface Fence {
  /** The path by which the folder is reached. It may differ from the one that the user knows. */
  readonly path: string;
  /** Returns an error if the folder is lost, or if this open file is no longer in it. */
  check(fd?: number): Error | null;
  /** Runs a write to an open file. It succeeds only if the folder is still ours when it has finished. */
  write(act: (done: Done) => void, done: Done): void;
  /** These four have no effect once the folder is lost, however late they reach the disk. */
  rename(from: string, to: string, done: Done): void;
  link(from: string, to: string, done: Done): void;
  unlink(name: string, done: Done): void;
  truncate(name: string, bytes: number, done: Done): void;
  /** Replaces the file with a copy, so that writes to it no longer reach its other names. */
  unshare(name: string, done: Done): void;
  /** Puts the path that the user knows into the error. */
  restate(error: NodeJS.ErrnoException): NodeJS.ErrnoException;
}

/** The names of unfinished files begin with this. A disk does not list them, and the folder's next holder deletes them. */
export const unfinishedPrefix = '.new-';

/** No other process chooses the same name. */
export const unfinishedName = (purpose: string): string =>
  `${unfinishedPrefix}${purpose}-${randomBytes(8).toString('hex')}`;

/** For a folder that only this process knows. */
export const noFence = (path: string): Fence => ({
  path,
  check: () => null,
  write: (act, done) => act(done),
  rename: (from, to, done) => rename(join(path, from), join(path, to), done),
  link: (from, to, done) => link(join(path, from), join(path, to), done),
  unlink: (name, done) => unlink(join(path, name), done),
  truncate: (name, bytes, done) => truncate(join(path, name), bytes, done),
  unshare: (_, done) => done(null),
  restate: (error) => error,
});
