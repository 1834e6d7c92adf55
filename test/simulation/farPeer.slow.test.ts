import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Scenario } from '../support/scenario.ts';

const FarPeer = suite('a distant peer');

FarPeer('does not slow down the other nodes after it has died (§5, R15, R17)', () => {
  // Only node 5 is far from node 1. It measures round trips of seconds, and must not base its timers on them for ever.
  const scenario = Scenario.up({ voters: [1, 2, 3, 4, 5], clockRates: new Map([[5, 0.97]]) });
  const { cluster } = scenario;
  cluster.network.shapeLink(1, 5, { latencyMs: 800, jitterMs: 400 });
  scenario.run(5000);
  cluster.crash(1);
  assert.is(cluster.settleLeader(5, 40_000), 5, scenario.withLogLines('the best one does not lead'));
  scenario.run(10_000);
  const at = scenario.now;
  scenario.run(10_000);
  assert.equal(scenario.lines('leader_lost', at), []);
  assert.equal(scenario.leaderships(at), []);
  assert.equal(scenario.verdict([2, 3, 4, 5]), []);
});

FarPeer('does not make the leader ping nearby followers less often (§5, R12)', () => {
  const scenario = Scenario.up({ voters: [1, 2, 3] });
  const { cluster } = scenario;
  cluster.network.shapeLink(1, 3, { latencyMs: 500, jitterMs: 100 });
  scenario.run(10_000);
  const at = scenario.now;
  // A slightly late ping must not count as a lost leader.
  cluster.network.shape(3, 2, { latencyMs: 0.25, jitterMs: 60 });
  scenario.run(30_000);
  assert.equal(
    scenario.lines('leader_lost', at).filter(({ node }) => node === 2),
    [],
  );
  assert.equal(scenario.verdict(), []);
});

FarPeer.run();
