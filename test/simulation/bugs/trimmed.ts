/** Scripted scenarios, like those in directed.ts, about trimmed logs. */

import { defaultTiming } from '../../../protocol/election/timing.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { Scenario } from '../../support/scenario.ts';
import type { ClusterOptions } from '../../support/simulatedCluster.ts';
import { create } from '../../support/streamWorld.ts';
import { end } from './directed.ts';

/** Timing that prevents leadership transfers during a scenario. */
const calm = { ...defaultTiming, stableMs: 60_000 };
const keyed = { key: { key: 'k', bodyHash: Buffer.alloc(16) } };

/** Starts a cluster with small segments. */
function up(seed: number, more: ClusterOptions = {}): Scenario {
  const scenario = Scenario.up({ timing: calm, seed, segmentBytes: 16 * 1024, tailBytes: 4096, ...more });
  return scenario;
}

/**
 * Node 3 follows 2, and is partitioned before it learns the outcome of its write. Meanwhile most messages are trimmed, including
 * that write. A slow disk delays the commit of the trim.
 */
function leftBehind(seed: number): Scenario {
  const scenario = up(seed);
  const { cluster } = scenario;
  const { network } = cluster;
  cluster.kill(3);
  cluster.settleLeader(2, 5000);
  cluster.start(3);
  scenario.run(2000);
  scenario.writeText(1, ['again'], keyed);
  scenario.run(200);
  for (const id of [1, 2]) network.cut(id, 3, { oneWay: true });
  scenario.write(3, { timeoutMs: 12_000 });
  scenario.run(20);
  for (const id of [1, 2]) network.cut(id, 3);
  for (let i = 0; i < 40; i++) scenario.written(2, {}, 50);
  cluster.disk(1).faults.slowFsyncMs = 300;
  scenario.ordered(1, { first_id: 1800 + (seed % 100) });
  cluster.disk(1).faults.slowFsyncMs = 0;
  // Wait until all nodes have closed the dead connections, so that the frames in flight on them are lost.
  scenario.run(7000);
  return scenario;
}

/** Node 3 returns, resets its log, and becomes leader. */
export const beginsAnew = (seed: number): readonly string[] => {
  const scenario = leftBehind(seed);
  const { cluster } = scenario;
  cluster.network.heal();
  scenario.run(5000);
  cluster.kill(2);
  cluster.settleLeader(3, 10_000);
  scenario.writeText(3, ['again'], keyed);
  scenario.written(3, { timeoutMs: 1000 });
  return end(scenario);
};

/** Node 1 returns to a trimmed log. It commits the first entries long before it has the checkpoint of the stream table. */
export const copiesStreams = (seed: number): readonly string[] => {
  const scenario = up(seed);
  const { cluster } = scenario;
  void cluster.node(3).facade.streams.write([create('early')], { timeoutMs: 2000 });
  scenario.run(500);
  cluster.kill(1);
  for (let i = 0; i < 60; i++) scenario.written(3, {}, 50);
  scenario.ordered(2, { first_id: 1500 });
  scenario.run(3000);
  cluster.disk(1).faults.slowFsyncMs = 20;
  cluster.start(1);
  const violations = new Set<string>();
  for (let ms = 0; ms < 3000; ms++) {
    scenario.run(1);
    const view = cluster.node(1).facade.streams.view();
    if (view.kind === 'view' && !view.table.named('early'))
      violations.add('I26: node 1 serves a table that lacks a stream');
  }
  cluster.disk(1).faults.slowFsyncMs = 0;
  return [...violations, ...end(scenario)];
};

/** Node 1 was down, and its log ends exactly where the other logs now start. */
export const endsAtStart = (seed: number): readonly string[] => {
  const scenario = up(seed);
  const { cluster } = scenario;
  scenario.written(3, {}, 1 + (seed % 9));
  scenario.run(500);
  cluster.kill(1);
  for (let i = 0; i < 20; i++) scenario.written(3, {}, 50);
  scenario.ordered(2, { first_id: 2 + (seed % 9) });
  cluster.start(1);
  return end(scenario);
};

/** Node 3 returns while there is no leader, and adopts 1's log. A write is retried while 1's slow disk delays the barrier. */
export const leadsAnew = (seed: number): readonly string[] => {
  const scenario = leftBehind(seed);
  const { cluster } = scenario;
  cluster.crash(2);
  cluster.network.heal();
  cluster.runUntil(() => isInOffice(scenario, 3), 10_000);
  cluster.disk(1).faults.slowFsyncMs = 500;
  scenario.writeText(3, ['again'], keyed);
  scenario.run(3000);
  return end(scenario);
};
const isInOffice = ({ cluster }: Scenario, id: NodeId): boolean =>
  cluster.node(id).root.system.get('election').getSnapshot().matches('inOffice');

/** Retention is a little over a minute, and all wall clocks jump by a day. A single one would be outvoted (R101). */
export const keptForAWhile = (seed: number): readonly string[] => {
  const scenario = up(seed);
  scenario.ordered(2, { keep: { bytes: 0, seconds: 64 + (seed % 10) } });
  scenario.writeAlways(500);
  scenario.run(15_000);
  for (const id of scenario.cluster.voters) scenario.cluster.jumpWall(id, 86_400_000);
  scenario.run(15_000);
  return end(scenario);
};

/** All disks are full, and an operator trims the log to free space. */
export const fullDisks = (seed: number): readonly string[] => {
  const scenario = up(seed, { totalBytes: 200 * 1024 });
  const { cluster } = scenario;
  while (scenario.written(2, { timeoutMs: 2000 }, 100).kind === 'done');
  const { kind } = scenario.ordered(1, { first_id: 1000 + (seed % 100) });
  if (kind !== 'done')
    cluster.violations.push(`R38: no space can be freed, because the outcome of the admin request is ${kind}`);
  return end(scenario);
};
