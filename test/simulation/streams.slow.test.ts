/** Tests faults in a dense stream of writes, during replication pacing and linger (replication/leader/pacing.ts, ingress/linger.ts). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';
import { assertAgrees } from '../support/scenes.ts';
import { seeds } from '../support/seeds.ts';

const Streams = suite('a dense stream of writes');

function stream(scenario: Scenario, at: NodeId, count: number): void {
  for (let i = 0; i < count; i++) {
    if (scenario.cluster.isUp(at)) scenario.write(at);
    scenario.run(0.25);
  }
}

/** Writes until one follower is well ahead of the other, and returns that follower as `quick`. */
function aStream(seed: number, at: NodeId): { readonly scenario: Scenario; readonly quick: NodeId } {
  const scenario = Scenario.up({ seed, latencyMs: 0.1 });
  scenario.run(200);
  stream(scenario, at, 100 + seed);
  const lastAt = (id: NodeId): number => scenario.cluster.node(id).facade.status().lastIndex;
  for (let i = 0; Math.abs(lastAt(1) - lastAt(2)) < 10; i++) {
    assert.ok(i < 200, 'nothing is held back');
    stream(scenario, at, 1);
  }
  return { scenario, quick: lastAt(1) > lastAt(2) ? 1 : 2 };
}

const faults: Readonly<Record<string, (scenario: Scenario, quick: NodeId) => void>> = {
  'the leader loses power': ({ cluster }) => cluster.crash(3),
  'the quick follower loses power': ({ cluster }, quick) => cluster.crash(quick),
  'the leader and the quick follower lose power': ({ cluster }, quick) => {
    for (const id of [3, quick]) cluster.crash(id);
  },
  'the connections are reset': ({ cluster }) => {
    for (const id of [1, 2]) cluster.network.reset(3, id);
  },
};
for (const [when, happens] of Object.entries(faults))
  Streams(`loses nothing when ${when}`, () => {
    for (const seed of seeds(6))
      for (const at of [1, 3]) {
        const { scenario, quick } = aStream(seed, at);
        happens(scenario, quick);
        stream(scenario, at, 40);
        scenario.run(1000);
        assertAgrees(scenario, `seed ${seed}, writes at ${at}`);
      }
  });

/** Runs six closed-loop clients, and stops at a moment when the node is lingering and half of them have written again. */
function aLinger(seed: number, at: NodeId): Scenario {
  const scenario = Scenario.up({ seed, latencyMs: 0.1 });
  scenario.run(200);
  const waiting = (): number => scenario.told.filter(({ answer }) => answer === null).length;
  while (scenario.told.length < 200 || waiting() !== 3) {
    if (waiting() < 6) scenario.write(at);
    scenario.run(0.05);
  }
  const answeredAt = scenario.told.slice(-9, -3).map((told) => told.answeredAt);
  assert.is(new Set(answeredAt).size, 1, 'they go together');
  return scenario;
}
for (const [when, happens] of Object.entries(faults))
  Streams(`loses nothing during a linger when ${when}`, () => {
    for (const seed of seeds(2))
      for (const at of [1, 3]) {
        const scenario = aLinger(seed, at);
        happens(scenario, 2);
        stream(scenario, at, 10);
        scenario.run(1000);
        assertAgrees(scenario, `seed ${seed}, writes at ${at}`);
      }
  });

Streams('switches to the other follower within milliseconds when the quick one falls silent', () => {
  const { scenario, quick } = aStream(2, 3);
  const since = scenario.now;
  scenario.cluster.network.isolate(quick);
  stream(scenario, 3, 200);
  assert.ok(scenario.longestPauseMs(since) < 7, `${scenario.longestPauseMs(since)}`);
  assert.ok(scenario.longestPauseMs(since + 15) < 2, `${scenario.longestPauseMs(since + 15)} ms`);
});

Streams('nothing is held back for a follower with a live reader', () => {
  const { scenario, quick } = aStream(1, 3);
  const spare = quick === 1 ? 2 : 1;
  const lastAt = (id: NodeId): number => scenario.cluster.node(id).facade.status().lastIndex;
  scenario.cluster.ask(spare, 'sessions', { type: 'commit.watched', listener: () => undefined });
  stream(scenario, 3, 60);
  for (let i = 0; i < 200; i++) {
    const appended = lastAt(3);
    stream(scenario, 3, 2);
    assert.ok(lastAt(spare) >= appended);
  }
});

Streams.run();
