import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../protocol/epoch.ts';
import { newestFormat } from '../../protocol/formats/logFormats.ts';
import { Scenario } from '../support/scenario.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { seeds } from '../support/seeds.ts';
import type { ClusterOptions, SimulatedCluster } from '../support/simulatedCluster.ts';

const Formation = suite('formation');

/** Returns the ids of all clusters that any node has logged joining. */
const clustersIn = ({ lines }: SimulatedCluster): readonly unknown[] => [
  ...new Set(lines.filter(({ event }) => event === 'cluster_joined').map(({ fields }) => fields.cluster_id)),
];

/** Asserts that the nodes form one healthy cluster: the highest node leads, writes succeed, and all nodes return them. */
function assertFormed(scenario: Scenario, what: string): void {
  const { cluster } = scenario;
  const best = Math.max(...cluster.voters);
  assert.is(cluster.settleLeader(best, 20_000), best, scenario.withLogLines(`${what}: node ${best} does not lead`));
  const { voters } = cluster;
  const serve = (): boolean => voters.every((id) => cluster.node(id).facade.status().serving);
  scenario.waitFor(serve, 10_000, what);
  for (const id of voters) scenario.write(id);
  assert.equal(scenario.verdict(), [], what);
  assert.is(scenario.done().length, voters.length, what);
  assert.is(clustersIn(cluster).length, 1, `${what}: ${clustersIn(cluster)}`);
  for (const id of voters) assert.is(cluster.node(id).facade.status().clusterId, clustersIn(cluster)[0], what);
}

const started = (options: ClusterOptions): Scenario => {
  const scenario = new Scenario(options);
  scenario.cluster.start();
  return scenario;
};

Formation('forms one cluster from one, three, five or seven empty disks (R25)', () => {
  for (const voters of [[1, 2, 3], [7], [1, 2, 3, 4, 5], [2, 3, 5, 7, 11, 13, 17]])
    for (const seed of seeds(3)) {
      const scenario = started({ voters, seed });
      assertFormed(scenario, `voters ${voters}, seed ${seed}`);
      assert.is(scenario.leaderships().length, 1, `voters ${voters}, seed ${seed}`);
    }
});

Formation('does not form until all voters are present, however long that takes (R25)', () => {
  for (const late of [1, 2, 3]) {
    const scenario = new Scenario({ seed: late });
    const { cluster } = scenario;
    cluster.start(...cluster.voters.filter((id) => id !== late));
    scenario.run(10_000);
    assert.equal(clustersIn(cluster), []);
    assert.is(cluster.leader, null);
    const asked = scenario.write(late === 1 ? 2 : 1, { timeoutMs: 1000 });
    scenario.run(1100);
    assert.is(asked.answer?.kind === 'trouble' && asked.answer.outcome, 'not_done');
    cluster.start(late);
    assertFormedAfterRefusal(scenario, late);
  }
});
function assertFormedAfterRefusal(scenario: Scenario, late: NodeId): void {
  const { cluster } = scenario;
  assert.is(cluster.settleLeader(3, 20_000), 3, scenario.withLogLines(`node ${late} came late`));
  assert.is(scenario.written(late).kind, 'done');
  assert.is(clustersIn(cluster).length, 1);
  assert.equal(scenario.verdict(), []);
}

Formation('survives a power cut of the founder or a joiner just as its roster reaches the disk (R25)', () => {
  for (const victim of [1, 2, 3])
    for (const restartMs of [0, 30, 700, 5000])
      for (const seed of seeds(3)) {
        const scenario = new Scenario({ seed });
        const { cluster } = scenario;
        cluster.crashAtFailpoint(victim, 'roster.persisted');
        cluster.start();
        scenario.waitFor(() => !cluster.isUp(victim), 5000, `node ${victim} never had its roster`);
        scenario.run(restartMs);
        cluster.start(victim);
        assertFormed(scenario, `node ${victim} with its roster, back after ${restartMs} ms, seed ${seed}`);
      }
});

