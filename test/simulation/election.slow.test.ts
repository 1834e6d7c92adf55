import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';
import { assertAgrees, assertHeals, busy, five } from '../support/scenes.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { heavy, sampled, seeds } from '../support/seeds.ts';

/** Tests which node leads and when, from the first election to nodes that leave and return (PROTOCOL §5). */
const Election = sampled(suite('election'), 2);

Election('elects the highest node first, with no other leader before it (R14, R15, R21)', () => {
  for (const seed of seeds(5)) {
    const scenario = new Scenario({ voters: five, seed });
    scenario.cluster.start();
    scenario.run(1500);
    assert.equal(scenario.leaders(), [5], scenario.withLogLines(`seed ${seed}`));
  }
});

Election('recovers within half a second when the leader is killed, and transfers leadership back (R19, R17)', () => {
  for (const seed of seeds(3)) {
    const scenario = busy({ seed });
    const { cluster } = scenario;
    const killedAt = scenario.now;
    cluster.kill(3);
    scenario.run(1500);
    assert.is(cluster.leader, 2, scenario.withLogLines(`seed ${seed}`));
    assert.ok(scenario.longestPauseMs(killedAt) < 500, `${scenario.longestPauseMs(killedAt)} ms without a write`);
    const back = scenario.now;
    cluster.start(3);
    scenario.settled(8000, [3]);
    assert.is(scenario.leaderships(back).length, 1, scenario.withLogLines(`seed ${seed}`));
    assert.equal(scenario.verdict(), []);
  }
});

Election('recovers within a second when the leader falls silent (R12, R16)', () => {
  const scenario = busy();
  const { cluster } = scenario;
  const at = scenario.now;
  cluster.network.isolate(3);
  scenario.run(2000);
  assert.is(cluster.leader, 2, scenario.withLogLines('node 3 is cut off'));
  assert.is.not(cluster.node(3).facade.status().role, 'leading', 'R16: it knows that nobody answers');
  assert.ok(scenario.longestPauseMs(at) < 1000, `${scenario.longestPauseMs(at)} ms without a write`);
  cluster.network.heal();
  scenario.settled(8000, [3]);
  assertHeals(scenario);
});

Election('survives leader pauses of 100, 600 and 3000 ms (R12, R16, R20)', () => {
  for (const seed of seeds(2)) {
    const scenario = busy({ voters: five, seed });
    for (const ms of [100, 600, 3000]) {
      const leader = scenario.cluster.leader as NodeId;
      const at = scenario.now;
      scenario.cluster.pause(leader);
      scenario.run(ms);
      scenario.cluster.resume(leader);
      scenario.settled(8000, five);
      if (ms === 100) assert.is(scenario.leaderships(at).length, 0, 'a stall below TS is no reason to elect');
    }
    assertHeals(scenario, `seed ${seed}`);
  }
});

Election('is not disturbed by followers that pause (R12, R13, R20)', () => {
  const scenario = busy();
  const { cluster } = scenario;
  const at = scenario.now;
  for (let i = 0; i < 10; i++) {
    cluster.pause(1 + (i % 2));
    scenario.run(1000);
    cluster.resume(1 + (i % 2));
    scenario.run(500);
  }
  assert.equal(scenario.leaderships(at), [], scenario.withLogLines('ten pauses of a second'));
  // The frames waiting in a paused follower's sockets show that the leader is alive. It reads them before suspecting the leader.
  assert.equal(scenario.lines('leader_lost', at), [], scenario.withLogLines('ten pauses of a second'));
  assert.equal(scenario.lines('election_started', at), []);
  assertHeals(scenario);
});

Election('has few leader changes when the highest node flaps 30 times (R17)', () => {
  const scenario = busy();
  const { cluster } = scenario;
  const at = scenario.now;
  for (let i = 0; i < 30; i++) {
    cluster.network.isolate(3);
    scenario.run(600);
    cluster.network.heal();
    scenario.run(3400); // Longer than `stableMs`. Without the backoff, every flap would end in a leadership transfer.
  }
  const changes = scenario.leaderships(at).length;
  assert.ok(changes <= 4, `${changes} leader changes in 30 flaps`);
  const offered = (scenario.now - at) / 50;
  const done = scenario.done(at).length;
  // Two thirds of the writes go to nodes that can always reach a majority.
  assert.ok(done > 0.75 * offered, `${done} of ${offered} writes were done`);
  assertAgrees(scenario, 'after the flaps');
});

