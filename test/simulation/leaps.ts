/** Moves a simulated log to where its Lamport times, and the distances between them, no longer fit into 31 or 32 bits. */
import type { Lamport } from '../../protocol/epoch.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import type { SimulatedCluster } from '../support/simulatedCluster.ts';

/** A number so little below 2³¹ or 2³² that a run soon gets past that limit. */
export const drawNearLimit = (random: SeededRandom): number =>
  random.pick([2 ** 31, 2 ** 32]) - random.int(random.pick([30, 300, 3000]));

/** Asks the leader to skip this many Lamport times, as a restore does. Returns the time to go on from, or null if no node leads. */
export function leapBy(cluster: SimulatedCluster, distance: number): Lamport | null {
  const { leader } = cluster;
  const view = leader === null ? null : cluster.node(leader).facade.streams.view();
  if (leader === null || view?.kind !== 'view') return null;
  const change = { first_offset: view.commit + distance };
  cluster.ask(leader, 'council', { type: 'order.given', order: { revision: null, change }, settle: () => {} });
  return change.first_offset;
}
