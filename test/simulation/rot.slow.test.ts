import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { segmentName } from '../../actors/store/segments/segmentFiles.ts';
import { defaultTiming } from '../../protocol/election/timing.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { findFrames, frameHeaderBytes } from '../../protocol/formats/record.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { type CrashDisk, isSummary } from '../support/crashDisk.ts';
import { Scenario } from '../support/scenario.ts';
import { assertAgrees, busyDisks, calm, errorOf, serves, three } from '../support/scenes.ts';
import { seeds } from '../support/seeds.ts';
import type { ClusterOptions } from '../support/simulatedCluster.ts';

/** Tests bit rot on the disks of a minority (R-D3, R-D1a). */
const Rot = suite('bit rot');

const slotBytes = 4096;

const ballotOf = (scenario: Scenario, id: NodeId): { readonly promised: number; readonly durable: number } =>
  scenario.cluster.node(id).root.system.get('election').getSnapshot().context.ballot;
const promisedBy = (scenario: Scenario, id: NodeId): number => ballotOf(scenario, id).promised;

/** A log of several segments. One node is down and has no summaries, so its next start finds any bit that the test flips. */
function rotten(victim: NodeId, options: ClusterOptions = {}): Scenario {
  const scenario = Scenario.up({ segmentBytes: 8192, tailBytes: 4096, timing: calm, ...options });
  const { cluster } = scenario;
  for (let i = 0; i < 40; i++) {
    const told = scenario.writeText((i % 3) + 1, [`entry ${i} ${'x'.repeat(600)}`]);
    cluster.runUntil(() => told.answer !== null, 5000);
  }
  scenario.run(300);
  assert.is(scenario.done().length, 40);
  cluster.kill(victim);
  cluster.disk(victim).wipeSummaries();
  assert.ok(cluster.disk(victim).names.filter((name) => name.startsWith('segment')).length > 2);
  return scenario;
}
const oldest = segmentName(1);

/** A position in each kind of record on disk. Rot counts as damage wherever a later write proves that the record was complete. */
type Spot = readonly [what: string, segment: number, offset: number, verdict: 'damaged' | 'harmless'];
function spots(scenario: Scenario, id: NodeId): readonly Spot[] {
  const disk = scenario.cluster.disk(id);
  const segments = disk.names.filter((name) => name.startsWith('segment'));
  const framesOf = (segment: number) => [...findFrames(disk.content(segmentName(segment)), { segment, offset: 0 })];
  const newest = segments.findLastIndex((_, i) => framesOf(i + 1).length > 0) + 1;
  const old = framesOf(2);
  const [first, middle, last] = [old[0], old[Math.floor(old.length / 2)], old.at(-1)];
  const tail = framesOf(newest);
  const [batch, marker] = tail.slice(-2);
  if (!first || !middle || !last || !batch || !marker) throw new Error('too few frames');
  assert.is(marker.bytes, frameHeaderBytes, 'it was quiet: a marker is the last record');
  const end = marker.offset + marker.bytes;
  return [
    ['the header of a segment', 2, 20, 'damaged'],
    ['the first batch of a segment', 2, first.offset + frameHeaderBytes + 5, 'damaged'],
    ["a batch's frame", 2, middle.offset + 24, 'damaged'],
    ["a batch's bytes", 2, middle.offset + frameHeaderBytes + 300, 'damaged'],
    ["a batch's padding or last byte", 2, middle.offset + middle.bytes - 9, 'damaged'],
    ['the last batch of a segment', 2, last.offset + frameHeaderBytes + 5, 'damaged'],
    ['the newest batch, with its marker behind it', newest, batch.offset + frameHeaderBytes + 5, 'damaged'],
    ['the newest marker', newest, marker.offset + 16, 'harmless'],
    ['the blank place of the next record', newest, end + 3, 'harmless'],
    [
      'blank space further behind',
      newest,
      Math.min(end + 900, disk.content(segmentName(newest)).length - 1),
      'harmless',
    ],
  ];
}

