import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../protocol/epoch.ts';
import { publishedLinks, type Region, regions, rttMs } from '../../scripts/wan/regions.ts';
import { type RecordedWrite, Scenario } from '../support/scenario.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { endsOf, heavy, isSoak, sampled, seeds } from '../support/seeds.ts';

/** Tests three regions with the same latencies as `npm run wan` and the cloud deployment (PROTOCOL §5). */
const Regions = sampled(suite('three regions'), 3);

const nodeIn = (region: Region): NodeId => regions.indexOf(region) + 1;
const wires = publishedLinks.flatMap(({ from, to, rttMs }) => [
  { from: nodeIn(from), to: nodeIn(to), latencyMs: rttMs / 2 },
  { from: nodeIn(to), to: nodeIn(from), latencyMs: rttMs / 2 },
]);

/** Starts a cluster whose links have these latencies from the beginning. `leader` has the highest priority. */
function apart(leader: Region, seed: number, jitterMs = 10, writeMs?: readonly [number, number]): Scenario {
  const priorities = new Map([[nodeIn(leader), 1]]);
  const scenario = new Scenario({ seed, segmentBytes: 8 * 1024 * 1024, priorities, ...(writeMs && { writeMs }) });
  const { cluster } = scenario;
  for (const { from, to, latencyMs } of wires) cluster.network.shape(from, to, { latencyMs, jitterMs });
  cluster.start();
  return scenario;
}
/** Stalls a random wire from time to time, for about as long as a TCP retransmission takes. */
function stallsAlways(scenario: Scenario, everyMs: number, seed: number): void {
  const { cluster } = scenario;
  const random = new SeededRandom(`stalls ${seed}`);
  const next = (): void => {
    const { from, to } = random.pick(wires);
    cluster.network.stall(from, to, random.between(200, 600));
    cluster.clock.setTimeout(next, random.between(0, 2 * everyMs));
  };
  next();
}

for (const leader of regions.slice(0, isSoak ? undefined : 1))
  heavy(Regions)(`have no spurious election in two minutes of jitter and stalls, led from ${leader} (R12, R16)`, () => {
    for (const seed of [1]) {
      const scenario = apart(leader, seed);
      const { cluster } = scenario;
      assert.is(cluster.settleLeader(nodeIn(leader), 20_000), nodeIn(leader), scenario.withLogLines('nobody leads'));
      scenario.run(4000); // Give the nodes time to measure the round trips.
      const at = scenario.now;
      scenario.writeAlways(50);
      stallsAlways(scenario, 3000, seed);
      scenario.run(120_000);
      assert.equal(scenario.leaderships(at), [], scenario.withLogLines(`${leader}, seed ${seed}`));
      for (const event of ['election_started', 'leader_stepped_down', 'peer_disconnected'])
        assert.equal(scenario.lines(event, at), [], scenario.withLogLines(`${leader}, seed ${seed}: ${event}`));
      assert.ok(scenario.done(at).length > 2_200, `${scenario.done(at).length} writes`);
      assert.equal(scenario.verdict(), []);
    }
  });

Regions('reach high throughput at a distant follower, because forwarded writes fill the link', () => {
  const scenario = apart('asia', 1, 0);
  const { cluster } = scenario;
  const [leader, far] = [nodeIn('asia'), nodeIn('eu')];
  assert.is(cluster.settleLeader(leader, 20_000), leader);
  scenario.run(4000);
  const at = scenario.now;
  const texts = (i: number): string[] => Array.from({ length: 8 }, (_, j) => `${i} ${j} `.padEnd(32_000, 'x'));
  const hasAtMost = (most: number) => (): boolean => told.filter(({ answer }) => answer === null).length <= most;
  const told: RecordedWrite[] = [];
  for (let i = 0; i < 120; i++) {
    assert.ok(cluster.runUntil(hasAtMost(25), 60_000)); // More pending writes would be refused.
    told.push(scenario.writeText(far, texts(i), { timeoutMs: 60_000 }));
  }
  assert.ok(cluster.runUntil(hasAtMost(0), 60_000));
  assert.ok(told.every(({ answer }) => answer?.kind === 'done'));
  // With only 1 MiB in flight per 406 ms (to the leader, through the log and back), these 30 MB would take 12 s.
  const tookMs = scenario.now - at;
  assert.ok(tookMs < 6000, `${tookMs} ms`);
  assert.equal(scenario.leaderships(at), []);
  assert.equal(scenario.verdict(), []);
});

