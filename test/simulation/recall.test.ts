/** Tests fetching the incident history from the peers, in a cluster of three simulated nodes. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { PastOfPeer } from '../../actors/facade.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';

const Recall = suite('recall');

const pastOf = (id: NodeId, question: string): Buffer => Buffer.from(`${id}: ${question} `.repeat(5000));
function aClusterWithHistory(): Scenario {
  const scenario: Scenario = Scenario.up({
    past: (id) => ({
      now: () => scenario.cluster.trueTime + scenario.cluster.wallSkewOf(id),
      recall: (question, done) => done(pastOf(id, question)),
    }),
  });
  return scenario;
}
const asked = (scenario: Scenario, at: NodeId): { pasts: readonly PastOfPeer[] | undefined } => {
  const answer: { pasts: readonly PastOfPeer[] | undefined } = { pasts: undefined };
  void scenario.cluster.ask(at, 'observer', {
    type: 'past.wanted',
    question: 'today',
    settle: (pasts) => {
      answer.pasts = [...pasts].sort((a, b) => a.peer - b.peer);
    },
  });
  return answer;
};

Recall("fetches the peers' histories in chunks, with their clock offsets", () => {
  const scenario = aClusterWithHistory();
  const { cluster } = scenario;
  const answer = asked(scenario, 1);
  scenario.run(200);
  assert.equal(
    answer.pasts?.map((past) => [past.peer, past.kind === 'answered' && past.bytes.equals(pastOf(past.peer, 'today'))]),
    [
      [2, true],
      [3, true],
    ],
  );
  cluster.jumpWall(2, 5000);
  const later = asked(scenario, 1);
  scenario.run(200);
  const [before, after] = [answer.pasts?.[0], later.pasts?.[0]];
  if (before?.kind !== 'answered' || after?.kind !== 'answered') throw new Error('2 has not answered');
  assert.ok(Math.abs(after.aheadMs - before.aheadMs - 5000) <= after.withinMs + before.withinMs);
  assert.ok(after.withinMs < 50, `${after.withinMs}`);
  assert.equal(scenario.verdict(), []);
});

Recall('does not wait indefinitely for an unreachable peer', () => {
  const scenario = aClusterWithHistory();
  scenario.cluster.network.partition([1, 2], [3]);
  const answer = asked(scenario, 1);
  scenario.run(2100);
  assert.equal(
    answer.pasts?.map(({ peer, kind }) => [peer, kind]),
    [
      [2, 'answered'],
      [3, 'unreachable'],
    ],
  );
});

Recall.run();
