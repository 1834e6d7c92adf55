/**
 * Automatic voting in random runs (R59). Some runs only switch it on, so that it races with operators. Others look like a
 * StatefulSet: no operator changes the voters, every node has the same PEERS, and any disk may be lost at any time, even a
 * majority of them. Such a cluster must heal by itself while a majority of the voters' disks is left, and otherwise stay down.
 */

import type { NodeId } from '../../protocol/epoch.ts';
import type { SimulatedCluster } from '../support/simulatedCluster.ts';
import type { FaultContext } from './faults.ts';

/** A learner asks for its vote every five seconds, so after twice that time without a change no request is left to grant. */
const quietMs = 11_000;

/** Whether the disks that are left, without these nodes' disks, are a quorum in every configuration that may be in effect. */
export function hasQuorumOfDisks({ invariants }: SimulatedCluster, without: readonly NodeId[] = []): boolean {
  const { deciding, diskOf } = invariants;
  return deciding.every((one) => one.decides(({ id, disk }) => !without.includes(id) && diskOf(id) === disk));
}

/** Wipes one or more disks at once. One disk of the cluster always remains, since a cluster of only empty disks is a new one. */
export function loseDisks(place: FaultContext, mayLoseQuorum: boolean): string | null {
  const { cluster, random } = place;
  const { invariants, nodes } = cluster;
  const lost = random.shuffle(nodes).slice(0, random.pick([1, 1, 1, 2, nodes.length - 1]));
  const isBound = (id: NodeId): boolean => invariants.highestEpochSent(id) > 0;
  if (!nodes.some((id) => !lost.includes(id) && isBound(id))) return null;
  if (!mayLoseQuorum && !hasQuorumOfDisks(cluster, lost)) return null;
  for (const id of lost) {
    if (random.chance(0.5)) cluster.kill(id);
    else cluster.crash(id);
    cluster.wipe(id);
  }
  for (const id of lost) if (random.chance(0.5)) place.start(id);
  return `the disks of ${lost.join(' ')} are lost`;
}

/** Runs until learners have got all the votes that they can get. */
export function settleVotes(cluster: SimulatedCluster): void {
  const { invariants } = cluster;
  const revision = (): number => invariants.configurations.at(-1)?.revision ?? 0;
  for (let rounds = 0, before = -1; before !== revision(); rounds++) {
    if (rounds > cluster.nodes.length + 2) return invariants.report('I30', 'the voters never stop changing');
    before = revision();
    cluster.run(quietMs);
  }
}

/** The checks for a run in which only the nodes themselves changed the voters. */
export function checkVotes(cluster: SimulatedCluster): void {
  const { invariants, lines, nodes } = cluster;
  const { configurations, deciding, diskOf } = invariants;
  const formed = new Set(
    lines.filter(({ event }) => event === 'cluster_joined').map(({ fields }) => fields.cluster_id),
  );
  invariants.check(formed.size === 1, 'I30', () => `${formed.size} clusters were formed`);
  for (const [i, { voters }] of configurations.entries()) {
    const removed = voters.filter(({ id }) => !voters.some((other) => other.id === id && other.isNow));
    invariants.check(removed.length === 0, 'I30', () => `configuration ${i} removes node ${removed[0]?.id}`);
  }
  if (!hasQuorumOfDisks(cluster)) return;
  const learners = nodes.filter((id) => !deciding[0]?.isNow(id, diskOf(id)));
  invariants.check(learners.length === 0, 'I30', () => `nodes ${learners} have no vote after healing`);
}
