import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Scenario } from '../support/scenario.ts';
import { assertHeals, busy, five, three } from '../support/scenes.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { heavy, isSoak, seeds } from '../support/seeds.ts';

/** Tests partial and asymmetric partitions, in which nodes see different peers: chain, hub, ring, one-way cuts (R12-R16). */
const Partitions = suite('partitions');

function cutEach(scenario: Scenario, nodes: readonly NodeId[]): void {
  for (const a of nodes) for (const b of nodes) if (a < b) scenario.cluster.network.cut(a, b);
}

heavy(Partitions)(
  'keeps its leader in a chain for minutes, and elects a new one when the leader is cut off (R12, R13)',
  () => {
    for (const middle of three.slice(0, isSoak ? 2 : 1)) {
      const scenario = busy({ seed: middle });
      const { cluster } = scenario;
      const end = middle === 1 ? 2 : 1;
      const at = scenario.now;
      cluster.network.cut(end, 3);
      scenario.settled(180_000, [3]);
      assert.equal(scenario.leaderships(at), [], scenario.withLogLines(`chain with ${middle} in the middle`));
      assert.equal(scenario.lines('election_started', at), []);
      cluster.network.cut(middle, 3);
      scenario.settled(6000, [1, 2]);
      assertHeals(scenario, `middle ${middle}`);
    }
  },
);

Partitions('elects a new leader when the old one can only send, or only receive (R16)', () => {
  for (const oneWay of ['hears', 'is heard']) {
    const scenario = busy();
    for (const peer of [1, 2]) {
      const [from, to] = oneWay === 'hears' ? [peer, 3] : [3, peer];
      scenario.cluster.network.cut(from as NodeId, to as NodeId, { oneWay: true });
    }
    const at = scenario.now;
    scenario.settled(4500, [2]);
    assert.ok(
      scenario.longestPauseMs(at) < 2000,
      `nobody ${oneWay}: ${scenario.longestPauseMs(at)} ms without a write`,
    );
    assertHeals(scenario, `nobody ${oneWay}`);
  }
});

Partitions('stays available with any single link cut in any one direction (R12, R13, R16)', () => {
  for (const from of three)
    for (const to of three) {
      if (from === to) continue;
      const scenario = busy({ seed: from * 10 + to });
      const at = scenario.now;
      scenario.cluster.network.cut(from, to, { oneWay: true });
      scenario.settled(5000, three);
      const changes = scenario.leaderships(at).length;
      assert.ok(changes <= 1, `${from} to ${to}: ${changes} leader changes`);
      assertHeals(scenario, `${from} to ${to}`);
    }
});

Partitions('stays available with any two links of five nodes cut in any one direction', () => {
  for (const seed of seeds(3)) {
    const random = new SeededRandom(`links ${seed}`);
    const scenario = busy({ voters: five, seed });
    const at = scenario.now;
    for (let i = 0; i < 2; i++) {
      const [a, b] = random.shuffle(five) as [NodeId, NodeId];
      scenario.cluster.network.cut(a, b, { oneWay: true });
    }
    scenario.settled(6000, five);
    assert.ok(scenario.leaderships(at).length <= 2, scenario.withLogLines(`seed ${seed}`));
    assertHeals(scenario, `seed ${seed}`);
  }
});

Partitions("keeps its leader in Cloudflare's partial partition of November 2020 (R12, R13)", () => {
  const scenario = busy();
  const at = scenario.now;
  scenario.cluster.network.cut(1, 3);
  scenario.settled(8000, [3]);
  assert.equal(scenario.leaderships(at), []);
  // Repeat with a leader that is not the highest node, and that cannot reach node 3 at all.
  const { cluster } = scenario;
  cluster.network.heal();
  cluster.kill(3);
  assert.is(cluster.settleLeader(2), 2);
  cluster.network.cut(2, 3);
  cluster.start(3);
  scenario.run(1);
  const since = scenario.now;
  scenario.settled(8000, [2]);
  assert.equal(scenario.leaderships(since), [], scenario.withLogLines('node 3 sees node 1 alone'));
  assertHeals(scenario);
});

Partitions('elects the hub when it is the only node that reaches a majority (R14, R15)', () => {
  for (const seed of seeds(2)) {
    const scenario = busy({ voters: five, seed });
    cutEach(scenario, [2, 3, 4, 5]);
    scenario.settled(6000, [1]);
    assertHeals(scenario, `seed ${seed}`);
  }
});

Partitions('elects a hub that has the oldest log, which then adopts what it missed (R13, R5)', () => {
  for (const seed of seeds(2)) {
    const scenario = busy({ voters: five, seed });
    const { cluster } = scenario;
    cluster.network.isolate(1);
    scenario.run(2000);
    const before = scenario.done().length;
    cluster.network.heal();
    cluster.network.isolate(5);
    cutEach(scenario, [2, 3, 4]);
    scenario.settled(6000, [1]);
    assert.ok(before > 40);
    assertHeals(scenario, `seed ${seed}`);
  }
});

Partitions('keeps its leader in a ring where each node reaches a bare majority (R12)', () => {
  for (const seed of seeds(2)) {
    const scenario = busy({ voters: five, seed });
    const at = scenario.now;
    for (let i = 0; i < 5; i++) scenario.cluster.network.cut(i + 1, ((i + 2) % 5) + 1);
    scenario.settled(8000, [5]);
    assert.equal(scenario.leaderships(at), [], scenario.withLogLines(`seed ${seed}`));
    assertHeals(scenario, `seed ${seed}`);
  }
});

Partitions(
  'does not change the leader when one link is cut or heals, and fails no write that has a path (R12, R13)',
  () => {
    for (const [a, b] of [
      [1, 3],
      [2, 3],
      [1, 2],
    ] as const) {
      const scenario = busy({ seed: a + b });
      const at = scenario.now;
      scenario.cluster.network.cut(a, b);
      scenario.run(5000);
      scenario.cluster.network.heal();
      scenario.run(5000);
      assert.equal(scenario.leaderships(at), [], scenario.withLogLines(`${a} and ${b}`));
      assertHeals(scenario);
      const failed = scenario.told.filter((write) => write.answer?.kind !== 'done' && (write.at !== a || b !== 3));
      assert.is(failed.length, 0, scenario.withLogLines(`${a} and ${b}`));
    }
  },
);

Partitions.run();
