/** Where an open folder is. The user may move it, or put another one at its path, and the log's files must still be found. */
import { closeSync, constants, fstatSync, openSync, readlinkSync, rmSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { unfinishedName } from '../fence.ts';
import { giveToFolderOwner } from '../folderOwner.ts';

/** Some shared folders report no link counts, or no lasting inode numbers. */
export interface FolderTraits {
  readonly countsLinks: boolean;
  readonly numbersFiles: boolean;
  /** Why this process, as root, cannot give its files to the folder's owner. */
  readonly ownerRefusal: Error | undefined;
}

function idOf(path: string): string | undefined {
  try {
    const { dev, ino } = statSync(path, { bigint: true });
    return `${dev}:${ino}`;
  } catch {
    return undefined;
  }
}

export class FolderPlace {
  /** The absolute path that the user has given. */
  readonly given: string;
  /** The path to use. On Linux, it leads through a descriptor, and so follows the folder wherever that goes. */
  readonly path: string;
  readonly #id: string | undefined;
  readonly #fd: number | undefined;

  constructor(folder: string) {
    this.given = resolve(folder);
    this.#id = idOf(this.given);
    // The descriptor also keeps the folder's inode number from being reused.
    if (process.platform !== 'win32') this.#fd = openSync(this.given, constants.O_RDONLY | constants.O_DIRECTORY);
    const link = `/proc/self/fd/${this.#fd}`;
    this.path = this.#id !== undefined && idOf(link) === this.#id ? link : this.given;
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
  }

  /** Whether the user's path no longer leads to the folder. */
  get hasMoved(): boolean {
    return idOf(this.given) !== this.#id;
  }
  get followsMoves(): boolean {
    return this.path !== this.given;
  }
  /** Where the folder is now, as far as that is known. */
  get current(): string {
    return this.newPath ?? this.given;
  }
  /** The path to which the folder has been moved. A folder that a mount hides, or whose volume was unmounted, has none. */
  get newPath(): string | undefined {
    const path = this.followsMoves && this.hasMoved ? readlinkSync(this.path) : undefined;
    return path !== undefined && idOf(path) === this.#id ? path : undefined;
  }

  /** Finds out by trying them on a new file. */
  probeTraits(): FolderTraits {
    const path = join(this.path, unfinishedName('probe'));
    const fd = openSync(path, 'wx');
    try {
      const { ino, nlink } = fstatSync(fd, { bigint: true });
      const named = statSync(path, { bigint: true, throwIfNoEntry: false });
      // Another process that is starting may have deleted the file, and then the usual traits are assumed.
      if (!named) return { countsLinks: true, numbersFiles: true, ownerRefusal: undefined };
      return { countsLinks: nlink > 0, numbersFiles: named.ino === ino, ownerRefusal: giveToFolderOwner(path) };
    } finally {
      closeSync(fd);
      rmSync(path, { force: true });
    }
  }

  /** Replaces the paths in an error with those that the user knows. */
  restate(error: NodeJS.ErrnoException): NodeJS.ErrnoException {
    const { current } = this;
    const restated = (text: string): string =>
      text.replace(/\/\.new-[^/]+\/\.\./g, '').replaceAll(this.path, () => current);
    error.message = restated(error.message);
    if (error.path !== undefined) error.path = restated(error.path);
    return error;
  }
}
