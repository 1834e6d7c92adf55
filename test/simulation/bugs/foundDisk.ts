/**
 * Node 3's machine is presumed lost, and a new disk is to vote under its id. The old disk returns in the middle of that change,
 * while there is no leader. Both disks campaign in the same epoch, the next one for each, and neither hears of the other.
 *
 *   the first disk    is backed by 1, which lacks the change, so they are two of three.
 *   the second disk   is backed by 2 and also needs 1. Its own promise is slow to persist, so it asks after 1 has promised.
 */

import { defaultTiming } from '../../../protocol/election/timing.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { Scenario } from '../../support/scenario.ts';

const calm = { ...defaultTiming, stableMs: 60_000 };
const long = 60_000;

export function foundDisk(seed: number): readonly string[] {
  let hasPromised = false;
  const spoke = (id: NodeId, _: NodeId, what: string): void => {
    if (id === 1 && what === 'promise') hasPromised = true;
  };
  const scenario = Scenario.up({ timing: calm, seed, watch: { spoke } });
  const { cluster } = scenario;
  const { network } = cluster;
  scenario.written(1);
  const first = cluster.replace(3);
  cluster.settleLeader(2, 5000);
  cluster.start(first);
  scenario.run(1000);
  for (const id of [1, 2]) network.cut(first, id);
  scenario.run(6000);
  cluster.start(3);
  scenario.run(3000);

  // The change reaches only node 2 and the second disk.
  const { faults } = cluster.disk(3);
  faults.slowFsyncMs = 3000;
  for (const id of [2, 3]) network.cut(id, 1);
  const disk =
    cluster
      .node(3)
      .facade.cluster()
      .nodes.find(({ role }) => role === 'copies')?.disk ?? '';
  const change = { voters: [{ id: 1 }, { id: 2 }, { id: 3, disk }] };
  const order = { revision: null, change };
  cluster.ask(2, 'council', { type: 'order.given', order, settle: () => undefined });
  scenario.run(8000);
  const since = scenario.now;
  network.heal(1, 3);
  cluster.runUntil(() => scenario.lines('election_started', since).some(({ node }) => node === 3), 5000);
  for (const id of [1, 2]) network.reset(3, id);
  scenario.run(1);
  network.partition([1], [2], [3]);

  // The first disk wins, but its barrier is delayed.
  network.heal(first, 1);
  hasPromised = false;
  cluster.runUntil(() => hasPromised, 4000);
  network.strand(first, 1, long);
  scenario.run(30);
  network.cut(first, 1);
  for (const id of [1, 2]) network.heal(3, id);
  scenario.run(8000);

  cluster.kill(first);
  faults.slowFsyncMs = 0;
  scenario.healAll();
  cluster.settleLeader(undefined, 20_000);
  return scenario.verdict();
}
