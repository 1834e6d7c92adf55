/**
 * `/health/ready`, the readiness probe. A node becomes ready once it votes and has completed a linearizable read, so a rolling
 * update never stops the next node while this one is still catching up. It also stops at a node whose log is below the floor format.
 *
 * It then stays ready, even without a majority: it can still serve reads, and its errors say more than a refused connection.
 * Only a disk that hangs makes it unready again, because every write at this node then hangs too.
 *
 * With `?leader=required`, a node that loses its leader is unready until it has caught up again. That takes a node that is cut off
 * out of its Service. It cannot tell this from the loss of all the others, so without a majority no node is ready.
 */
import type { NodeFacade } from '../../actors/facade.ts';
import type { NodeStatus } from '../../actors/status.ts';
import type { NotReadyReason } from '../../api/health.ts';
import { awaitsUpgrade, isBelowFloor } from '../../diagnosis/cluster/oldFormat.ts';

/** Shorter than a second, which is the default timeout of a Kubernetes probe. */
const readTimeoutMs = 800;

async function whyNotReady(node: NodeFacade): Promise<NotReadyReason | null> {
  const read = await node.readPoint({ linearizable: true, timeoutMs: readTimeoutMs });
  const { nodeId, role, leaderId, lastId, identityTrouble } = node.status();
  const cluster = node.cluster();
  if (role === 'starting') return 'starting';
  if (leaderId !== null && awaitsUpgrade(cluster, nodeId, lastId)) return 'old_format';
  if (read.kind !== 'ready' || isBelowFloor(cluster)) return leaderId === null ? 'no_leader' : 'catching_up';
  // A mismatch is another node's problem.
  if (identityTrouble !== null && identityTrouble !== 'CONFIG_MISMATCH') return 'no_vote';
  // While the voters change, this node's vote may not be committed yet.
  return cluster.nodes.some(({ role }) => role === 'joins') ? 'no_vote' : null;
}

const reachesLeader = ({ leaderId, peers }: NodeStatus): boolean =>
  leaderId !== null && !peers.some(({ id, up }) => id === leaderId && !up);

export class Readiness {
  readonly #node: NodeFacade;
  #wasReady = false;
  #isCaughtUp = false;

  constructor(node: NodeFacade) {
    this.#node = node;
  }

  /** Resolves to null if the node is ready. */
  async check({ requiresLeader }: { readonly requiresLeader: boolean }): Promise<NotReadyReason | null> {
    const status = this.#node.status();
    if (status.fitness.state === 'sick' && status.fitness.cause === 'hungDisk') return 'hung_disk';
    this.#isCaughtUp &&= reachesLeader(status);
    // The read is not repeated while a leader is in reach. Under load it could time out on all nodes at once.
    if (requiresLeader ? this.#isCaughtUp : this.#wasReady) return null;
    const reason = await whyNotReady(this.#node);
    if (reason !== null) return reason;
    this.#wasReady = true;
    this.#isCaughtUp = true;
    return null;
  }
}