Regions('serve many clients in one round trip each, by growing the batches while many are in flight', () => {
  const scenario = apart('asia', 1, 2, [0.1, 0.3]);
  const { cluster } = scenario;
  const leader = nodeIn('asia');
  assert.is(cluster.settleLeader(leader, 20_000), leader);
  scenario.run(4000);
  const random = new SeededRandom('clients');
  let done = 0;
  const ask = (): void =>
    cluster.append(leader, 'x'.repeat(100), () => {
      done++;
      cluster.clock.setTimeout(ask, random.between(0, 20));
    });
  for (let i = 0; i < 1000; i++) cluster.clock.setTimeout(ask, random.between(0, 400));
  scenario.run(1000);
  done = 0;
  scenario.run(2000);
  // 1000 clients that each wait 154 ms and think for 10 ms make 6000 writes a second. One batch per message would allow 1700.
  assert.ok(done / 2 > 5000, `${done / 2} a second`);
  const lag = ({ commitIndex }: { commitIndex: number }): number =>
    cluster.node(leader).facade.status().commitIndex - commitIndex;
  assert.ok(lag(cluster.node(nodeIn('eu')).facade.status()) < 3000, 'the far one keeps up');
});

Regions('answer a write at any follower after one round trip to the leader (R8a)', () => {
  for (const leader of endsOf(regions)) {
    const scenario = apart(leader, 1, 0);
    const { cluster } = scenario;
    assert.is(cluster.settleLeader(nodeIn(leader), 20_000), nodeIn(leader));
    scenario.run(4000);
    for (const region of regions.filter((other) => other !== leader)) {
      const floorMs = rttMs(publishedLinks, region, leader);
      for (let i = 0; i < 5; i++) {
        const at = scenario.now;
        const told = scenario.write(nodeIn(region));
        assert.ok(cluster.runUntil(() => told.answer !== null, 5_000));
        const tookMs = scenario.now - at;
        const what = `${region}, led from ${leader}: ${tookMs} ms, ${floorMs} at least`;
        assert.ok(told.answer?.kind === 'done' && tookMs < 1.15 * floorMs, what);
      }
    }
    assert.equal(scenario.verdict(), []);
  }
});

Regions('answer a linearizable read in one round trip, however many reads are concurrent (§6)', () => {
  const rtt = (a: Region, b: Region): number => rttMs(publishedLinks, a, b);
  for (const leader of endsOf(regions)) {
    const scenario = apart(leader, 1, 0);
    const { cluster } = scenario;
    assert.is(cluster.settleLeader(nodeIn(leader), 20_000), nodeIn(leader));
    scenario.run(4000);
    const nearestMs = Math.min(...regions.filter((other) => other !== leader).map((other) => rtt(leader, other)));
    for (const region of regions) {
      const floorMs = region === leader ? nearestMs : rtt(region, leader); // R6a: the asker counts for the quorum.
      const tookMs: number[] = [];
      const ask = (): void => {
        const askedAt = scenario.now;
        cluster.readPoint(nodeIn(region), { linearizable: true }, ({ kind }) => {
          tookMs.push(kind === 'ready' ? scenario.now - askedAt : Number.POSITIVE_INFINITY);
          cluster.clock.setTimeout(ask, 1);
        });
      };
      for (let i = 0; i < 20; i++) cluster.clock.setTimeout(ask, i * 17);
      scenario.run(3000);
      const [quickest, slowest] = [Math.min(...tookMs), Math.max(...tookMs)];
      const what = `${region}, led from ${leader}: ${quickest} to ${slowest} ms, ${floorMs} at least`;
      assert.ok(quickest >= floorMs && slowest < floorMs + 30, what);
    }
  }
});

Regions('transfer leadership back to a distant node that returns during writes (R17)', () => {
  for (const leader of endsOf(regions)) {
    const scenario = apart(leader, 1);
    const { cluster } = scenario;
    const best = nodeIn(leader);
    assert.is(cluster.settleLeader(best, 20_000), best);
    scenario.writeAlways(10);
    scenario.run(3000);
    cluster.kill(best);
    scenario.run(5000);
    assert.is.not(cluster.leader, best);
    cluster.start(best);
    const at = scenario.now;
    assert.is(cluster.settleLeader(best, 12_000), best, scenario.withLogLines(`${leader} does not lead again`));
    scenario.run(3000);
    assert.is(scenario.leaderships(at).length, 1);
    assert.ok(scenario.longestPauseMs(at) < 1500, `${scenario.longestPauseMs(at)} ms without a write`);
    assert.equal(scenario.verdict(), []);
  }
});

Regions('elect the preferred leader in the first election, despite the latency (R15, R21)', () => {
  for (const leader of regions)
    for (const seed of seeds(10)) {
      const scenario = apart(leader, seed, 20);
      scenario.run(8000);
      assert.equal(scenario.leaders(), [nodeIn(leader)], scenario.withLogLines(`${leader}, seed ${seed}`));
    }
});

Regions.run();
