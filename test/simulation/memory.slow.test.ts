import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';
import { assertAgrees, busyDisks, codeOf, errorOf, serves, three } from '../support/scenes.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { isSoak, sampled, seeds } from '../support/seeds.ts';

/** Tests logs that are kept in memory, so that a restart loses the node's log (--memory, R-D3). */
const Memory = sampled(suite('memory'), 2);

Memory('recovers each log from the peers in a rolling restart (--memory, R-D3)', () => {
  const scenario = busyDisks({ memory: true });
  const { cluster } = scenario;
  const log = cluster.node(1).facade.logId();
  for (const id of [1, 3, 2]) {
    cluster.kill(id);
    scenario.run(300);
    cluster.start(id);
    serves(scenario, id);
    assert.is(errorOf(scenario, id), 'DAMAGED');
    scenario.waitFor(() => errorOf(scenario, id) === null, 20_000, `node ${id} does not heal`);
    scenario.run(1000);
    assert.is(cluster.node(id).facade.logId(), log);
  }
  assertAgrees(scenario, 'all were restarted');
  assert.ok(cluster.messages(2).length > 100);
});

Memory('stalls but loses nothing when two of three logs are lost (--memory, R-D3)', () => {
  const scenario = busyDisks({ memory: true });
  const { cluster } = scenario;
  scenario.stopWriting();
  scenario.run(200);
  for (const id of [1, 2]) cluster.kill(id);
  for (const id of [1, 2]) cluster.start(id);
  scenario.run(20_000);
  assert.is(cluster.leader, null);
  for (const id of three) assert.is(codeOf(scenario.written(id, { timeoutMs: 500 })), 'NO_LEADER');
  assert.is(cluster.messages(3).length, scenario.done().length);
});

Memory('starts a new log, and logs that, when all logs are lost (--memory)', () => {
  for (const seed of seeds(6)) {
    const random = new SeededRandom(`memory ${seed}`);
    const scenario = busyDisks({ memory: true, seed });
    const { cluster } = scenario;
    scenario.stopWriting();
    const logs = three.map((id) => cluster.node(id).facade.logId());
    assert.match(logs[0] ?? '', /^[0-9a-f]{16}-\d+$/);
    assert.is(new Set(logs).size, 1, 'all nodes name their log alike');
    for (const id of three) cluster.kill(id);
    const since = scenario.now;
    for (const id of random.shuffle(three)) {
      cluster.start(id);
      assert.is(cluster.node(id).facade.logId(), null);
      scenario.run(random.between(0, 300));
    }
    assert.is(cluster.settleLeader(3, 20_000), 3, scenario.withLogLines(`seed ${seed}`));
    assert.ok(scenario.lines('memory_lost_everywhere', since).length > 0);
    assert.is(scenario.written(1).kind, 'done');
    scenario.run(500);
    for (const id of three) assert.is(cluster.messages(id).length, 1, `node ${id}`);
    const begunAnew = new Set(three.map((id) => cluster.node(id).facade.logId()));
    assert.is(begunAnew.size, 1);
    assert.not.ok(begunAnew.has(logs[0] ?? ''), 'this one has another name');
  }
});

/** Kills all nodes and restarts them at about the same time, with empty logs. */
function restartAll(scenario: Scenario): void {
  const { cluster } = scenario;
  scenario.stopWriting();
  for (const id of three) cluster.kill(id);
  scenario.run(50);
  cluster.start();
}
function assertBeginsAnew(scenario: Scenario, what: string): void {
  const { cluster } = scenario;
  cluster.network.heal();
  assert.is.not(cluster.settleLeader(undefined, 20_000), null, scenario.withLogLines(`${what}: no leader for ever`));
  const areWell = (): boolean => three.every((id) => errorOf(scenario, id) === null);
  scenario.waitFor(areWell, 10_000, `${what}: a node stays damaged`);
  assert.is(scenario.written(1).kind, 'done', what);
}

