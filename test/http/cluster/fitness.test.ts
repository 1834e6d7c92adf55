/** What /health, /health/ready and /metrics say about a node that is sick or recovering. */
import * as assert from 'uvu/assert';
import type { AnswerOf } from '../../../api/call.ts';
import type { getHealth } from '../../../api/health.ts';
import type { Fitness } from '../../../protocol/election/fitness.ts';
import { type HttpWorld, httpSuite, metricsAt } from '../../support/httpWorld.ts';

const Verdicts = httpSuite('http fitness');

const hung: Fitness = { state: 'sick', cause: 'hungDisk', ms: 45_000, othersMs: 2 };
const resting: Fitness = { state: 'recovering', cause: 'slowDisk', restMs: 24_500 };

async function healthAt(url: string): Promise<AnswerOf<typeof getHealth>> {
  const answer = await fetch(`${url}/health`);
  assert.is(answer.status, 200);
  return (await answer.json()) as AnswerOf<typeof getHealth>;
}
function setPeer3({ node }: HttpWorld, fitness: Fitness, up = true): void {
  node.statusPatch = { peers: node.status().peers.map((peer) => (peer.id === 3 ? { ...peer, fitness, up } : peer)) };
}

Verdicts('a sick peer is a problem, with its cause, its figure and a remedy', { nodes: 3 }, async (world) => {
  const cases: readonly (readonly [Fitness, string, RegExp])[] = [
    [{ state: 'sick', cause: 'clock', ms: -7_200_000, othersMs: 0 }, 'CLOCK_WRONG', /node 3 is 2 h behind.*NTP/],
    [{ state: 'sick', cause: 'slowDisk', ms: 700, othersMs: 2 }, 'DISK_SLOW', /node 3 takes 700 ms .* 2 ms.*IOPS/],
    [hung, 'DISK_HUNG', /node 3 .* for 45 s.*volume/],
    [
      { state: 'sick', cause: 'unsteady', failures: 4, agoMs: 3000 },
      'NODE_UNSTEADY',
      /^Node 3 has failed 4 times.*log/,
    ],
  ];
  for (const [fitness, code, hint] of cases) {
    setPeer3(world, fitness, code !== 'NODE_UNSTEADY');
    const { troubles = [] } = await healthAt(world.url);
    assert.equal(
      troubles.map((problem) => [problem.code, problem.nodes]),
      [[code, [3]]],
    );
    assert.match(troubles[0]?.hint ?? '', hint);
  }
});

Verdicts('clocks that disagree without a verdict are a problem', async ({ url, node }) => {
  node.statusPatch = { clocksApartMs: 600_000 };
  const [problem] = (await healthAt(url)).troubles ?? [];
  assert.match(`${problem?.code} ${problem?.hint}`, /^CLOCKS_DISAGREE .* 10 min apart/);
  assert.match(await metricsAt(url), '\ndlog_clocks_apart_seconds 600\n');
});

Verdicts('disks that are slow together are a problem, although no node is sick', async ({ url, node }) => {
  node.statusPatch = { slowDisks: { nodes: [1, 2, 3], writeMs: 2500 } };
  const [problem] = (await healthAt(url)).troubles ?? [];
  assert.match(`${problem?.code} ${problem?.nodes} ${problem?.hint}`, /^DISKS_SLOW 1,2,3 .* take 2.5 s .*IOPS/);
});

Verdicts('a recovering node is no problem, and is listed while it is up', { nodes: 3 }, async (world) => {
  setPeer3(world, resting);
  const { troubles, recovering } = await healthAt(world.url);
  assert.equal([troubles, recovering], [undefined, [{ node: 3, cause: 'slow_disk', rest_seconds: 25 }]]);
  assert.match(await metricsAt(world.url), '\ndlog_node_rest_seconds{node="3"} 25\n');
  setPeer3(world, resting, false);
  assert.is((await healthAt(world.url)).recovering, undefined);
});

Verdicts('a sick node stays ready, unless its own disk hangs', { nodes: 3 }, async (world) => {
  const { url, node } = world;
  const probe = async (): Promise<string> => {
    const answer = await fetch(`${url}/health/ready`);
    const { status, reason } = (await answer.json()) as Record<string, string>;
    return `${answer.status} ${reason ?? status}`;
  };
  setPeer3(world, hung);
  assert.is(await probe(), '200 ready');
  node.statusPatch = { fitness: hung };
  assert.is(await probe(), '503 hung_disk');
  assert.equal((await healthAt(url)).troubles?.[0]?.nodes, [1]);
  node.statusPatch = { fitness: { ...hung, cause: 'slowDisk' } };
  assert.is(await probe(), '200 ready');
});

Verdicts("the metrics name the sick node and its cause, and give this node's figures", { nodes: 3 }, async (world) => {
  setPeer3(world, hung);
  world.node.statusPatch = { ...world.node.statusPatch, clockAheadMs: -1500, writeMs: 2.5 };
  const lines = (await metricsAt(world.url)).split('\n');
  assert.equal(
    lines.filter((line) => /^dlog_(node_sick.* 1$|clock_ahead|disk_write)/.test(line)),
    ['dlog_node_sick{node="3",cause="hung_disk"} 1', 'dlog_clock_ahead_seconds -1.5', 'dlog_disk_write_seconds 0.0025'],
  );
});

Verdicts.run();
