/** The raise of an older log to the floor format (R40), on the folders that earlier releases have written (test/formats/). */
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { EventObject } from 'xstate-pinned';
import { segmentName, segmentsAmong } from '../../actors/store/segments/segmentFiles.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { floorFormat } from '../../protocol/formats/logFormats.ts';
import { findFrames } from '../../protocol/formats/record.ts';
import { filesIn, folderOf, unpacked } from '../formats/folders.ts';
import { Scenario } from '../support/scenario.ts';
import { heavy, sampled } from '../support/seeds.ts';
import type { ClusterOptions, SimulatedCluster } from '../support/simulatedCluster.ts';
import { rowsOf } from '../support/streamRows.ts';

const olderFormats = Array.from({ length: floorFormat - 1 }, (_, i) => i + 1);
const century = 100 * 365 * 86_400_000;

const folders = new Map<string, [string, Buffer][]>();
/** The unused end of a segment is left out but for 64 KiB, because every start would read it. */
function filesOf(format: number, id: NodeId): [string, Buffer][] {
  return folders.getOrInsertComputed(join(folderOf(format), String(id)), (folder) =>
    filesIn(folder).map((packed) => {
      const name = packed.replace(/\.gz$/, '');
      const bytes = unpacked(join(folder, name));
      const isSegment = segmentsAmong([name]).length > 0;
      return [name, isSegment ? bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 64 * 1024) : bytes];
    }),
  );
}

class OldCluster {
  readonly scenario: Scenario;
  readonly cluster: SimulatedCluster;
  /** The batches that leaders have appended, in order. */
  readonly written: Batch[] = [];
  /** How often a node has begun to write one of those batches, or has committed one. */
  steps = 0;

  constructor(format: number, more: ClusterOptions = {}) {
    // The cluster of format 1 had five voters, and three of their folders are kept.
    const voters = format === 1 ? [1, 4, 5] : [1];
    const membership = new Map(voters.map((id) => [id, format === 1 ? [1, 2, 3, 4, 5] : voters]));
    const event = (_id: NodeId, target: string, told: EventObject) => this.#note(target, told);
    this.scenario = new Scenario({ voters, membership, segmentBytes: 1024 * 1024, watch: { event }, ...more });
    this.cluster = this.scenario.cluster;
    for (const id of voters) for (const [name, bytes] of filesOf(format, id)) this.cluster.disk(id).put(name, bytes);
  }

  #note(target: string, event: EventObject): void {
    const { type, batch, isReceived, commit } = event as {
      type: string;
      batch: Batch;
      isReceived: boolean;
      commit: number;
    };
    const isWrite = target === 'writer' && type === 'log.write';
    if (isWrite && !isReceived) this.written.push(batch);
    const index = isWrite ? batch.baseIndex : target === 'ingress' && type === 'commit.advanced' ? commit : 0;
    if (index >= (this.written[0]?.baseIndex ?? Infinity)) this.steps++;
  }

  newestSegment(id: NodeId): { name: string; bytes: Buffer; end: number } {
    const disk = this.cluster.disk(id);
    const segment = Math.max(...segmentsAmong(disk.names));
    const name = segmentName(segment);
    const bytes = disk.content(name);
    const last = [...findFrames(bytes, { segment, offset: 0 })].at(-1)!;
    return { name, bytes, end: last.offset + last.bytes };
  }

  formatAt(id: NodeId): number {
    return this.cluster.node(id).facade.cluster().format.agreed;
  }
  untilRaised(): void {
    const isRaised = () => this.cluster.voters.every((id) => this.formatAt(id) >= floorFormat);
    this.scenario.waitFor(isRaised, 20_000, 'the log is not raised');
  }
  untilLeading(): void {
    this.scenario.waitFor(() => this.written.length > 0, 20_000, 'no node appends its barrier');
  }

  /** What a client can see at a node. Offsets that the new leader assigns are left out, because they depend on its crashes. */
  contents(id: NodeId) {
    const { facade } = this.cluster.node(id);
    const view = facade.streams.view();
    assert.ok(view.kind === 'view');
    const { table } = view;
    return {
      messages: this.cluster
        .messages(id, facade.cluster().firstId)
        .map(({ id, lamport, text }) => `${id} ${lamport} ${crc32(text)}`),
      streams: rowsOf(table).map(({ name, count, bytes, job }) => `${name} ${count} ${bytes} ${job?.state}`),
      timers: table.timers.size,
    };
  }

  assertRaisedFirst(): void {
    const raise = this.written.findIndex((batch) => batch.configuration?.format === floorFormat);
    assert.ok(raise > 0);
    const others = this.written.slice(0, raise).filter((batch) => batch.type !== 'barrier' && batch.format !== 2);
    assert.equal(
      others.map(({ type }) => type),
      [],
      'entries before the raise',
    );
    assert.equal(this.cluster.failures, []);
  }
}