Memory('recovers from a restart of all nodes although connections break at any moment', () => {
  for (let at = 0; at < 120; at += isSoak ? 2 : 14) {
    const scenario = Scenario.up({ memory: true, seed: at });
    const { cluster } = scenario;
    restartAll(scenario);
    scenario.run(at);
    // Reset two or all three links, up to three times.
    const random = new SeededRandom(`resets ${at}`);
    for (let i = 1 + random.int(3); i > 0; i--) {
      const pairs = random.shuffle([
        [1, 2],
        [1, 3],
        [2, 3],
      ] as const);
      for (const [a, b] of pairs.slice(0, 2 + random.int(2))) cluster.network.reset(a, b);
      scenario.run(random.between(0, 60));
    }
    assertBeginsAnew(scenario, `resets at ${at} ms`);
  }
});

Memory('recovers from a restart of all nodes although one detects it long before the others', () => {
  for (const early of three)
    for (const afterMs of [60, 200, 1000, 5000]) {
      const [a, b] = three.filter((id) => id !== early) as [NodeId, NodeId];
      const scenario = Scenario.up({ memory: true, seed: early });
      const { cluster } = scenario;
      const since = scenario.now;
      // The other two cannot connect, so only one node learns that all logs are lost. Then its connections break.
      cluster.network.cut(a, b);
      restartAll(scenario);
      scenario.run(afterMs);
      for (const id of [a, b]) cluster.network.reset(early, id);
      scenario.run(100);
      const what = `node ${early}, ${afterMs} ms`;
      const knew = scenario.lines('memory_lost_everywhere', since).map(({ node }) => node);
      assert.ok(knew.length > 0 && knew.every((id) => id === early), scenario.withLogLines(what));
      assertBeginsAnew(scenario, what);
    }
});

Memory('keeps writes made after a restart of all nodes when one node restarts again (R-D3)', () => {
  for (const again of three) {
    const scenario = Scenario.up({ memory: true, seed: again });
    const { cluster } = scenario;
    restartAll(scenario);
    assertBeginsAnew(scenario, 'all were restarted');
    const third = again === 1 ? 2 : 1;
    const kept = three.find((id) => id !== again && id !== third) as NodeId;
    // The write is committed with the node that will restart. The third node does not receive it.
    cluster.network.isolate(third);
    assert.ok(cluster.runUntil(() => cluster.leader !== null && cluster.leader !== third, 10_000));
    scenario.run(1000);
    assert.is(scenario.written(kept, { timeoutMs: 20_000 }).kind, 'done', scenario.withLogLines(`node ${again}`));
    const written = scenario.done().at(-1);
    cluster.kill(again);
    cluster.start(again);
    scenario.run(20);
    cluster.network.heal();
    cluster.network.isolate(kept);
    // Node `again` has lost the write and the third node never had it. The two must not start a new log together.
    scenario.run(5000);
    assert.ok(cluster.leader === null || cluster.leader === kept, scenario.withLogLines(`node ${again}`));
    cluster.network.heal();
    assert.is.not(cluster.settleLeader(undefined, 20_000), null);
    scenario.run(2000);
    for (const id of three)
      assert.ok(
        cluster.messages(id).some(({ text }) => text === written?.texts[0]),
        scenario.withLogLines(`node ${id}`),
      );
  }
});

Memory('does not let a node vote with the log that its disk had before it ran in memory (R-D3)', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  const restart = (): void => {
    cluster.kill(1);
    cluster.start(1);
    serves(scenario, 1);
  };
  cluster.inMemory.add(1);
  restart();
  scenario.waitFor(() => errorOf(scenario, 1) === null, 20_000, 'it does not heal');
  cluster.network.isolate(2);
  assert.is(scenario.written(3).kind, 'done');
  cluster.network.heal();
  cluster.network.isolate(3);
  cluster.inMemory.clear();
  restart();
  scenario.run(5000);
  assert.is(cluster.leader, null, 'only node 3 has the write');
  cluster.network.heal();
  scenario.waitFor(() => errorOf(scenario, 1) === null, 20_000, 'it does not heal');
  assert.is(cluster.messages(1).length, 1);
});

Memory('gives a single node the log of its disk back after it has run in memory', () => {
  const scenario = Scenario.up({ voters: [1] });
  const { cluster } = scenario;
  assert.is(scenario.written(1).kind, 'done');
  cluster.inMemory.add(1);
  for (const messages of [0, 1]) {
    cluster.kill(1);
    cluster.start(1);
    assert.is(cluster.settleLeader(1), 1);
    assert.is(cluster.node(1).facade.status().lastId, messages);
    cluster.inMemory.clear();
  }
});

Memory.run();
