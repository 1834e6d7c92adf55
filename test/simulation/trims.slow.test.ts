/** Tests trimming and retention while clients write (R32 to R37). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Appended, OrderOutcome } from '../../actors/facade.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Change } from '../../protocol/membership/changes.ts';
import { Scenario } from '../support/scenario.ts';
import { heavy } from '../support/seeds.ts';
import type { ClusterWatch } from '../support/simulatedCluster.ts';

const Trims = suite('trimming');

function order(scenario: Scenario, at: NodeId, change: Change): OrderOutcome {
  const outcome = scenario.ordered(at, change);
  assert.is(outcome.kind, 'done', JSON.stringify(outcome));
  return outcome;
}
const segmentsOf = ({ cluster }: Scenario, at: NodeId): readonly string[] =>
  cluster
    .disk(at)
    .names.filter((name) => /^segment-\d+$/.test(name))
    .sort();
const key = (name: string) => ({ key: { key: name, bodyHash: Buffer.alloc(16, name) } });

Trims('removes messages at every node, and a repeated key still returns its original id', () => {
  const scenario = Scenario.up({ segmentBytes: 32 * 1024, tailBytes: 4096 });
  const { cluster } = scenario;
  const first = scenario.written(2, key('first')) as Appended;
  assert.is(first.firstId, 1);
  for (let i = 0; i < 300; i++) scenario.written(((i % 3) + 1) as NodeId, i % 10 === 0 ? key(`k${i}`) : {}, 20);
  const before = segmentsOf(scenario, 3).length;
  assert.ok(before > 4, `${before}`);
  assert.is(order(scenario, 1, { first_id: 5000 }).kind, 'done', scenario.withLogLines('trimmed'));
  scenario.run(1000);
  for (const id of cluster.voters) assert.ok(segmentsOf(scenario, id).length < before - 2, `node ${id}`);
  const again = scenario.written(1, key('first')) as Appended;
  assert.equal([again.firstId, again.repeated], [1, true]);
  cluster.kill(3);
  scenario.run(2000);
  assert.equal((scenario.written(1, key('first')) as Appended).firstId, 1, 'at the next leader');
  // The node that was down catches up, and a node that joins with an empty disk gets only the retained log.
  cluster.start(3);
  cluster.join(4);
  cluster.start(4);
  scenario.run(3000);
  const { lastIndex } = cluster.node(2).facade.status();
  assert.is(cluster.node(4).facade.status().lastIndex, lastIndex, scenario.withLogLines('4 has copied the log'));
  assert.ok(segmentsOf(scenario, 4).length < before - 2, 'but not what is gone');
  assert.is(order(scenario, 1, { voters: [{ id: 2 }, { id: 3 }, { id: 4 }] }).kind, 'done');
  assert.is(cluster.settleLeader(4), 4);
  assert.equal((scenario.written(2, key('first')) as Appended).firstId, 1, 'at a leader that never had the message');
  assert.ok((scenario.written(2, key('new')) as Appended).firstId > 6000);
  const names = [2, 3, 4].map((id) => cluster.node(id).facade.logId());
  assert.equal(new Set(names).size, 1, `${names}`);
  for (const id of [1, 2, 3, 4]) cluster.kill(id);
  cluster.start(2, 3, 4);
  assert.is(cluster.settleLeader(4), 4);
  assert.equal((scenario.written(2, key('first')) as Appended).firstId, 1, 'after a start from what is left');
  scenario.run(500);
  assert.equal(
    [2, 3, 4].map((id) => cluster.node(id).facade.logId()),
    names,
  );
  assert.equal(cluster.violations, []);
  assert.equal(cluster.failures, []);
});

Trims('a node that has copied a trimmed log still knows which keys it has forgotten after a restart (R10d)', () => {
  const keyMemory = { volumes: 3, marks: 40, lastMs: 1 };
  const scenario = Scenario.up({ segmentBytes: 32 * 1024, tailBytes: 4096, keyMemory });
  const { cluster } = scenario;
  const writeKeys = (prefix: string, count: number): Appended[] =>
    Array.from({ length: count }, (_, i) => scenario.written(2, key(`${prefix}${i}`), 200) as Appended);
  scenario.run(200);
  cluster.kill(3);
  cluster.settleLeader(2);
  order(scenario, 2, { first_id: writeKeys('trimmed', 30).at(-1)?.firstId ?? 0 });
  scenario.run(500);
  cluster.start(3);
  cluster.settleLeader(3);
  const old = writeKeys('old', 180)[45] as Appended;
  for (let i = 0; i < 30; i++) scenario.written(2, {}, 200);
  scenario.run(3000);
  cluster.kill(3);
  cluster.start(3);
  scenario.run(500);
  assert.is(cluster.settleLeader(3), 3);
  const again = scenario.written(2, { ...key('old45'), keySince: old.firstLamport - 1 }, 200);
  assert.is(again.kind, 'trouble');
  assert.equal(scenario.verdict(), []);
});

Trims('needs no more round trips after many earlier trims, and still knows all their keys (R33)', () => {
  const latencyMs = 20;
  const scenario = Scenario.up({ latencyMs, segmentBytes: 1024 * 1024 });
  const { clock } = scenario.cluster;
  const roundTrips = Array.from({ length: 40 }, (_, i) => {
    scenario.written(3, key(`k${i}`));
    const { firstId } = scenario.written(3) as Appended;
    const beganAt = clock.now();
    order(scenario, 3, { first_id: firstId });
    return Math.round((clock.now() - beganAt) / (2 * latencyMs));
  });
  assert.ok(Math.max(...roundTrips) <= (roundTrips[0] as number) + 1, `${roundTrips}`);
  scenario.cluster.kill(3);
  scenario.cluster.settleLeader(2);
  for (const i of roundTrips.keys()) assert.is((scenario.written(2, key(`k${i}`)) as Appended).firstId, 2 * i + 1);
  assert.equal(scenario.cluster.violations, []);
});

heavy(Trims)('removes messages by age, and writes nothing while the log is empty and idle', () => {
  const scenario = Scenario.up({ segmentBytes: 32 * 1024, tailBytes: 4096 });
  const { cluster } = scenario;
  order(scenario, 1, { keep: { bytes: 0, seconds: 20 } });
  scenario.writeAlways(50, { contents: [Buffer.alloc(2000, 'x')] });
  scenario.run(40_000);
  const most = segmentsOf(scenario, 1).length;
  scenario.run(80_000);
  for (const id of cluster.voters) assert.ok(segmentsOf(scenario, id).length < most * 1.2, `node ${id}`);
  scenario.stopWriting();
  scenario.run(60_000);
  const { lastIndex } = cluster.node(2).facade.status();
  scenario.run(60_000);
  assert.is(cluster.node(2).facade.status().lastIndex, lastIndex);
  assert.ok(segmentsOf(scenario, 1).length < 4, `${segmentsOf(scenario, 1)}`);
  const spaces = cluster
    .node(2)
    .facade.cluster()
    .nodes.map(({ space }) => space);
  assert.ok(spaces.length === 3 && spaces.every((space) => space && space.log > 0 && space.free > 0), 'each tells');
  assert.equal(cluster.violations, []);
  assert.equal(cluster.failures, []);
});

Trims('removes whole segments by size, and keeps about the requested amount', () => {
  const scenario = Scenario.up({ segmentBytes: 32 * 1024, tailBytes: 4096 });
  const { cluster } = scenario;
  for (let i = 0; i < 250; i++) scenario.written(2, {}, 100);
  const before = segmentsOf(scenario, 3).length;
  // Do what the leader does every ten seconds, but with a limit below the minimum that users may set.
  let first = 0;
  const reply = (index: number): void => {
    first = index;
  };
  cluster.ask(3, 'writer', { type: 'log.measure', bytes: 100 * 1024, reply });
  scenario.run(100);
  assert.ok(first > 1 && first < 25_000, `${first}`);
  cluster.ask(3, 'pipeline', { type: 'log.measured', first });
  scenario.written(1);
  scenario.run(2000);
  const left = segmentsOf(scenario, 3).length;
  assert.ok(before > 10 && left >= 3 && left <= 7, `${before}, then ${left}`);
  assert.equal(cluster.violations, []);
  assert.equal(cluster.failures, []);
});

Trims('stops at the requested id although retention has just started to look for a later start', () => {
  const scenario = Scenario.up({ segmentBytes: 32 * 1024, tailBytes: 4096 });
  const { cluster } = scenario;
  for (let i = 0; i < 250; i++) scenario.written(2, {}, 100);
  scenario.run(100);
  // Both starts have to be read from disk, and the request arrives while the first read is under way.
  cluster.ask(3, 'pipeline', { type: 'log.measured', first: 20_000 });
  cluster.ask(3, 'pipeline', { type: 'writes.due' });
  order(scenario, 3, { first_id: 50 });
  scenario.run(2000);
  for (const id of cluster.voters) assert.is(cluster.node(id).facade.idsAfter(0).first, 50, `node ${id}`);
  assert.equal(cluster.violations, []);
  assert.equal(cluster.failures, []);
});

heavy(Trims)('lets a learner catch up over a slow link during writes, without starting over', () => {
  let beginnings = 0;
  const watch: ClusterWatch = {
    event: (id, _, { type }) => {
      if (id === 4 && type === 'log.begun') beginnings++;
    },
  };
  const scenario = Scenario.up({ segmentBytes: 64 * 1024, tailBytes: 256 * 1024, watch });
  const { cluster } = scenario;
  scenario.writeAlways(20, { contents: [Buffer.alloc(4000, 'x')] });
  // Keep five seconds of writes, so that about three segments are removed per second.
  const limit = (): void => {
    const reply = (first: number): void => cluster.ask(3, 'pipeline', { type: 'log.measured', first });
    cluster.ask(3, 'writer', { type: 'log.measure', bytes: 1_000_000, reply });
    cluster.clock.setTimeout(limit, 250);
  };
  limit();
  scenario.run(8000);
  const usual = segmentsOf(scenario, 3).length;
  cluster.join(4);
  cluster.network.shape(3, 4, { bytesPerSecond: 400_000, latencyMs: 40 });
  cluster.start(4);
  let most = 0;
  const isLevel = (): boolean => {
    most = Math.max(most, segmentsOf(scenario, 3).length);
    const [copied, all] = [4, 3].map((id) => cluster.node(id).facade.status().commitIndex) as [number, number];
    return copied > 100 && copied > all - 20;
  };
  scenario.waitFor(isLevel, 30_000, '4 has copied the log');
  assert.is(beginnings, 1);
  assert.ok(most <= usual * 1.25 + 3, `${usual} files, then ${most}`);
  scenario.run(2000);
  assert.ok(segmentsOf(scenario, 3).length <= usual + 2, 'nobody needs the others any more');
  assert.equal(cluster.violations, []);
  assert.equal(cluster.failures, []);
});

Trims('works when all disks are full, and then writes resume by themselves', () => {
  const scenario = Scenario.up({ segmentBytes: 32 * 1024, tailBytes: 4096, totalBytes: 400 * 1024 });
  const { cluster } = scenario;
  let last = scenario.written(1, key('first'), 10);
  while (last.kind === 'done') last = scenario.written(2, {}, 100);
  assert.equal([last.code, last.outcome], ['DISK_FULL', 'not_done']);
  order(scenario, 1, { first_id: 5000 });
  scenario.run(2000);
  assert.is(scenario.written(2, {}, 100).kind, 'done', scenario.withLogLines('writes go on'));
  assert.equal((scenario.written(2, key('first'), 10) as Appended).firstId, 1);
  assert.equal(cluster.violations, []);
  assert.equal(cluster.failures, []);
});

Trims.run();
