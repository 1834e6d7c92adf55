import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { defaultTiming } from '../../protocol/election/timing.ts';
import { Scenario } from '../support/scenario.ts';
import { endsOf, isSoak, sampled, seeds } from '../support/seeds.ts';
import type { ClusterOptions } from '../support/simulatedCluster.ts';

const Handover = sampled(suite('leadership transfer'), 2);

/** Timing that starts leadership transfers early. */
const timing = { ...defaultTiming, stableMs: 300 };

/** Node 2 leads under load, and node 3 has just come back. */
function returning(options: ClusterOptions = {}, everyMs = 10): Scenario {
  const scenario = Scenario.up(options);
  const { cluster } = scenario;
  cluster.kill(3);
  if (cluster.settleLeader(2) !== 2) throw new Error(scenario.withLogLines('node 2 does not lead'));
  scenario.writeAlways(everyMs);
  scenario.run(300);
  cluster.start(3);
  return scenario;
}
/** Runs until a leadership transfer starts. */
function untilHandover(scenario: Scenario): void {
  const since = scenario.now;
  scenario.waitFor(() => scenario.lines('handover_started', since).length > 0, 10_000, 'no hand-over');
}
/** Like `returning`, but runs until the transfer has started. */
function duringHandover(options: ClusterOptions, everyMs: number): Scenario {
  const scenario = returning(options, everyMs);
  untilHandover(scenario);
  return scenario;
}
/** Like `returning`, but stops 1 ms before the transfer starts. A first run with the same seed finds that moment. */
function beforeHandover(options: ClusterOptions = {}, everyMs = 10): Scenario {
  const first = duringHandover(options, everyMs);
  const scenario = returning(options, everyMs);
  scenario.run(first.now - 1 - scenario.now);
  return scenario;
}
function assertAgrees(scenario: Scenario, what: string): void {
  scenario.healAll();
  assert.is(scenario.cluster.settleLeader(3, 60_000), 3, scenario.withLogLines(`${what}: node 3 does not lead`));
  scenario.run(500);
  assert.equal(scenario.verdict(), [], what);
}

Handover('moves leadership to a returning higher node once, with a write pause far below 200 ms (R17)', () => {
  const pauses: number[] = [];
  for (const seed of seeds(4)) {
    const scenario = returning({ seed });
    const since = scenario.now;
    scenario.run(1500);
    assert.is(scenario.cluster.leader, 2, 'not before it was stable for TSTABLE');
    untilHandover(scenario);
    const at = scenario.now - 50;
    scenario.settled(2500, [3], 100);
    assert.is(scenario.leaderships(since).length, 1, scenario.withLogLines(`seed ${seed}`));
    pauses.push(scenario.longestPauseMs(at));
    // The transfer must not cause any refused write or unknown outcome.
    assert.equal(
      scenario.told.filter(({ answer }) => answer?.kind === 'trouble'),
      [],
      scenario.withLogLines(`seed ${seed}`),
    );
    assert.equal(scenario.verdict(), [], `seed ${seed}`);
  }
  assert.ok(Math.max(...pauses) < 200, `write pauses of ${pauses.map((ms) => ms.toFixed(0))} ms`);
  assert.ok(Math.max(...pauses) < 50, `the drain, a hop and two rounds: ${pauses.map((ms) => ms.toFixed(0))} ms`);
});

Handover('waits until a lagging higher node has nearly caught up (R17)', () => {
  const scenario = returning();
  const { cluster } = scenario;
  // The link is too slow for node 3 to catch up: it carries 100 kB/s, and 20 kB every 50 ms is 400 kB/s.
  for (const from of [1, 2]) cluster.network.shape(from, 3, { bytesPerSecond: 100_000 });
  const big = 'x'.repeat(20_000);
  let isOver = false;
  let count = 0;
  const write = (): void => {
    if (isOver) return;
    scenario.writeText(2, [`${++count} ${big}`]);
    cluster.clock.setTimeout(write, 50);
  };
  write();
  const since = scenario.now;
  scenario.run(8000);
  assert.equal(scenario.lines('handover_started', since), [], scenario.withLogLines('node 3 was never near'));
  assert.is(cluster.leader, 2);
  isOver = true;
  for (const from of [1, 2]) cluster.network.shape(from, 3, { bytesPerSecond: Number.POSITIVE_INFINITY });
  scenario.settled(25_000, [3]);
  assert.equal(scenario.verdict(), []);
});

/** The old leader's first step comes as the transfer starts, so its failpoint must be set before that. */
const powerCuts = [
  { who: 'target', id: 3, points: ['promise.written', 'promise.persisted', 'barrier.appended', 'batch.sent'] },
  { who: 'old leader', id: 2, points: ['handover.sent', 'promise.written', 'promise.persisted'] },
] as const;

