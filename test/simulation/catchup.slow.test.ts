import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { FrameReceived } from '../../actors/runtime/events.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';
import { sampled, seeds } from '../support/seeds.ts';
import type { ClusterOptions, ClusterWatch } from '../support/simulatedCluster.ts';

const Catchup = sampled(suite('catch-up'), 2);

const tailBytes = 32 * 1024;
const small: ClusterOptions = { segmentBytes: 64 * 1024, tailBytes };

/** Returns how many bytes of the log's tail a node holds in memory. */
function inMemory(scenario: Scenario, id: NodeId): number {
  const { log } = scenario.cluster.node(id).root.system.get('pipeline').getSnapshot().context.core;
  let index: number = log.last.index;
  // Find the earliest index from which the node can still send from memory.
  while (index > 0 && log.batchesAfter(index - 1, 1) !== 'cold') index--;
  const batches = log.batchesAfter(index, Number.POSITIVE_INFINITY);
  return batches === 'cold' ? 0 : batches.reduce((sum: number, { bytes }: { bytes: Buffer }) => sum + bytes.length, 0);
}
/** Writes messages of about 1 kB, in groups of 20. */
function fill(scenario: Scenario, at: NodeId, messages: number): void {
  for (let left = messages; left > 0; left -= 20) {
    const texts = Array.from({ length: 20 }, (_, i) => `${scenario.told.length} ${i} ${'x'.repeat(1000)}`);
    const told = scenario.writeText(at, texts);
    assert.is(scenario.answerOf(told, 5000).kind, 'done', scenario.withLogLines('a write'));
  }
}
const endOf = (scenario: Scenario, id: NodeId): number => scenario.cluster.node(id).facade.status().commitIndex;
function catchesUp(scenario: Scenario, id: NodeId, ms: number): number {
  const { cluster } = scenario;
  const since = scenario.now;
  const isLevel = (): boolean => {
    const { leader } = cluster;
    return leader !== null && cluster.isUp(id) && endOf(scenario, id) >= endOf(scenario, leader) - 2;
  };
  assert.ok(cluster.runUntil(isLevel, ms), scenario.withLogLines(`node ${id} has ${endOf(scenario, id)}`));
  return scenario.now - since;
}

Catchup("sends a follower 4,000 missed messages from the leader's disk during live writes (R7, R23)", () => {
  for (const away of [1, 2]) {
    const scenario = Scenario.up({ ...small, seed: away });
    const { cluster } = scenario;
    cluster.kill(away);
    fill(scenario, 3, 4000);
    scenario.writeAlways(10);
    const at = scenario.now;
    cluster.start(away);
    scenario.run(20);
    let most = 0;
    const look = (): void => {
      most = Math.max(most, inMemory(scenario, 3));
      cluster.clock.setTimeout(look, 20);
    };
    look();
    const tookMs = catchesUp(scenario, away, 20_000);
    assert.ok(tookMs < 10_000, `${tookMs} ms`);
    assert.ok(most < 4 * tailBytes, `the leader held ${most} bytes of its log in memory`);
    scenario.run(500);
    assert.equal(scenario.leaderships(at), [], scenario.withLogLines('an election'));
    assert.equal(scenario.lines('election_started', at), []);
    assert.ok(scenario.longestPauseMs(at) < 100, `${scenario.longestPauseMs(at)} ms without a write`);
    assert.equal(scenario.verdict(), []);
    assert.ok(cluster.messages(away).length > 4000);
  }
});

