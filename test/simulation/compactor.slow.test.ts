/** When a node compacts its files, and what is left on its disk (R143, R149, R150). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { CompactionStatus } from '../../actors/status.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { sampled } from '../support/seeds.ts';
import type { ClusterOptions } from '../support/simulatedCluster.ts';
import { append, remove } from '../support/streamWorld.ts';
import { ifMissing, nodes, World } from './namedStreamsWorld.ts';

const Compactor = sampled(suite('the compactor'), 2);

const segmentBytes = 128 * 1024;
const streamSizes = {
  checkpointGapBytes: 2 * segmentBytes,
  quietGarbageBytes: segmentBytes / 4,
  quietMs: 2000,
  compactedBatchBytes: 4096,
  fileOverheadBytes: 2048,
};
const aWorld = (options: ClusterOptions = {}): World => new World(1, { segmentBytes, streamSizes, ...options });

const statusAt = ({ cluster }: World, id: NodeId): CompactionStatus =>
  cluster.node(id).root.system.get('writer').getSnapshot().context.compaction;
const segmentsAt = ({ cluster }: World, id: NodeId): number[] => {
  const disk = cluster.disk(id);
  return disk.names.filter((name) => /^segment-\d{10}$/.test(name)).map((name) => disk.content(name).length);
};
const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** Appends up to this many segments' worth to a stream. Returns false if a write is refused. */
async function fill(world: World, name: string, segments: number): Promise<boolean> {
  for (let i = 0; i < 16 * segments; i++) {
    const outcome = await world.until(world.write(3, [append(name, { ifMissing }, `${i}`.padEnd(8000))]));
    if (outcome.kind === 'trouble') return false;
    world.cluster.run(20);
  }
  return true;
}
/** Leaves one small message in each of these segments. */
async function churn(world: World, segments: number): Promise<string> {
  for (let i = 0; i < segments; i++) {
    await world.written(3, append('kept', { ifMissing }, `${i}`));
    assert.ok(await fill(world, 'gone', 1));
    await world.written(3, remove('gone'));
  }
  return Array.from({ length: segments }, (_, i) => i).join();
}
/** Fills four segments, each with a quarter of `late` and three quarters of `early`. */
async function mix(world: World): Promise<void> {
  for (let i = 0; i < 4; i++) for (const name of ['late', 'early', 'early', 'early']) await fill(world, name, 1 / 4);
}

for (const memory of [false, true])
  Compactor(`leaves a few small files ${memory ? 'in memory' : 'on the disk'}, and then rests`, async () => {
    const world = aWorld({ memory });
    const kept = await churn(world, 12);
    world.cluster.run(15_000);
    for (const id of nodes) {
      const { liveBytes, reclaimableBytes, freedBytes, writtenBytes } = statusAt(world, id);
      assert.ok(liveBytes + reclaimableBytes < segmentBytes / 4, JSON.stringify(statusAt(world, id)));
      assert.ok(freedBytes > 11 * segmentBytes && writtenBytes < freedBytes / 20, JSON.stringify(statusAt(world, id)));
      const sizes = segmentsAt(world, id);
      assert.ok(sizes.length <= 6 && sum(sizes) < segmentBytes / 2, `${sizes}`);
      assert.is(await world.texts(id, 'kept'), kept);
    }
    // A disk that hangs shows whether an idle node still reads.
    world.cluster.run(20_000);
    const before = statusAt(world, 1);
    world.cluster.disk(1).faults.slowReadMs = 1e9;
    world.cluster.run(20_000);
    assert.is(world.cluster.node(1).root.getSnapshot().context.diskTimes.readingSince, Number.POSITIVE_INFINITY);
    assert.equal(statusAt(world, 1), before);
    assert.equal(world.scenario.verdict(), []);
  });

Compactor('rewrites a compacted file again when its messages have died', async () => {
  const world = aWorld({ voters: [3] });
  await mix(world);
  await world.written(3, remove('early'));
  world.cluster.run(30_000);
  assert.ok(statusAt(world, 3).freedBytes > 2 * segmentBytes);
  assert.ok(sum(segmentsAt(world, 3)) > 0.9 * segmentBytes);
  await world.written(3, remove('late'));
  world.cluster.run(30_000);
  assert.ok(sum(segmentsAt(world, 3)) < segmentBytes / 4, `${segmentsAt(world, 3)}`);
});

for (const voters of [[3], nodes])
  Compactor(`frees full disks, so that ${voters.length} of them accept writes again`, async () => {
    const world = aWorld({ voters, totalBytes: 8 * segmentBytes });
    await world.written(3, append('kept', { ifMissing }, 'old'));
    for (let round = 0; round < 2; round++) {
      assert.not(await fill(world, 'gone', 8));
      world.cluster.run(3000);
      assert.ok(world.cluster.node(3).facade.status().diskFull);
      assert.is(await world.written(3, remove('gone')), 'done');
      world.cluster.run(20_000);
      assert.not(world.cluster.node(3).facade.status().diskFull, JSON.stringify(statusAt(world, 3)));
    }
    assert.is(await world.written(3, append('kept', {}, 'new')), 'done');
    assert.is(await world.texts(3, 'kept'), 'old,new');
    assert.equal(world.scenario.verdict(), []);
  });

Compactor('says that it has no space, and goes on without a leader once there is a little', async () => {
  const world = aWorld();
  const { cluster } = world;
  await mix(world);
  cluster.run(10_000);
  const { faults } = cluster.disk(1);
  faults.freeBytes = 0;
  await world.written(3, remove('early'));
  cluster.run(20_000);
  assert.is(statusAt(world, 1).heldBackBy, 'space');
  assert.ok(statusAt(world, 1).reclaimableBytes > 2 * segmentBytes);
  for (const id of [2, 3]) cluster.kill(id);
  cluster.run(5000);
  faults.freeBytes += segmentBytes / 2;
  cluster.run(5000);
  assert.ok(faults.freeBytes > 2 * segmentBytes, JSON.stringify(statusAt(world, 1)));
  assert.is(statusAt(world, 1).heldBackBy, null);
});

Compactor('makes room for its first rewrite by dropping an index', async () => {
  const world = aWorld({ voters: [3] });
  const { cluster } = world;
  for (let i = 0; i < 1000; i++) await world.written(3, append('gone', { ifMissing }, `${i}`.padEnd(200)));
  cluster.run(10_000);
  cluster.disk(3).faults.freeBytes = 0;
  await world.written(3, remove('gone'));
  cluster.run(20_000);
  assert.ok(statusAt(world, 3).freedBytes > segmentBytes, JSON.stringify(statusAt(world, 3)));
});

Compactor('keeps the old file if a rewrite fails, says why, and tries again', async () => {
  const world = aWorld();
  const { cluster } = world;
  await fill(world, 'gone', 4);
  cluster.run(15_000);
  const { faults } = cluster.disk(1);
  faults.slowReadMs = 300;
  await world.written(3, remove('gone'));
  // The log's own writes must have ended, because a failure there stops the node.
  cluster.run(250);
  faults.failingFsync = true;
  faults.slowReadMs = 0;
  assert.ok(cluster.runUntil(() => statusAt(world, 1).failure !== null, 20_000));
  assert.is(statusAt(world, 1).freedBytes, 0);
  faults.failingFsync = false;
  cluster.run(15_000);
  assert.is(statusAt(world, 1).failure, null);
  assert.ok(statusAt(world, 1).freedBytes > 3 * segmentBytes);
});

Compactor.run();