for (const { who, id, points } of powerCuts)
  for (const restartMs of [50, 1500])
    Handover(`survives the ${who}'s power cut at every step, back after ${restartMs} ms (R17, R18, R5)`, () => {
      for (const point of points)
        for (const seed of seeds(2)) {
          const scenario = (who === 'target' ? duringHandover : beforeHandover)({ seed, timing }, 25);
          const { cluster } = scenario;
          const at = scenario.now;
          cluster.crashAtFailpoint(id, point);
          scenario.waitFor(() => !cluster.isUp(id), 2000, `node ${id} does not pass ${point}`);
          scenario.run(restartMs);
          const pauseMs = scenario.longestPauseMs(at);
          assert.ok(restartMs < 1000 || pauseMs < 1200, `${point}: ${pauseMs} ms`);
          cluster.start(id);
          assertAgrees(scenario, `${point}, seed ${seed}`);
        }
    });

Handover('survives the death of either node, or both, at any moment of the transfer (R17)', () => {
  for (let after = 0; after < 6; after += isSoak ? 1 : 3)
    for (const victims of [[2], [3], [2, 3]]) {
      const scenario = duringHandover({ seed: after + 1, timing }, 25);
      const { cluster } = scenario;
      scenario.run(after / 2);
      for (const id of victims) cluster.crash(id);
      scenario.run(300);
      cluster.start(...victims);
      assertAgrees(scenario, `${victims} after ${after / 2} ms`);
    }
});

