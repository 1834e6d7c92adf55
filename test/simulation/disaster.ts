/**
 * Disaster recovery: all machines but one are lost for good, an operator rescues the surviving log (R42), and the other nodes
 * rejoin with empty disks.
 *
 * - The survivor is a voter that no other fault may damage permanently (see faults.ts), and is not a majority by itself.
 * - Its log is not empty, because a rescue refuses that.
 * - None of its entries conflicts with a committed one. A partitioned leader may have such entries, and that cannot be detected
 *   once the other nodes are gone: after a rescue, the ids would refer to that leader's messages.
 * - With named streams, it is not in the middle of copying a trimmed or compacted log. Such a rescue loses older streams too (namedStreams.slow.test.ts).
 */
import type { NodeId } from '../../protocol/epoch.ts';
import type { FaultContext } from './faults.ts';

/** The first rescue attempts are interrupted by a power cut. The time allowed starts here and doubles with each attempt. */
const firstTryMs = 1;

export function loseAllButOne({
  cluster,
  random,
  fragile,
  wiped,
  rotten,
  replaced,
  held,
  hasStreams,
}: FaultContext): string | null {
  const { invariants } = cluster;
  const { deciding, diskOf } = invariants;
  const mayBeLeft = (id: NodeId): boolean =>
    ![...fragile, ...wiped, ...rotten].includes(id) &&
    deciding.every((one) => one.hasVoter(id, diskOf(id)) && !one.decides((voter) => voter.id === id));
  const found = random.shuffle(cluster.voters).filter(mayBeLeft);
  if (found.length === 0) return null;

  for (const id of [...cluster.nodes, ...replaced.values()]) cluster.crash(id);
  const left = found.find((id) => {
    cluster.look(id);
    if (invariants.durableEnd(id) === 0) return false;
    return invariants.isAsCommitted(id) && (!hasStreams || (invariants.knowsItsStart(id) && cluster.hasWholeTable(id)));
  });
  if (left === undefined) return 'power cut at all nodes: none of them can be rescued';
  for (const id of cluster.nodes) {
    if (id === left) continue;
    cluster.disk(id).wipe();
    invariants.identityLost(id);
  }
  for (const those of [wiped, rotten, replaced]) those.clear();
  Object.assign(cluster.disk(left).faults, { slowFsyncMs: 0, failingFsync: false });
  cluster.clearFailpoints();
  held.add(left);
  for (let ms = firstTryMs; !cluster.rescue(left, ms * (1 + random.next())); ms *= 2);
  held.delete(left);
  cluster.resume(left);
  cluster.start(left);
  cluster.settleLeader(left);
  cluster.remember(left);
  return `all but ${left} are lost, and its log is rescued`;
}