const Raise = sampled(suite('raising an older log (R40)'), 3);
/** A search opens its folder many times, so CI searches only in the format just below the floor. */
const searchIn = (format: number) => (format === floorFormat - 1 ? Raise : heavy(Raise));

for (const format of olderFormats)
  Raise(`format ${format} is raised before a write that is waiting, and before all that has become due`, () => {
    const old = new OldCluster(format);
    const { scenario, cluster } = old;
    for (const id of cluster.voters) cluster.jumpWall(id, century);
    cluster.start();
    scenario.waitFor(() => cluster.serves(1), 20_000, 'node 1 does not serve');
    assert.is(old.formatAt(1), format);
    assert.is(scenario.written(1).kind, 'done');
    scenario.run(1000);
    old.assertRaisedFirst();
  });

Raise('a linearizable read finds the log raised', () => {
  const old = new OldCluster(1);
  old.cluster.start();
  old.untilLeading();
  assert.is(old.scenario.read(1, { linearizable: true }).kind, 'ready');
  assert.is(old.formatAt(1), floorFormat);
});

for (const [format, victims] of [
  [1, [5]],
  [1, [1, 4, 5]],
  [2, [1]],
  [7, [1]],
  [9, [1]],
] as const)
  searchIn(format)(`format ${format} survives a power cut of ${victims.join(', ')} at every step of the raise`, () => {
    const undisturbed = new OldCluster(format);
    undisturbed.cluster.start();
    undisturbed.untilRaised();
    undisturbed.scenario.run(300);
    const expected = undisturbed.contents(1);
    assert.ok(expected.messages.length > 0);

    const formatsAtCut = new Set<number>();
    // Each step is cut twice: while its write is under way, and when that has had time to finish.
    for (let cut = 2, isOver = false; !isOver; cut++) {
      const steps = Math.floor(cut / 2);
      const old = new OldCluster(format, { seed: cut });
      const { scenario, cluster } = old;
      cluster.start();
      scenario.waitFor(() => old.steps >= steps, 20_000, `the raise has no step ${steps}`);
      if (cut % 2 === 1) scenario.run(0.4);
      formatsAtCut.add(old.formatAt(cluster.voters.at(-1)!));
      isOver = cluster.voters.every((id) => old.formatAt(id) === floorFormat);
      for (const id of victims) cluster.crash(id);
      scenario.run(cut % 3 === 0 ? 1000 : 0);
      cluster.start(...victims);
      old.untilRaised();
      scenario.run(300);
      for (const id of cluster.voters) assert.equal(old.contents(id), expected, `node ${id}, cut after ${steps} steps`);
      assert.is(scenario.written(1).kind, 'done');
      old.assertRaisedFirst();
    }
    assert.ok(formatsAtCut.has(format));
    if (format === 1) assert.ok(formatsAtCut.has(2), 'a cut between the two entries');
  });

