/**
 * Derives the limit on client connections from the limit on open files (`ulimit -n`).
 *
 * The most that the log, the peers and the process itself can need is reserved, so clients are refused before any of those runs
 * out of file descriptors.
 */

/** Reserved for the process, the replicated log, its readers and the log file, with some headroom. */
const ownFiles = 80;
/** Reserved on the peer port: for connections that have not finished the handshake, and for each peer (webSocketLinks.ts). */
const handshakeFiles = 64;
const perPeer = 8;
const clientsMin = 16;
/** Extra connections beyond the limit, which are accepted only to tell their clients why they are refused. */
const surplusMax = 100;

export interface ClientRoom {
  readonly maxConnections: number;
  readonly maxSurplus: number;
}

/** Throws an error with advice if the limit is too low to run a node at all. */
export function roomForClients(wanted: number, peers: number, filesMax: number = openFilesMax()): ClientRoom {
  const kept = ownFiles + handshakeFiles + perPeer * peers;
  const room = filesMax - kept;
  if (room < clientsMin) {
    throw new Error(
      `this process may open only ${filesMax} files, but needs at least ${kept + clientsMin}: raise its limit (ulimit -n)`,
    );
  }
  const maxSurplus = Math.min(surplusMax, Math.ceil(room / 10));
  return { maxConnections: Math.min(wanted, room - maxSurplus), maxSurplus };
}

/** Node has already raised the soft limit as far as it can. Returns Infinity if there is no limit, as on Windows. */
function openFilesMax(): number {
  const { userLimits } = process.report.getReport() as {
    readonly userLimits?: { readonly open_files?: { readonly soft: number | string } };
  };
  const soft = userLimits?.open_files?.soft;
  return typeof soft === 'number' ? soft : Number.POSITIVE_INFINITY;
}