Handover('resumes in the old epoch when the target does not take over in time (R17)', () => {
  for (const seed of seeds(2)) {
    const scenario = beforeHandover({ seed });
    const { cluster } = scenario;
    const first = scenario.now;
    // HANDOVER arrives only after the transfer has timed out and the leader has resumed.
    cluster.network.strand(2, 3, 360);
    scenario.run(340);
    assert.is(scenario.lines('handover_failed', first).length, 1, scenario.withLogLines('it did not fail'));
    assert.is(cluster.leader, 2);
    assert.equal(scenario.leaderships(first), [], 'the same epoch goes on');
    scenario.run(1000);
    assert.ok(scenario.longestPauseMs(first) < 600, `${scenario.longestPauseMs(first)} ms without a write`);
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Handover('waits twice as long before retrying a target that did not take over (R17)', () => {
  const scenario = beforeHandover();
  const { cluster } = scenario;
  const first = scenario.now;
  cluster.network.cut(3, 1, { oneWay: true });
  cluster.network.cut(3, 2, { oneWay: true });
  scenario.run(330);
  cluster.network.heal();
  scenario.run(500);
  assert.is(scenario.lines('handover_failed', first).length, 1, scenario.withLogLines('it did not fail'));
  scenario.run(3000);
  assert.is(scenario.lines('handover_started', first).length, 1, 'not again after TSTABLE');
  assertAgrees(scenario, 'after a failed hand-over');
});

Handover('tolerates a late HANDOVER, at the cost of at most one extra leader change (R17, R18, R12)', () => {
  for (const seed of seeds(5)) {
    const scenario = beforeHandover({ seed });
    const { cluster } = scenario;
    const since = scenario.now;
    // Delay HANDOVER up to and beyond the transfer timeout. By then node 2 has resumed in its own epoch, or has been replaced.
    cluster.network.strand(2, 3, 100 * seed);
    scenario.run(3000);
    assert.ok(scenario.leaderships(since).length <= 3, scenario.withLogLines(`seed ${seed}`));
    assert.ok(scenario.longestPauseMs(since) < 1500, `${scenario.longestPauseMs(since)} ms without a write`);
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Handover('happens when the leader shuts down, and its clients continue at other nodes (R17b)', () => {
  for (const seed of seeds(4)) {
    const scenario = Scenario.up({ seed });
    const { cluster } = scenario;
    scenario.writeAlways(10);
    scenario.run(500);
    const at = scenario.now;
    void cluster.node(3).stop();
    const begun = cluster.node(3);
    cluster.runUntil(() => !begun.facade.status().serving, 5000);
    assert.ok(scenario.now - at < 500, `it took ${scenario.now - at} ms to leave`);
    cluster.kill(3);
    scenario.run(1000);
    assert.is(cluster.leader, 2);
    assert.ok(
      scenario.longestPauseMs(at) < 100,
      scenario.withLogLines(`${scenario.longestPauseMs(at)} ms without a write`),
    );
    // No write sent through the other nodes was refused or had an unknown outcome.
    const troubled = scenario.told.filter(({ answer, at: node }) => node !== 3 && answer?.kind === 'trouble');
    assert.equal(troubled, [], scenario.withLogLines(`seed ${seed}`));
    for (const { answer } of scenario.told.filter(({ at: node, askedAt }) => node === 3 && askedAt > at))
      assert.is(answer?.kind === 'trouble' && answer.outcome, 'not_done');
    assert.equal(scenario.lines('election_started', at).length, 1, 'nobody had to miss it first');
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Handover('needs only one election on disks that were idle and are now slow (R17b)', () => {
  for (const slowFsyncMs of [20, 60, 100]) {
    const scenario = Scenario.up({ seed: slowFsyncMs });
    const { cluster } = scenario;
    scenario.run(10_000); // Long enough for the nodes to forget their measured write times.
    for (const id of cluster.voters) cluster.disk(id).faults.slowFsyncMs = slowFsyncMs;
    const at = scenario.now;
    cluster.stop(3);
    const isOver = (): boolean => !cluster.isUp(3) && cluster.leader === 2;
    scenario.waitFor(isOver, 1000, `${slowFsyncMs} ms`);
    assert.is(scenario.lines('election_started', at).length, 1, scenario.withLogLines(`${slowFsyncMs} ms`));
    for (const id of cluster.voters) cluster.disk(id).faults.slowFsyncMs = 0;
    assertAgrees(scenario, `${slowFsyncMs} ms`);
  }
});

Handover('renews the epoch before retrying if a failed transfer left higher promises (R17b, R18)', () => {
  for (const seed of seeds(4)) {
    const scenario = Scenario.up({ seed });
    const { cluster } = scenario;
    scenario.run(10_000);
    // Node 2 needs longer to persist its promise than the leader waits.
    cluster.disk(2).faults.slowFsyncMs = 200;
    const at = scenario.now;
    cluster.stop(3);
    scenario.waitFor(() => !cluster.isUp(3), 2500, `seed ${seed}: it waits in vain`);
    assert.ok(scenario.lines('handover_started', at).length <= 2, scenario.withLogLines(`seed ${seed}`));
    cluster.disk(2).faults.slowFsyncMs = 0;
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Handover('is not needed when a follower shuts down, which is immediate (R17b)', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  scenario.writeAlways(10);
  const at = scenario.now;
  const leaving = cluster.node(1);
  void leaving.stop();
  cluster.runUntil(() => !leaving.facade.status().serving, 5000);
  assert.ok(scenario.now - at < 50, `${scenario.now - at} ms`);
  scenario.run(1000);
  cluster.kill(1);
  assert.equal(scenario.leaderships(at), []);
  assert.ok(scenario.longestPauseMs(at) < 50);
  assertAgrees(scenario, 'after node 1 left');
});

Handover("delays a follower's shutdown until it knows the outcome of its forwarded writes", () => {
  for (const seed of seeds(10)) {
    const scenario = Scenario.up({ seed });
    const { cluster } = scenario;
    const told = Array.from({ length: 20 }, () => scenario.write(1));
    scenario.run(seed / 10); // Some writes are in flight, and others have not been sent yet.
    const leaving = cluster.node(1);
    void leaving.stop();
    assert.ok(cluster.runUntil(() => !leaving.facade.status().serving, 5000));
    for (const { answer } of told)
      assert.ok(
        answer?.kind === 'done' || answer?.outcome === 'not_done',
        scenario.withLogLines(JSON.stringify(answer)),
      );
  }
});

Handover('lets all nodes shut down together in any order, within four seconds and without data loss (R17b)', () => {
  for (const order of [
    [1, 2, 3],
    [3, 2, 1],
    [3, 1],
    [2, 3],
  ])
    for (const apartMs of endsOf([0, 5, 400])) {
      const scenario = Scenario.up({ seed: apartMs + order.length });
      const { cluster } = scenario;
      scenario.writeAlways(10);
      scenario.run(300);
      const leaving = order.map((id) => cluster.node(id));
      for (const node of leaving) {
        void node.stop();
        scenario.run(apartMs);
      }
      const at = scenario.now;
      const hasEnded = cluster.runUntil(() => leaving.every(({ facade }) => !facade.status().serving), 10_000);
      const tookMs = scenario.now - at;
      assert.ok(hasEnded && tookMs < 4000, scenario.withLogLines(`${order}, ${apartMs} ms apart: ${tookMs} ms`));
      scenario.run(50);
      for (const id of order) cluster.kill(id);
      assertAgrees(scenario, `${order}, ${apartMs} ms apart`);
    }
});

Handover('allows a rolling restart, including the leader, without unknown outcomes (R17b)', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  scenario.writeAlways(20);
  for (const id of [1, 2, 3]) {
    const node = cluster.node(id);
    void node.stop();
    assert.ok(cluster.runUntil(() => !node.facade.status().serving, 5000));
    scenario.run(20);
    cluster.kill(id);
    scenario.run(100);
    cluster.start(id);
    scenario.run(3000);
  }
  const unknown = scenario.told.filter(({ answer }) => answer?.kind === 'trouble' && answer.outcome === 'unknown');
  assert.equal(unknown, [], scenario.withLogLines('a rolling restart'));
  assertAgrees(scenario, 'a rolling restart');
});

Handover.run();
