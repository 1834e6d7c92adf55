/** Automatic voting (R59): the admin request with which a learner asks for its own vote. Pure. */
import type { NodeId } from '../epoch.ts';
import type { Order } from './changes.ts';
import type { Configuration, Incarnation } from './configuration.ts';

/**
 * If the node's id already votes with another disk, the request replaces that disk. Otherwise it adds all of `peers`, because
 * voters can only be added in pairs.
 *
 * The request names the revision of `committed`, so the leader refuses it if the voters have changed since. That is why it can
 * never remove an id. An uncommitted revision would not do, because another leader may use the same index for other voters.
 */
export function voteRequest(
  committed: Configuration,
  self: NodeId,
  disk: Incarnation,
  peers: readonly NodeId[],
): Order {
  const present = committed.voters.filter(({ isNow }) => isNow).map(({ id }) => id);
  const ids = present.includes(self) ? present : [...new Set([...present, ...peers])].sort((a, b) => a - b);
  const voters = ids.map((id) => (id === self ? { id, disk } : { id }));
  return { revision: committed.revision, change: { voters }, isAutomatic: true };
}
