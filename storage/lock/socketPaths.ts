/**
 * The addresses of the Unix sockets in a folder. An address is limited to 107 bytes on Linux and 103 on macOS, and a longer one is
 * silently truncated. So a folder with a long path is reached by a detour, which leads to the same sockets as any other path to it.
 */
import { randomBytes } from 'node:crypto';
import { closeSync, constants, openSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

const maxAddressBytes = 103;

interface Detour {
  readonly path: string;
  close(): void;
}

export class SocketPaths {
  /** An absolute path. */
  readonly folder: string;
  #detour: Detour | undefined;

  constructor(folder: string) {
    this.folder = folder;
  }

  /** The address is valid until `close`. A socket that has been bound or connected by then does not need it any more. */
  of(name: string): string {
    const path = join(this.folder, name);
    if (Buffer.byteLength(path) <= maxAddressBytes) return path;
    this.#detour ??= process.platform === 'linux' ? throughDescriptor(this.folder) : throughLink(this.folder);
    return `${this.#detour.path}/${name}`;
  }

  close(): void {
    this.#detour?.close();
  }
}

function throughDescriptor(folder: string): Detour {
  const fd = openSync(folder, constants.O_RDONLY | constants.O_DIRECTORY);
  return { path: `/proc/self/fd/${fd}`, close: () => closeSync(fd) };
}

/** The user's own temporary folder is too long for this on macOS. */
function throughLink(folder: string): Detour {
  const path = `/tmp/dlog-${randomBytes(8).toString('hex')}`;
  try {
    symlinkSync(folder, path);
  } catch (cause) {
    // This error has no code, because a fallback to the file lock would not exclude a process that has a shorter path.
    throw new Error(`the path of ${folder} is too long for a socket, and no link to it can be made in /tmp`, { cause });
  }
  return { path, close: () => rmSync(path, { force: true }) };
}