Formation('eventually forms one cluster if any node loses power at any time during formation (R25, R-D1a)', () => {
  // The roster is created about 50 to 100 ms after the start. After 200 ms the cluster is running.
  for (let at = 1; at <= 300; at += at < 120 ? 4 : 30) {
    const random = new SeededRandom(`formation ${at}`);
    const scenario = started({ seed: at });
    const { cluster } = scenario;
    const victim = random.pick(cluster.voters);
    scenario.run(at);
    if (random.chance(0.5)) cluster.crash(victim, { silent: random.chance(0.5) });
    else cluster.kill(victim);
    const other = random.pick(cluster.voters);
    if (random.chance(0.4) && other !== victim) {
      scenario.run(random.between(0, 40));
      cluster.crash(other);
    }
    scenario.run(random.between(0, 400));
    for (const id of cluster.voters) if (!cluster.isUp(id)) cluster.start(id);
    assertFormed(scenario, `node ${victim} at ${at} ms`);
  }
});

Formation('does not report a lost identity for a new node that crashes during its first writes (R-D1a)', () => {
  for (let at = 1; at < 80; at += 3) {
    const random = new SeededRandom(`first writes ${at}`);
    const scenario = started({ seed: at });
    const { cluster } = scenario;
    const victim = random.pick(cluster.voters);
    cluster.crash(victim);
    cluster.disk(victim).wipe();
    cluster.disk(victim).faults.slowFsyncMs = 30;
    cluster.start(victim);
    scenario.run(at);
    cluster.kill(victim); // Unsynced data survives in the page cache.
    cluster.start(victim);
    scenario.run(random.between(1, 80));
    cluster.crash(victim); // Now it is lost.
    cluster.disk(victim).faults.slowFsyncMs = 0;
    cluster.start(victim);
    scenario.run(500);
    assert.equal(cluster.failures, [], `killed at ${at} ms`);
  }
});

Formation('eventually forms one cluster although connections keep breaking (R25)', () => {
  for (const seed of seeds(10)) {
    const random = new SeededRandom(`breaks ${seed}`);
    const scenario = started({ seed, jitterMs: 5 });
    for (let i = 0; i < 20; i++) {
      scenario.run(random.between(0, 20));
      const [a, b] = random.shuffle(scenario.cluster.voters) as [NodeId, NodeId];
      scenario.cluster.network.reset(a, b);
    }
    assertFormed(scenario, `seed ${seed}`);
  }
});

Formation(
  'turns a wiped voter into a learner that reports its lost identity, while the others continue (R31, R-D4)',
  () => {
    for (const wiped of [1, 2, 3]) {
      const scenario = Scenario.up({ seed: wiped });
      const { cluster } = scenario;
      scenario.writeAlways();
      scenario.run(500);
      cluster.kill(wiped);
      cluster.disk(wiped).wipe();
      scenario.run(100);
      cluster.start(wiped);
      scenario.settled(4000, wiped === 3 ? [2] : [3]);
      const status = cluster.node(wiped).facade.status();
      assert.is(status.identityTrouble, 'IDENTITY_LOST', scenario.withLogLines(`node ${wiped}`));
      assert.is(clustersIn(cluster).length, 1);
      assert.equal(cluster.messages(wiped), cluster.messages(wiped === 3 ? 2 : 3));
      assert.equal(scenario.verdict(cluster.voters.filter((id) => id !== wiped)), []);
    }
  },
);

