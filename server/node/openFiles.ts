/**
 * Derives the limit on client connections from the limit on open files (`ulimit -n`).
 *
 * The most that the log, the peers and the process itself can need is reserved, so clients are refused before any of those runs
 * out of file descriptors.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** Reserved for the process, the replicated log, its readers and the log file, with some headroom. */
const ownFiles = 80;
/** Reserved on the peer port: for connections that have not finished the handshake, and for each peer (webSocketLinks.ts). */
const handshakeFiles = 64;
const perPeer = 8;
const clientsMin = 16;
/** Extra connections beyond the limit, which are accepted only to tell their clients why they are refused. */
const surplusMax = 100;

export interface ClientCapacity {
  readonly maxConnections: number;
  readonly maxSurplus: number;
}

/** Throws an error with advice if the limit is too low to run a node at all. */
export function roomForClients(wanted: number, peers: number, filesMax: number = openFilesMax()): ClientCapacity {
  const kept = ownFiles + handshakeFiles + perPeer * peers;
  const freeFiles = filesMax - kept;
  if (freeFiles < clientsMin) {
    throw new Error(
      `this process may open only ${filesMax} files, but needs at least ${kept + clientsMin}: raise its limit (ulimit -n)`,
    );
  }
  const maxSurplus = Math.min(surplusMax, Math.ceil(freeFiles / 10));
  return { maxConnections: Math.min(wanted, freeFiles - maxSurplus), maxSurplus };
}

/**
 * Node has already raised the soft limit as far as it can. Returns Infinity if there is no limit, as on Windows, or if it is unknown.
 * `process.report` has the limit too, but it blocks on a reverse DNS look-up for each end of each open socket.
 */
function openFilesMax(): number {
  if (process.platform === 'win32') return Number.POSITIVE_INFINITY;
  try {
    const limit =
      process.platform === 'linux'
        ? /^Max open files +(\S+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1]
        : spawnSync('/bin/sh', ['-c', 'ulimit -n'], { encoding: 'utf8', env: {} }).stdout;
    return Number(limit) || Number.POSITIVE_INFINITY;
  } catch {
    return Number.POSITIVE_INFINITY; // A sandbox may hide /proc, or forbid child processes.
  }
}
