import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';
import { assertAgrees, busyDisks, codeOf, three } from '../support/scenes.ts';
import { endsOf, heavy, sampled, seeds } from '../support/seeds.ts';

const Disks = sampled(suite('disk'), 2);

heavy(Disks)('deposes a leader whose disk stalls for seconds, and restores it later (R23)', () => {
  for (const seed of seeds(3)) {
    const scenario = busyDisks({ seed });
    const { cluster } = scenario;
    cluster.disk(3).faults.slowFsyncMs = 20_000;
    const at = scenario.now;
    scenario.run(4000);
    assert.is(cluster.leader, 2, scenario.withLogLines(`seed ${seed}`));
    assert.ok(scenario.longestPauseMs(at) < 2500, `${scenario.longestPauseMs(at)} ms without a write`);
    scenario.settled(4000, [2]);
    assert.equal(scenario.leaders(at), [2], 'a grey node is not handed the lead');
    cluster.disk(3).faults.slowFsyncMs = 0;
    scenario.settled(55_000, [3]); // The last write takes 20 s, and then the node cools down (R100).
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Disks('continues with a quorum and without an election when one follower has a slow disk (R8, R9)', () => {
  for (const slow of [1, 2]) {
    const scenario = busyDisks({ seed: slow });
    const { cluster } = scenario;
    cluster.disk(slow).faults.slowFsyncMs = 900;
    const at = scenario.now;
    scenario.settled(6000, [3], 60);
    assert.equal(scenario.leaderships(at), [], scenario.withLogLines(`node ${slow} is slow`));
    assert.ok(scenario.longestPauseMs(at) < 100, `${scenario.longestPauseMs(at)} ms without a write`);
    assertAgrees(scenario, `node ${slow} was slow`);
  }
});

Disks('elects a leader promptly even if all disks are as slow as spinning disks (R1, R15)', () => {
  for (const slowFsyncMs of endsOf([15, 30, 80, 150])) {
    const scenario = Scenario.up({ seed: slowFsyncMs });
    const { cluster } = scenario;
    for (const id of three) cluster.disk(id).faults.slowFsyncMs = slowFsyncMs;
    scenario.run(10_000); // Long enough for the nodes to forget their measured write times.
    const at = scenario.now;
    cluster.kill(3);
    scenario.run(1000 + 20 * slowFsyncMs);
    const [first, ...others] = scenario.leaderships(at);
    assert.ok(first, scenario.withLogLines(`nobody leads when a write takes ${slowFsyncMs} ms`));
    assert.equal(others, [], `${slowFsyncMs} ms`);
    assertAgrees(scenario, `${slowFsyncMs} ms`);
  }
});

Disks('elects a leader even if the only other voter has a much slower disk (R15)', () => {
  for (const slowFsyncMs of endsOf([40, 150, 400])) {
    const scenario = Scenario.up({ seed: slowFsyncMs });
    const { cluster } = scenario;
    cluster.disk(1).faults.slowFsyncMs = slowFsyncMs;
    cluster.kill(3);
    scenario.waitFor(
      () => cluster.leader === 2,
      1000 + 20 * slowFsyncMs,
      `nobody leads when a write of node 1 takes ${slowFsyncMs} ms`,
    );
    assertAgrees(scenario, `${slowFsyncMs} ms`);
  }
});

Disks('stops a node at the first failed fsync, and never acknowledges that write (R-D2)', () => {
  for (const broken of three)
    for (const seed of seeds(2)) {
      const scenario = busyDisks({ seed });
      const { cluster } = scenario;
      cluster.disk(broken).faults.failingFsync = true;
      scenario.waitFor(() => !cluster.isUp(broken), 2000, `node ${broken} goes on`);
      assert.match(cluster.failures[0]?.reason ?? '', /EIO/);
      scenario.settled(4000, broken === 3 ? [2] : [3]);
      cluster.failures.length = 0;
      // Cut the power too. The data of the failed fsync is lost, but it was never acknowledged.
      cluster.disk(broken).faults.failingFsync = false;
      cluster.disk(broken).crash('power');
      assertAgrees(scenario, `node ${broken}, seed ${seed}`);
    }
});

Disks('says once that little space is left, which a large disk at 90 % does not mean', () => {
  const reports: unknown[] = [];
  const scenario = Scenario.up({ totalBytes: 1e12 });
  const { cluster } = scenario;
  for (const freeBytes of [5e10, 9e8, 8e8]) {
    cluster.disk(1).faults.freeBytes = freeBytes;
    cluster.run(5_000);
    reports.push(scenario.lines('disk_space_low').length);
  }
  assert.equal(reports, [0, 1, 1]);
});

Disks('refuses writes but serves reads while all disks are full, and recovers when there is room (R-D2)', () => {
  const scenario = Scenario.up({ segmentBytes: 16 * 1024, tailBytes: 4096, totalBytes: 10_000_000 });
  const { cluster } = scenario;
  const big = 'x'.repeat(900);
  for (const id of three) cluster.disk(id).faults.freeBytes = 20_000; // There is space for one more segment.
  let count = 0;
  const refused = (): boolean =>
    three.every((id) => {
      const told = scenario.writeText(id, [`${++count} ${big}`], { timeoutMs: 3000 });
      cluster.runUntil(() => told.answer !== null, 4000);
      return told.answer?.kind === 'trouble' && told.answer.code === 'DISK_FULL' && told.answer.outcome === 'not_done';
    });
  let rounds = 0;
  while (!refused() && rounds < 60) rounds++;
  assert.ok(rounds < 60, scenario.withLogLines('the disks never got full'));
  assert.equal(cluster.failures, [], 'a full disk is no failure');
  scenario.run(20); // Let the frames in flight arrive.
  const shown = scenario.read(1);
  assert.ok(shown.kind === 'ready' && shown.lastId >= scenario.done().length - 1);
  assert.ok(cluster.messages(1).length > 10, 'it keeps reading, from the disk too');
  for (const id of three) cluster.disk(id).faults.freeBytes = 1e9;
  scenario.run(3000);
  for (const id of three) assert.is(scenario.written(id).kind, 'done', scenario.withLogLines(`node ${id}`));
  assertAgrees(scenario, 'with room again');
});

for (const full of [[1], [3], [1, 2], [2, 3], [1, 2, 3]])
  Disks(`never leaves a client in doubt while the disk of ${full.join(' and ')} is full (R10, R-D2)`, () => {
    const scenario = busyDisks({ segmentBytes: 16 * 1024, tailBytes: 4096 });
    const { cluster } = scenario;
    const isFull = (id: NodeId): boolean => cluster.node(id).facade.status().diskFull;
    /** Returns the response codes that clients get at each of these nodes, ignoring the first second. */
    const told = (...ids: readonly NodeId[]): readonly string[] => {
      const from = scenario.now + 1000;
      scenario.run(4000);
      const answers = scenario.told.filter(({ askedAt, answer }) => askedAt > from && answer !== null);
      return ids.map((id) => [...new Set(answers.flatMap((one) => (one.at === id ? codeOf(one.answer) : [])))].join());
    };
    for (const id of full) cluster.disk(id).faults.freeBytes = 0;
    scenario.waitFor(() => full.every(isFull), 60_000, 'the disks never got full');
    const isRefused = (id: NodeId): boolean => full.length > 1 || full.includes(id);
    assert.equal(
      told(...three),
      three.map((id) => (isRefused(id) ? 'DISK_FULL' : 'done')),
    );

    // With one node down, no majority has free space, whichever disks are full.
    const { leader } = cluster;
    assert.ok(leader, scenario.withLogLines('nobody leads'));
    cluster.kill(leader);
    const rest = three.filter((id) => id !== leader);
    assert.equal(told(...rest), ['DISK_FULL', 'DISK_FULL'], scenario.withLogLines(`${leader} was killed`));
    // A disk that has only just filled up still has space for a new leader's barrier.
    if (full.length > 1) for (const id of rest) assert.is(codeOf(scenario.read(id, { linearizable: true })), 'ready');

    for (const id of full) cluster.disk(id).faults.freeBytes = 1e9;
    scenario.run(3000);
    for (const id of rest) assert.is(scenario.written(id).kind, 'done', scenario.withLogLines(`node ${id}`));
    const unsure = scenario.told.filter(({ answer }) => answer?.kind === 'trouble' && answer.outcome === 'unknown');
    assert.equal(unsure, []);
    assertAgrees(scenario, 'with room again');
  });

Disks("transfers leadership and accepts writes elsewhere when only the leader's disk is full (R-D2, R17b)", () => {
  const scenario = busyDisks({ segmentBytes: 16 * 1024, tailBytes: 4096 });
  const { cluster } = scenario;
  cluster.disk(3).faults.freeBytes = 0;
  const at = scenario.now;
  scenario.waitFor(() => scenario.leaderships(at).length > 0, 60_000, 'node 3 leads on');
  const full = scenario.now;
  scenario.settled(5000, [1, 2]);
  assert.ok(scenario.longestPauseMs(full) < 1000, `${scenario.longestPauseMs(full)} ms without a write`);
  assert.is(scenario.read(3).kind, 'ready');
  cluster.disk(3).faults.freeBytes = 1e9;
  scenario.settled(15_000, [3]);
  assertAgrees(scenario, 'with room again');
});

Disks('syncs the name of a segment whose creation was interrupted before acknowledging entries in it (R8)', () => {
  for (const seed of seeds(8)) {
    const scenario = Scenario.up({ seed, segmentBytes: 16 * 1024, tailBytes: 4096 });
    const { cluster } = scenario;
    const disk = cluster.disk(2);
    const segments = (): number => disk.names.filter((name) => name.startsWith('segment-')).length;
    const fillUntil = (count: () => number, wanted: number): void => {
      for (let i = 0; count() < wanted && i < 100; i++) {
        scenario.writeText(3, [`${scenario.told.length} ${'x'.repeat(900)}`]);
        cluster.runUntil(() => count() >= wanted || scenario.told.every(({ answer }) => answer !== null), 2000);
      }
      assert.is(count(), wanted, scenario.withLogLines(`seed ${seed}`));
    };
    fillUntil(segments, 2);
    cluster.kill(2);
    cluster.start(2);
    scenario.run(500);
    cluster.kill(1); // From here on, acknowledged entries are only on the disks of 2 and 3.
    fillUntil(() => (disk.content('segment-0000000002')[0] === 0 ? 0 : 1), 1);
    assert.is(scenario.written(3).kind, 'done');
    cluster.crash(3);
    cluster.crash(2);
    cluster.start(1, 2);
    cluster.settleLeader(2, 10_000);
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Disks.run();