heavy(Election)('has few leader changes when the highest node is killed every few seconds (R17)', () => {
  const scenario = busy();
  const { cluster } = scenario;
  const at = scenario.now;
  for (let i = 0; i < 12; i++) {
    cluster.kill(3);
    scenario.run(800);
    cluster.start(3);
    scenario.run(3200);
  }
  const changes = scenario.leaderships(at).length;
  assert.ok(changes <= 4, `${changes} leader changes in 12 kills`);
  assertAgrees(scenario, 'after the kills');
});

Election('recovers from a promise made to a candidate that died (R18)', () => {
  for (const seed of seeds(6)) {
    const scenario = busy({ seed });
    const { cluster } = scenario;
    // Node 2 campaigns while the leader is isolated, and dies at a point where node 1 may already have promised.
    cluster.network.isolate(3);
    cluster.crashAtFailpoint(2, seed % 2 ? 'barrier.appended' : 'promise.persisted');
    scenario.waitFor(() => !cluster.isUp(2), 3000, 'node 2 never campaigned');
    cluster.network.heal();
    const at = scenario.now;
    scenario.settled(6000, [3]);
    assert.ok(scenario.longestPauseMs(at) < 3000);
    assertHeals(scenario, `seed ${seed}`);
  }
});

Election('keeps its leader when both followers stall together (check quorum, R16, waits 2·TS)', () => {
  const scenario = busy();
  const { cluster, told } = scenario;
  const random = new SeededRandom('stalls');
  const at = scenario.now;
  for (let i = 0; i < 40; i++) {
    cluster.pause(1);
    cluster.pause(2);
    scenario.run(190 + 190 * random.next());
    cluster.resume(1);
    cluster.resume(2);
    scenario.run(500);
  }
  assert.equal(scenario.leaderships(at), [], scenario.withLogLines('40 stalls of 190 to 380 ms'));
  assert.ok(told.length > 500);
  assertHeals(scenario);
});

Election('recovers from a restart of all nodes, three first and the rest later (R21, R15)', () => {
  for (const seed of seeds(2)) {
    const scenario = busy({ voters: five, seed });
    const { cluster } = scenario;
    for (const id of five) cluster.kill(id);
    scenario.run(500);
    for (const id of [2, 4, 1]) {
      cluster.start(id);
      scenario.run(50);
    }
    scenario.settled(5000, [4]);
    cluster.start(5, 3);
    scenario.settled(12_000, [5]);
    assert.equal(scenario.verdict(), [], `seed ${seed}`);
  }
});

Election('ranks by priority before id, in the first election and when a node returns (R14, R15, R17)', () => {
  const scenario = new Scenario({
    priorities: new Map([
      [1, 10],
      [3, -5],
    ]),
  });
  const { cluster } = scenario;
  cluster.start();
  assert.is(cluster.settleLeader(), 1, scenario.withLogLines('node 1 has the highest priority'));
  scenario.writeAlways();
  scenario.run(1500);
  assert.is(scenario.leaderships().length, 1);
  // A second crash would cost node 1 a cooldown (R100), so it crashes only below.
  cluster.stop(1);
  scenario.settled(3000, [2]);
  cluster.start(1);
  scenario.settled(8000, [1]);
  cluster.kill(1);
  cluster.kill(2);
  scenario.run(1000);
  cluster.start(2);
  scenario.settled(8000, [2]);
  cluster.start(1);
  scenario.settled(8000, [1]);
  assert.equal(scenario.verdict(), []);
});

Election('resolves duelling candidates even if most disks are slow (R15)', () => {
  const scenario = Scenario.up({ voters: [1, 2, 3, 4, 5, 6, 7] });
  const { cluster } = scenario;
  for (const id of [1, 2, 3, 4]) cluster.disk(id).faults.slowFsyncMs = 600;
  cluster.kill(7);
  assert.is(cluster.settleLeader(6, 30_000), 6);
});

Election.run();