Rot('in any kind of record loses nothing: the node heals and is elected with the full log (R-D3)', () => {
  const count = spots(rotten(3), 3).length;
  for (let i = 0; i < count; i++) {
    // Node 3 is the preferred leader, so it takes over as soon as it is eligible.
    const scenario = rotten(3, { seed: i + 1, timing: { ...defaultTiming, stableMs: 200 } });
    const { cluster } = scenario;
    const [what, segment, offset, verdict] = spots(scenario, 3)[i] as Spot;
    cluster.disk(3).flip(segmentName(segment), offset, i % 8);
    cluster.start(3);
    serves(scenario, 3);
    assert.is(scenario.lines('log_damaged').length, verdict === 'damaged' ? 1 : 0, scenario.withLogLines(what));
    assert.is(errorOf(scenario, 3), verdict === 'damaged' ? 'DAMAGED' : null, what);
    const { lastIndex } = cluster.node(3).facade.status();
    if (verdict === 'harmless')
      assert.ok(lastIndex >= 41, `${what}: 40 messages and a barrier were cut to ${lastIndex}`);
    assert.is(cluster.settleLeader(3, 20_000), 3, scenario.withLogLines(`${what}: node 3 is not elected`));
    assert.is(cluster.messages(3).length, 40, what);
    // Without node 1, the remaining majority depends on the healed node.
    cluster.kill(1);
    assert.is(scenario.written(2).kind, 'done', what);
    assertAgrees(scenario, what);
  }
});

Rot('marks the log as damaged, and the node catches up and votes again (R-D3)', () => {
  for (const victim of three)
    for (const offset of [8, 80, 130, 1500, 5000]) {
      const scenario = rotten(victim, { seed: offset });
      const { cluster } = scenario;
      cluster.disk(victim).flip(oldest, offset, 3);
      cluster.start(victim);
      serves(scenario, victim);
      const what = `node ${victim}, offset ${offset}`;
      assert.is(scenario.lines('log_damaged').length, 1, scenario.withLogLines(what));
      scenario.waitFor(() => errorOf(scenario, victim) === null, 20_000, `${what}: not healed`);
      // The node votes again, so it forms a majority with any other node.
      const dead = victim === 1 ? 2 : 1;
      cluster.kill(dead);
      assert.is(scenario.written(victim).kind, 'done', what);
      assertAgrees(scenario, what);
    }
});

Rot('in a segment that startup skipped is found by the scrubber, and healed by the next start (R-D3)', () => {
  const scenario = rotten(3);
  const { cluster } = scenario;
  cluster.start(3);
  serves(scenario, 3);
  scenario.waitFor(() => cluster.disk(3).names.some(isSummary), 5000, 'no summaries');
  scenario.run(1000);
  cluster.kill(3);
  cluster.start(3);
  serves(scenario, 3);
  cluster.disk(3).flip(oldest, 1500);
  assert.is(errorOf(scenario, 3), null);
  const isReported = (): boolean => cluster.node(3).facade.status().damageFound;
  assert.is(isReported(), false);
  const told = (): number => scenario.lines('log_damaged').length;
  scenario.waitFor(() => told() > 0, 5000, 'nobody looked');
  assert.is(isReported(), true);
  cluster.kill(3);
  cluster.start(3);
  serves(scenario, 3);
  assert.is(told(), 2);
  scenario.waitFor(() => errorOf(scenario, 3) === null, 20_000, 'not healed');
  assertAgrees(scenario, 'healed');
});

const tamperings: Record<string, (disk: CrashDisk, newest: string) => void> = {
  'the oldest segment is deleted': (disk) => disk.wipe(oldest),
  'a later segment is deleted': (disk) => disk.wipe(segmentName(2)),
  'a segment is cut': (disk) => disk.put(segmentName(2), disk.content(segmentName(2)).subarray(0, 1000)),
  'the newest segment is overwritten': (disk, newest) => disk.overwrite(newest, 0, Buffer.alloc(8192)),
};
Rot('and lost files are reported while the node goes on writing (R-D3)', () => {
  for (const [what, tamper] of Object.entries(tamperings)) {
    const scenario = rotten(3);
    const { cluster } = scenario;
    scenario.run(20_000);
    const disk = cluster.disk(1);
    const hasFrames = (name: string): boolean => /^segment-\d{10}$/.test(name) && disk.content(name).some(Boolean);
    tamper(disk, disk.names.findLast(hasFrames) as string);
    assert.is(scenario.written(1).kind, 'done');
    scenario.waitFor(() => cluster.node(1).facade.status().damageFound, 15_000, `${what}, and nobody notices`);
    assert.is(scenario.lines('log_damaged').length, 1, what);
  }
});

