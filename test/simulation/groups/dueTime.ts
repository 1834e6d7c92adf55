import { clockToleranceMs } from '../../../protocol/election/agreedTime.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';

/** The time by which the leader must judge what is due: its own if a majority shares it, and otherwise the earliest clock's (R101). */
export function dueTimeAt(cluster: SimulatedCluster, leader: NodeId): number {
  const clockOf = (id: NodeId): number => cluster.node(id).root.getSnapshot().context.ports.wallClock.now();
  const own = clockOf(leader);
  const { deciding, diskOf } = cluster.invariants;
  // A voter whose disk was wiped has no say any more (R31).
  const counts = (id: NodeId): boolean => cluster.isUp(id) && deciding.every((one) => one.hasVoter(id, diskOf(id)));
  const clocks = cluster.voters.filter(counts).map(clockOf);
  const agreeing = clocks.filter((clock) => Math.abs(clock - own) <= clockToleranceMs);
  return agreeing.length > cluster.voters.length / 2 ? own : Math.min(own, ...clocks);
}
