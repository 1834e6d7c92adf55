import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../../protocol/epoch.ts';
import { Scenario } from '../../support/scenario.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { sampled, seeds } from '../../support/seeds.ts';

const SlowDisks = sampled(suite('a cluster whose disks are slow (R110)'), 3);

const three = [1, 2, 3];
const writeTimes = [1200, 2500];
const patient = { timeoutMs: 60_000 };

function slowDown({ cluster }: Scenario, ids: readonly NodeId[], writeMs: number): void {
  for (const id of ids) cluster.disk(id).faults.slowFsyncMs = writeMs;
}

/** Writes for the time of twelve disk writes. All writes must succeed under one leader, and the nodes must name the slow disks. */
function assertGoesOn(scenario: Scenario, slow: readonly NodeId[], writeMs: number): void {
  const { cluster } = scenario;
  const since = scenario.now;
  const story = (words: string): string => scenario.withLogLines(`${writeMs} ms at nodes ${slow}: ${words}`);
  const first = scenario.told.length;
  scenario.writeAlways(300, patient);
  scenario.run(12 * writeMs);
  scenario.stopWriting();
  const writes = scenario.told.slice(first);
  scenario.waitFor(() => writes.every(({ answer }) => answer), 6 * writeMs, `${writeMs} ms: a write is not answered`);
  assert.is(writes.filter(({ answer }) => answer?.kind !== 'done').length, 0, story('writes have failed'));
  assert.is(scenario.lines('leader_stepped_down', since).length, 0, story('a leader has stepped down'));
  assert.is(scenario.lines('node_sick', since).length, 0, story('a node is called sick'));
  for (const id of slow)
    assert.equal(cluster.node(id).facade.status().slowDisks?.nodes, slow, story(`node ${id} names other disks`));
}

SlowDisks('keeps its leader, names the disks, and is well at once when they are', () => {
  for (const voters of [[1], three])
    for (const writeMs of writeTimes) {
      const scenario = Scenario.up({ voters });
      scenario.run(1000);
      slowDown(scenario, voters, writeMs);
      assertGoesOn(scenario, voters, writeMs);
      slowDown(scenario, voters, 0);
      scenario.writeAlways(100);
      scenario.run(3 * writeMs + 2000);
      const { fitness, slowDisks } = scenario.cluster.node(1).facade.status();
      assert.equal([fitness.state, slowDisks, scenario.lines('node_sick'), scenario.verdict()], ['fit', null, [], []]);
    }
});

SlowDisks('keeps a leader with a quick disk if the followers are slow', () => {
  const scenario = Scenario.up();
  slowDown(scenario, [1, 2], 1200);
  assertGoesOn(scenario, [1, 2], 1200);
});

SlowDisks('neither changes its leader nor reports anything after one stall of all disks', () => {
  const scenario = Scenario.up();
  scenario.writeAlways(100);
  scenario.run(5000);
  const since = scenario.now;
  slowDown(scenario, three, 2500);
  scenario.run(500);
  slowDown(scenario, three, 0);
  scenario.run(6000);
  assert.equal([scenario.leaders(since), scenario.lines('disks_slow'), scenario.lines('node_sick')], [[], [], []]);
});

SlowDisks('is not one whose nodes were paused during a write (R20)', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  scenario.run(5000);
  scenario.write(3);
  scenario.waitFor(() => [1, 2].every((id) => cluster.disk(id).isWriting('segment')), 100, 'nothing is written');
  for (const id of three) cluster.pause(id);
  scenario.run(4000);
  for (const id of three) cluster.resume(id);
  scenario.run(150);
  assert.is(cluster.node(1).root.system.get('election').getSnapshot().context.ballot.timing.patienceMs, 0);
});

SlowDisks('forms, and restarts', () => {
  for (const voters of [[1], three])
    for (const writeMs of writeTimes) {
      const scenario = new Scenario({ voters });
      const { cluster } = scenario;
      slowDown(scenario, voters, writeMs);
      for (const start of ['first', 'second']) {
        for (const id of voters) cluster.kill(id);
        cluster.start();
        scenario.waitFor(() => cluster.leader !== null, 20 * writeMs, `${writeMs} ms: no leader at the ${start} start`);
        scenario.run(10 * writeMs); // The nodes agree on their format, and the highest takes the lead.
        assertGoesOn(scenario, voters, writeMs);
      }
      assert.equal(scenario.verdict(), []);
    }
});

SlowDisks('fails over within a few write times, also if it was idle and has not noticed the disks', () => {
  for (const seed of seeds(20)) {
    const random = new SeededRandom(`slow failover ${seed}`);
    const voters = random.pick([three, three, [1, 2, 3, 4, 5]]);
    const writeMs = random.between(1000, 2500);
    for (const isBusy of [true, false]) {
      const scenario = Scenario.up({ seed, voters });
      const { cluster } = scenario;
      scenario.run(1000);
      slowDown(scenario, voters, writeMs);
      if (isBusy) scenario.writeAlways(300, patient);
      scenario.run(random.between(3, 5) * writeMs);
      cluster.crash(voters.length, { silent: random.chance(0.5) });
      scenario.stopWriting();
      scenario.waitFor(() => cluster.leader !== null, 12 * writeMs, `seed ${seed}: nobody leads at ${writeMs} ms`);
      const left = voters.slice(0, -1);
      scenario.run(4 * writeMs);
      assertGoesOn(scenario, left, writeMs);
      assert.equal(scenario.verdict(left), []);
    }
  }
});

SlowDisks('hands the lead back to the highest node while it is busy (R17)', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  cluster.kill(3);
  cluster.settleLeader(2);
  slowDown(scenario, three, 1200);
  scenario.writeAlways(300, patient);
  cluster.start(3);
  scenario.waitFor(() => cluster.leader === 3, 40_000, 'node 3 does not lead');
  assert.equal([scenario.lines('handover_failed'), scenario.verdict()], [[], []]);
});

SlowDisks('still loses its leader if all disks hang, and calls them hung (R23)', () => {
  for (const voters of [[1], three]) {
    const scenario = Scenario.up({ voters });
    const { cluster } = scenario;
    scenario.run(1000);
    slowDown(scenario, voters, 600_000);
    scenario.write(1);
    scenario.run(4500);
    for (const id of voters) {
      const { fitness, slowDisks } = cluster.node(id).facade.status();
      assert.equal([fitness.state === 'sick' && fitness.cause, slowDisks], ['hungDisk', null]);
    }
    scenario.waitFor(() => cluster.leader === null, 10_000, 'the leader stays');
  }
});

SlowDisks('still loses a leader that is cut off, as soon as on quick disks (R16)', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  slowDown(scenario, three, 2500);
  scenario.writeAlways(300, patient);
  scenario.run(10_000);
  for (const id of [1, 2]) cluster.network.cut(3, id);
  scenario.waitFor(() => cluster.leader === null, 700, 'the leader stays');
});

SlowDisks.run();