Rot('makes the only voter refuse the writes that its next start would set aside (R-D3)', () => {
  const scenario = Scenario.up({ voters: [1], segmentBytes: 8192, tailBytes: 4096 });
  const { cluster } = scenario;
  for (let i = 0; i < 40; i++) {
    const told = scenario.writeText(1, [`entry ${i} ${'x'.repeat(600)}`]);
    cluster.runUntil(() => told.answer !== null, 5000);
  }
  scenario.run(20_000);
  cluster.disk(1).wipe(oldest);
  assert.is(scenario.written(1).kind, 'done');
  scenario.waitFor(() => cluster.node(1).facade.status().damageFound, 15_000, 'nobody notices');
  const { code, outcome } = asRecord(cluster.node(1).facade.writeRefusal());
  assert.equal([code, outcome], ['DAMAGED', 'not_done']);
});

Rot('never looks like the end of the log: a read that hits it stops the node (R-D3)', () => {
  const scenario = rotten(3);
  const { cluster } = scenario;
  cluster.start(3);
  serves(scenario, 3);
  cluster.disk(3).flip(oldest, 1500);
  assert.ok(cluster.messages(3).length < 40);
  assert.not.ok(cluster.isUp(3));
  cluster.failures.length = 0;
  cluster.start(3);
  assertAgrees(scenario, 'healed');
});

Rot('does not keep a healed node from regaining leadership in an idle cluster (R-D3, R17)', () => {
  const scenario = rotten(3, { timing: defaultTiming });
  const { cluster } = scenario;
  cluster.disk(3).flip(oldest, 200);
  assert.is(cluster.settleLeader(2), 2);
  cluster.start(3);
  assert.is(
    cluster.settleLeader(3, 10_000),
    3,
    scenario.withLogLines('its acknowledgements as a learner did not count later'),
  );
  assertAgrees(scenario, 'healed');
});

Rot('keeps the node damaged and without a vote, across restarts, until it has healed (R-D3)', () => {
  for (const victim of three) {
    const scenario = rotten(victim, { seed: victim });
    const { cluster } = scenario;
    cluster.disk(victim).flip(oldest, 200);
    cluster.network.isolate(victim);
    for (let life = 0; life < 3; life++) {
      cluster.start(victim);
      serves(scenario, victim);
      assert.is(errorOf(scenario, victim), 'DAMAGED', `life ${life}`);
      scenario.run(100);
      if (life === 1) cluster.crash(victim);
      else cluster.kill(victim);
    }
    // With another node dead, the intact nodes are not a majority, so there is no leader.
    const dead = victim === 3 ? 2 : 3;
    cluster.kill(dead);
    cluster.network.heal();
    cluster.start(victim);
    scenario.run(15_000);
    assert.is(cluster.leader, null, scenario.withLogLines(`node ${victim} is damaged, ${dead} is dead`));
    assert.is(errorOf(scenario, victim), 'DAMAGED');
    assertAgrees(scenario, `node ${victim}`);
    assert.is(cluster.messages(victim).length, 41);
  }
});

Rot('loses nothing when a damaged node loses its power at any moment of its recovery (R-D3)', () => {
  for (let step = 0; step < 18; step++) {
    const victim = three[step % 3] as NodeId;
    const scenario = rotten(victim, { seed: step });
    const { cluster } = scenario;
    cluster.disk(victim).flip(oldest, 1500);
    cluster.start(victim);
    scenario.run(step < 12 ? step * 2 : 24 + (step - 12) * 40);
    const isFirst = step % 2 === 0;
    cluster.crash(victim);
    if (isFirst) cluster.crash(victim === 3 ? 2 : 3);
    scenario.run(50);
    cluster.start(victim);
    scenario.run(600);
    assertAgrees(scenario, `step ${step}`);
    assert.ok(scenario.lines('log_damaged').length > 0);
  }
});