Formation('stalls with one node wiped and another dead, and does not start a second history (R25)', () => {
  for (const wiped of [1, 2, 3])
    for (const dead of [1, 2, 3]) {
      if (wiped === dead) continue;
      const scenario = Scenario.up({ seed: wiped * 10 + dead });
      const { cluster } = scenario;
      for (let i = 0; i < 20; i++) scenario.write(1);
      scenario.run(300);
      assert.is(scenario.done().length, 20);
      cluster.kill(wiped);
      cluster.kill(dead);
      cluster.disk(wiped).wipe();
      cluster.start(wiped);
      scenario.run(10_000);
      assert.is(cluster.leader, null, scenario.withLogLines(`${wiped} wiped, ${dead} dead`));
      assert.is(cluster.node(wiped).facade.status().lastId, 0);
      cluster.start(dead);
      const best = Math.max(...cluster.voters.filter((id) => id !== wiped));
      assert.is(cluster.settleLeader(best), best);
      assert.equal(scenario.verdict(cluster.voters.filter((id) => id !== wiped)), []);
      assert.is(cluster.messages(best).length, 20);
      assert.is(clustersIn(cluster).length, 1);
    }
});

Formation('does not let two wiped nodes found a new cluster while the third has its data (R25)', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  assert.is(scenario.written(2).kind, 'done');
  scenario.run(100); // Node 3 leads, and needs a moment to learn that node 2 has the write too.
  for (const id of [1, 2]) {
    cluster.kill(id);
    cluster.disk(id).wipe();
    cluster.start(id);
  }
  scenario.run(10_000);
  assert.is(cluster.leader, null);
  assert.is(clustersIn(cluster).length, 1);
  for (const id of [1, 2]) assert.is(cluster.node(id).facade.status().identityTrouble, 'IDENTITY_LOST');
  assert.is(cluster.messages(3).length, 1);
});

Formation('continues without the founder if it is wiped when only one other node has joined (R25)', () => {
  // Node 1 has created the roster, node 2 has joined, and node 3 may not know of it yet. Then node 1's disk is replaced.
  const scenario = new Scenario();
  const { cluster } = scenario;
  cluster.crashAtFailpoint(3, 'roster.persisted'); // After a power cut at this point, the roster may or may not be on disk.
  cluster.start();
  assert.ok(cluster.runUntil(() => !cluster.isUp(3), 5000));
  cluster.kill(1);
  cluster.disk(1).wipe();
  cluster.start(1);
  scenario.run(3000);
  cluster.start(3);
  assert.is(cluster.settleLeader(3), 3, scenario.withLogLines('nodes 2 and 3 are a majority'));
  assert.is(scenario.written(2).kind, 'done');
  assert.is(cluster.node(1).facade.status().identityTrouble, 'IDENTITY_LOST');
  assert.is(clustersIn(cluster).length, 1);
  assert.equal(scenario.verdict([2, 3]), []);
});

Formation('does not form if one node is configured differently, and reports that at all nodes (R25)', () => {
  for (const odd of [1, 2, 3]) {
    const membership = new Map<NodeId, readonly NodeId[]>([[odd, [1, 2, 3, 4, 5]]]);
    const scenario = new Scenario({ membership, seed: odd });
    const { cluster } = scenario;
    cluster.start();
    scenario.run(5000);
    assert.equal(clustersIn(cluster), []);
    for (const id of cluster.voters)
      assert.is(
        cluster.node(id).facade.status().identityTrouble,
        'CONFIG_MISMATCH',
        `node ${id}, ${odd} is the odd one`,
      );
    // Once the configuration is corrected, the cluster forms.
    membership.clear();
    cluster.kill(odd);
    scenario.run(200);
    cluster.start(odd);
    assertFormed(scenario, `node ${odd} was the odd one`);
  }
});

Formation('refuses to start a member that is configured with different voters (R25)', () => {
  const membership = new Map<NodeId, readonly NodeId[]>();
  const scenario = new Scenario({ membership });
  const { cluster } = scenario;
  cluster.start();
  assert.is(cluster.settleLeader(3), 3);
  cluster.kill(1);
  membership.set(1, [1, 2]);
  cluster.start(1);
  scenario.run(1000);
  assert.not.ok(cluster.isUp(1));
  assert.match(cluster.failures[0]?.reason ?? '', /CONFIG_MISMATCH/);
  assert.is(cluster.leader, 3);
});