Raise('a minority serves reads and leaves its log alone, until a majority raises it', () => {
  const old = new OldCluster(1);
  const { scenario, cluster } = old;
  cluster.start(4, 5);
  scenario.run(3000);
  const { messages } = old.contents(4);
  assert.ok(messages.length > 0);
  assert.is(scenario.read(4).kind, 'ready');
  const refusal = scenario.written(4, { timeoutMs: 500 });
  assert.ok(refusal.kind === 'trouble' && refusal.code === 'NO_LEADER' && refusal.outcome === 'not_done');
  assert.equal([old.formatAt(4), old.written], [1, []]);

  cluster.start(1);
  old.untilRaised();
  assert.is(scenario.written(4).kind, 'done');
  scenario.run(3000);
  for (const id of cluster.voters) assert.equal(old.contents(id).messages.slice(0, messages.length), messages);
  old.assertRaisedFirst();
});

for (const format of [2, 9])
  Raise(`a damaged log of format ${format} is not raised, serves what is left, and is raised by its rescue`, () => {
    const whole = new OldCluster(format);
    whole.cluster.start();
    whole.untilRaised();
    const old = new OldCluster(format);
    const { scenario, cluster } = old;
    const { name, end } = old.newestSegment(1);
    cluster.disk(1).flip(name, Math.floor(end / 2));
    cluster.start();
    scenario.run(10_000);
    assert.equal([scenario.lines('log_damaged').length, old.formatAt(1), old.written], [1, format, []]);
    const left = old.contents(1).messages;
    assert.ok(left.length > 0);
    assert.equal(left, whole.contents(1).messages.slice(0, left.length));

    cluster.kill(1);
    assert.ok(cluster.rescue(1));
    cluster.start();
    old.untilRaised();
    assert.is(scenario.written(1).kind, 'done');
    assert.equal(old.contents(1).messages.slice(0, left.length), left);
  });

for (const [format, full] of [
  [1, 4],
  [9, 1],
] as const)
  searchIn(format)(
    `format ${format} is readable wherever a full disk stops the raise, and is raised once there is room`,
    () => {
      const formatsWhenFull = new Set<number>();
      for (let spareBytes = 100; !formatsWhenFull.has(floorFormat); spareBytes += 100) {
        assert.ok(spareBytes < 2000, 'the raise never fits');
        const old = new OldCluster(format, { totalBytes: 64 * 1024 * 1024 });
        const { scenario, cluster } = old;
        const disk = cluster.disk(full);
        const { name, bytes, end } = old.newestSegment(full);
        disk.put(name, bytes.subarray(0, end + spareBytes));
        disk.faults.freeBytes = 0;
        cluster.start();
        scenario.run(1000);
        formatsWhenFull.add(old.formatAt(full));
        const { messages } = old.contents(full);
        assert.ok(messages.length > 0);

        disk.faults.freeBytes = 32 * 1024 * 1024;
        old.untilRaised();
        scenario.run(1500);
        assert.is(scenario.written(1).kind, 'done', `${spareBytes} bytes were left`);
        assert.equal(old.contents(full).messages.slice(0, messages.length), messages);
        old.assertRaisedFirst();
      }
      assert.ok(formatsWhenFull.has(format));
    },
  );

Raise('compaction passes the garbage of an older log, without another write', () => {
  const old = new OldCluster(9, { streamSizes: { quietMs: 1000, quietGarbageBytes: 1000 } });
  const { scenario, cluster } = old;
  cluster.start();
  old.untilRaised();
  assert.is(scenario.ordered(1, { archive: 'off' }).kind, 'done');
  const oldEnd = old.written[0]!.baseIndex - 1;
  const hasPassed = () => old.written.some(({ configuration }) => (configuration?.horizon ?? 0) > oldEnd);
  scenario.waitFor(hasPassed, 60_000, 'the horizon does not move');
});

Raise.run();