Rot('keeps a damaged node from establishing a leader (R-D3, R6)', () => {
  for (const seed of seeds(3)) {
    const scenario = rotten(1, { seed });
    const { cluster } = scenario;
    cluster.crash(2);
    cluster.crash(3);
    cluster.disk(1).flip(oldest, 200);
    cluster.start();
    serves(scenario, ...three);
    // Node 3 is elected by node 2, which dies before it has the barrier. Node 1 follows only as a learner.
    const isElected = (): boolean => cluster.node(3).facade.status().role === 'establishing';
    scenario.waitFor(isElected, 5000, 'nobody was elected');
    cluster.crash(2);
    assert.is(
      cluster.settleLeader(undefined, 5000),
      null,
      scenario.withLogLines('the barrier was committed by one voter'),
    );
    assert.is(errorOf(scenario, 1), 'DAMAGED', 'healed by a leader that has no majority');
    assertAgrees(scenario, `seed ${seed}`);
    assert.is(cluster.messages(1).length, 41);
  }
});

Rot('in one identity slot keeps the promise, and in both slots stops the node (R-D1a, R-D4)', () => {
  for (const victim of three)
    for (const slot of [0, 1]) {
      const scenario = busyDisks({ seed: victim });
      const { cluster } = scenario;
      const before = promisedBy(scenario, victim);
      cluster.crash(victim);
      cluster.disk(victim).overwrite('identity', slot * slotBytes, Buffer.alloc(64, 0xa5));
      scenario.run(200);
      cluster.start(victim);
      serves(scenario, victim);
      assert.ok(promisedBy(scenario, victim) >= before, `node ${victim} forgot a promise`);
      assertAgrees(scenario, `node ${victim}, slot ${slot}`);
    }
  for (const victim of three) {
    const scenario = busyDisks({ seed: victim });
    const { cluster } = scenario;
    cluster.crash(victim);
    for (const slot of [0, 1]) cluster.disk(victim).overwrite('identity', slot * slotBytes, Buffer.alloc(64, 0xa5));
    cluster.start(victim);
    scenario.run(1000);
    assert.not.ok(cluster.isUp(victim), 'it votes with a forgotten promise');
    assert.match(cluster.failures[0]?.reason ?? '', /IDENTITY_LOST/);
    scenario.settled(3000, victim === 3 ? [2] : [3]);
    cluster.failures.length = 0;
    assert.equal(scenario.verdict(three.filter((id) => id !== victim)), []);
  }
});

Rot('in one identity slot does not let an old candidate override a newer promise (R-D1a, R1)', () => {
  for (const slot of [0, 1]) {
    const prepares: { readonly type: string }[] = [];
    const scenario = Scenario.up({
      timing: calm,
      seed: slot + 1,
      watch: {
        event: (id, target, event) => {
          if (id === 1 && target === 'election' && event.type === 'prepare.received') prepares.push(event);
        },
      },
    });
    const { cluster } = scenario;
    cluster.crash(3);
    // Twice, node 2 gets node 1's promise and dies before it appends. So node 1's log has no entry from these epochs.
    const candidacy = (): number => {
      const before = promisedBy(scenario, 1);
      const hasPromised = (): boolean => ballotOf(scenario, 1).durable > before;
      scenario.waitFor(hasPromised, 5000, 'nobody asks for a promise');
      cluster.crash(2);
      return promisedBy(scenario, 1);
    };
    const old = candidacy();
    const [late] = prepares.slice(-1);
    cluster.start(2);
    const newest = candidacy();
    assert.ok(newest > old);
    cluster.crash(1);
    cluster.disk(1).flip('identity', slot * slotBytes + 50);
    cluster.start(1);
    serves(scenario, 1);
    cluster.node(1).root.system.get('election').send(late);
    scenario.run(20);
    assert.is(promisedBy(scenario, 1), newest, scenario.withLogLines(`slot ${slot}`));
    assertAgrees(scenario, `slot ${slot}`);
  }
});

Rot.run();