Formation('keeps two clusters separate when their nodes meet (R25)', () => {
  // Two clusters use the same node ids. Node 3 of one cluster starts among the nodes of the other.
  const one = Scenario.up({ seed: 1 });
  const two = Scenario.up({ seed: 2 });
  assert.is(one.written(1).kind, 'done');
  assert.is(two.written(1).kind, 'done');
  const { cluster } = one;
  cluster.kill(3);
  cluster.disk(3).wipe();
  const stranger = two.cluster.disk(3);
  two.cluster.kill(3);
  for (const name of stranger.names) cluster.disk(3).put(name, stranger.content(name));
  cluster.start(3);
  one.run(3000);
  assert.is(cluster.leader, 2);
  assert.is(cluster.node(3).facade.status().identityTrouble, 'CONFIG_MISMATCH', one.withLogLines('the stranger'));
  assert.is(one.written(1).kind, 'done');
  assert.equal(one.verdict([1, 2]), []);
});

Formation('keeps the data of a single-node cluster through restarts and power cuts (R8, R9)', () => {
  for (const seed of seeds(10)) {
    const random = new SeededRandom(`single ${seed}`);
    const scenario = Scenario.up({ voters: [4], seed });
    const { cluster } = scenario;
    for (let life = 0; life < 5; life++) {
      scenario.writeAlways(3);
      scenario.run(random.between(50, 500));
      scenario.stopWriting();
      if (random.chance(0.5)) cluster.kill(4);
      else cluster.crash(4);
      cluster.start(4);
      assert.is(cluster.settleLeader(4), 4);
    }
    assert.ok(scenario.done().length > 50);
    assert.equal(scenario.verdict(), [], `seed ${seed}`);
  }
});

Formation('agrees on the newest format even if messages are waiting for the first leader (R40)', () => {
  // The leader's own disk is done with the barrier long before a follower has it.
  const scenario = started({ latencyMs: 20 });
  while (scenario.done().length === 0 && scenario.now < 20_000) {
    for (const id of scenario.cluster.voters) scenario.write(id);
    scenario.run(10);
  }
  const view = scenario.cluster.node(3).facade.streams.view();
  assert.is(view.kind === 'view' && view.format, newestFormat);
});

/** Writes a message as early as possible, and returns the log format that the cluster has then. */
function formatAtFirstMessage(scenario: Scenario, at: NodeId): number {
  while (scenario.done().length === 0 && scenario.now < 20_000) {
    scenario.write(at);
    scenario.run(10);
  }
  return scenario.cluster.node(at).facade.cluster().format.agreed;
}

function justFormed(options: ClusterOptions): Scenario {
  const scenario = started(options);
  const haveJoined = (): boolean => scenario.lines('cluster_joined').length === scenario.cluster.voters.length;
  scenario.waitFor(haveJoined, 5000, 'the cluster did not form');
  return scenario;
}

Formation('agrees on the newest format while a founder is away (R40)', () => {
  for (const away of [1, 2, 3]) {
    const scenario = justFormed({});
    scenario.cluster.pause(away);
    assert.is(formatAtFirstMessage(scenario, (away % 3) + 1), newestFormat, `without ${away}`);
    scenario.cluster.resume(away);
    assert.equal(scenario.verdict(), []);
  }
});

Formation('agrees on the newest format after a power cut during the first start (R40)', () => {
  for (const voters of [[1], [1, 2, 3]])
    for (const format of [1, 2]) {
      const scenario = justFormed({ voters });
      const { cluster } = scenario;
      scenario.waitFor(() => cluster.node(1).facade.cluster().format.agreed === format, 5000, `no format ${format}`);
      for (const id of voters) cluster.crash(id);
      cluster.start(...voters.slice(0, 2));
      assert.is(formatAtFirstMessage(scenario, 1), newestFormat, `voters ${voters}, cut in format ${format}`);
    }
});

Formation.run();