Catchup('does not slow writes down while a follower is paused, and sends it the rest when it resumes (R7, R9)', () => {
  const scenario = Scenario.up(small);
  const { cluster } = scenario;
  const slowestWriteMs = (): number => {
    const since = scenario.now;
    for (let i = 0; i < 20; i++) {
      fill(scenario, 2 + (i % 2), 20);
      scenario.run(100);
    }
    return Math.max(...scenario.done(since).map(({ askedAt, answeredAt }) => answeredAt - askedAt));
  };
  const withThreeMs = slowestWriteMs();
  const at = scenario.now;
  cluster.pause(1);
  const withTwoMs = slowestWriteMs();
  assert.ok(withTwoMs < 2 * withThreeMs, `${withThreeMs} ms with three nodes, ${withTwoMs} ms with two`);
  assert.ok(inMemory(scenario, 3) < 4 * tailBytes, 'the leader keeps what the follower missed in memory');
  cluster.resume(1);
  assert.equal(scenario.verdict(), []);
  assert.equal(scenario.lines('election_started', at), []);
});

Catchup('does not depose a leader with one follower dead and the other one far behind (R23)', () => {
  for (const why of ['its link', 'its disk'] as const) {
    const scenario = Scenario.up({ ...small });
    const { cluster } = scenario;
    cluster.kill(1);
    fill(scenario, 3, 2000);
    if (why === 'its link') cluster.network.shape(3, 1, { bytesPerSecond: 400_000 });
    else cluster.disk(1).faults.slowFsyncMs = 60;
    cluster.start(1);
    const follows = (): boolean => cluster.node(1).facade.status().leaderId === 3;
    scenario.waitFor(follows, 5000, `${why}: node 1 does not follow`);
    scenario.run(200);
    // From now on, nothing commits until node 1 has caught up. A majority keeps answering node 3's pings throughout.
    cluster.crash(2);
    scenario.run(20);
    const told = scenario.write(3, { timeoutMs: 60_000 });
    const at = scenario.now;
    const isAnswered = (): boolean => told.answer !== null;
    scenario.waitFor(isAnswered, 60_000, `${why}: it never commits`);
    assert.is(told.answer?.kind, 'done', scenario.withLogLines(`${why}: the write`));
    assert.ok(scenario.now - at > 2000, `${why}: it took ${scenario.now - at} ms: too fast to show anything`);
    assert.equal(
      scenario.lines('leader_stepped_down', at),
      [],
      scenario.withLogLines(`${why}: honest catch-up is no failure`),
    );
    assert.equal(scenario.leaderships(at), [], scenario.withLogLines(why));
    cluster.disk(1).faults.slowFsyncMs = 0;
    cluster.start(2);
    scenario.run(1000);
    assert.equal(scenario.verdict(), [], why);
  }
});

Catchup('does not delay heartbeats behind data, so a slow link is not considered dead (PROTOCOL §3, R12, R16)', () => {
  for (const bytesPerSecond of [150_000, 2_000_000, 10_000_000]) {
    const scenario = Scenario.up({ ...small, seed: bytesPerSecond });
    const { cluster } = scenario;
    cluster.kill(1);
    fill(scenario, 3, 1000);
    cluster.network.shapeLink(3, 1, { bytesPerSecond });
    scenario.writeAlways(20);
    const at = scenario.now;
    cluster.start(1);
    scenario.run(20);
    catchesUp(scenario, 1, 30_000);
    scenario.run(500);
    assert.equal(scenario.leaderships(at), [], scenario.withLogLines(`${bytesPerSecond} bytes a second`));
    // On slower links, node 1 may suspect the leader until it has measured the link. Pre-vote keeps that harmless (R12, R13).
    if (bytesPerSecond >= 10_000_000) assert.equal(scenario.lines('leader_lost', at), []);
    assert.ok(scenario.longestPauseMs(at) < 100, `${scenario.longestPauseMs(at)} ms without a write`);
    assert.equal(scenario.verdict(), []);
  }
});

Catchup('continues when acknowledgements arrive seconds late, in the middle of a disk read', () => {
  for (const seed of seeds(6)) {
    const scenario = Scenario.up({ segmentBytes: 32 * 1024, tailBytes: 4096, seed });
    const { cluster } = scenario;
    scenario.writeAlways(10);
    scenario.run(300);
    // After 8·TS the leader stops waiting and resends from the last acknowledged entry, which is no longer in memory.
    const faults = cluster.disk(1).faults;
    faults.slowFsyncMs = 1900 + 30 * seed;
    scenario.run(2500);
    faults.slowFsyncMs = 0;
    scenario.run(2500);
    assert.equal(scenario.verdict(), [], `seed ${seed}`);
  }
});

Catchup('resumes where it left off when the connection breaks (R7, R9)', () => {
  for (const seed of seeds(3)) {
    const scenario = Scenario.up({ ...small, seed });
    const { cluster } = scenario;
    cluster.kill(1);
    fill(scenario, 3, 1500);
    scenario.writeAlways(20);
    const at = scenario.now;
    cluster.start(1);
    for (let i = 0; i < 8; i++) {
      scenario.run(15 * seed);
      cluster.network.reset(1, 3);
      if (i === 3) cluster.crash(1);
      if (i === 4) cluster.start(1);
    }
    catchesUp(scenario, 1, 20_000);
    assert.equal(scenario.leaderships(at), [], scenario.withLogLines(`seed ${seed}`));
    assert.equal(scenario.verdict(), [], `seed ${seed}`);
  }
});

Catchup('sends a learner each message about once, despite repeated disconnects and crashes', () => {
  let copied = 0;
  const watch: ClusterWatch = {
    event: (id, target, event) => {
      if (id === 4 && target === 'pipeline' && event.type === 'append.received')
        copied += (event as FrameReceived<'append'>).frame.batch?.messageCount ?? 0;
    },
  };
  const scenario = Scenario.up({ ...small, watch });
  const { cluster } = scenario;
  fill(scenario, 3, 3000);
  scenario.writeAlways(20);
  cluster.join(4);
  cluster.network.shape(3, 4, { bytesPerSecond: 2_000_000 });
  cluster.start(4);
  for (const trouble of ['cut', 'reset', 'crash', 'cut', 'crash']) {
    const before = copied;
    const isUnderWay = (): boolean => copied > before + 300;
    scenario.waitFor(isUnderWay, 10_000, `it copies before ${trouble}`);
    if (trouble === 'reset') cluster.network.reset(3, 4);
    else if (trouble === 'cut') cluster.network.cut(3, 4);
    else cluster.crash(4);
    scenario.run(500);
    if (trouble === 'cut') cluster.network.heal(3, 4);
    if (trouble === 'crash') cluster.start(4);
  }
  assert.ok(endOf(scenario, 4) < 2900, 'there was something left to copy');
  catchesUp(scenario, 4, 20_000);
  // Whatever was in flight at an interruption is sent twice.
  assert.ok(copied < 5000, `${copied} messages were sent for ${endOf(scenario, 4)}`);
  assert.equal(scenario.verdict([1, 2, 3, 4]), []);
});

Catchup("continues from the new leader's disk when the leader dies during catch-up (R5, R7)", () => {
  for (const seed of seeds(3)) {
    const scenario = Scenario.up({ ...small, seed });
    const { cluster } = scenario;
    cluster.kill(1);
    fill(scenario, 3, 1500);
    scenario.writeAlways(20);
    cluster.network.shape(3, 1, { bytesPerSecond: 1_000_000 });
    cluster.network.shape(2, 1, { bytesPerSecond: 1_000_000 });
    cluster.start(1);
    scenario.run(300 * seed);
    cluster.crash(3);
    scenario.settled(6000, [2]);
    catchesUp(scenario, 1, 20_000);
    cluster.start(3);
    scenario.run(1000);
    assert.equal(scenario.verdict(), [], `seed ${seed}`);
  }
});

Catchup('lets a client read the whole log of a node page by page while that log grows (R11)', () => {
  const scenario = Scenario.up({ ...small });
  fill(scenario, 2, 1000);
  scenario.writeAlways(5);
  scenario.run(100);
  for (const id of [1, 2, 3]) {
    const log = scenario.cluster.messages(id);
    assert.ok(log.length >= 1000);
    for (const [i, message] of log.entries()) assert.is(message.id, i + 1);
  }
  assert.equal(scenario.verdict(), []);
});

Catchup.run();
