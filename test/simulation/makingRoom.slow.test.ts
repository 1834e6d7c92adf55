/** Trims that must copy kept streams with little free space (R38, R51). */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy, sampled } from '../support/seeds.ts';
import { append, create, remove } from '../support/streamWorld.ts';
import { nodes, World } from './namedStreamsWorld.ts';

const Room = sampled(suite('making room'), 3);

const segmentBytes = 256 * 1024;
const aWorld = (segments: number): World =>
  new World(1, { segmentBytes, totalBytes: segments * segmentBytes, streamSizes: { partBytes: 8192 } });

/** Appends this many segments' worth of numbered messages, to each of the streams in turn. */
function keep({ cluster }: World, segments: number, ...names: string[]): void {
  for (let i = 0; i < 64 * segments; i++) {
    const step = append(names[i % names.length]!, { ifMissing: { keep: true } }, `${i}`.padEnd(4000));
    void cluster.node(3).facade.streams.write([step], { timeoutMs: 2000 });
    cluster.run(5);
  }
  cluster.run(200);
}
const statusAt = ({ cluster }: World) => cluster.node(cluster.node(3).facade.status().leaderId!).facade.status();
const limit = ({ scenario }: World, segments: number): void =>
  assert.is(scenario.ordered(3, { keep: { bytes: segments * segmentBytes, seconds: 0 } }).kind, 'done');

/** Writes until the disks are full, and returns the id of the last message that fitted. */
function fillDisks({ scenario }: World, bytes: number): number {
  for (let lastId = 0; ;) {
    const told = scenario.writeText(3, [`${scenario.now}`.padEnd(bytes)]);
    scenario.cluster.runUntil(() => told.answer !== null);
    if (told.answer?.kind === 'done') lastId = told.answer.firstId;
    else if (told.answer?.code === 'DISK_FULL') {
      scenario.run(1000); // The leader learns from pings that the other disks are full too.
      return lastId;
    }
  }
}

Room('a trim frees full disks and keeps the kept streams (R38, R51)', async () => {
  const world = new World(1, { totalBytes: 1024 * 1024 });
  world.fill();
  await world.written(1, create('kept', { keep: true }, 'old'));
  assert.is(world.scenario.ordered(3, { first_id: fillDisks(world, 2000) }).kind, 'done');
  world.cluster.run(3000);
  assert.is(await world.written(1, append('kept', {}, 'new')), 'done');
  world.restartAll();
  assert.is(await world.texts(2, 'kept'), 'old,new');
});

Room('a trim gets at the garbage behind streams that are much larger than the free space', async () => {
  const world = aWorld(24);
  keep(world, 14, 'a', 'b');
  const before = await world.read(1, 'a');
  assert.is(world.scenario.ordered(3, { first_id: fillDisks(world, 4000) }).kind, 'done');
  world.cluster.run(2000);
  assert.is(await world.written(1, append('b', {}, 'new')), 'done');
  world.restartAll();
  assert.equal(await world.read(2, 'a'), before);
  assert.equal(await world.scrolled(2, 'a', 100), before);
});

Room('a trim that lacks room says how much, and that is enough', async () => {
  const world = aWorld(100);
  keep(world, 6.25, 'kept');
  const last = world.scenario.written(3);
  const trim = () => world.scenario.ordered(3, { first_id: last.kind === 'done' ? last.firstId + 1 : 0 });
  world.scenario.written(3);
  for (const id of nodes) world.cluster.disk(id).faults.freeBytes = 0;
  world.cluster.run(3000);
  assert.match(JSON.stringify(trim()), /too full to copy the kept streams: free 1 MB/);
  const { neededBytes = 0, ...blocked } = statusAt(world).blockedTrim ?? {};
  assert.equal(blocked, { cause: 'noRoom', streamId: world.view(3).table.named('kept')?.id });
  for (const id of nodes) world.cluster.disk(id).faults.freeBytes += neededBytes;
  assert.is(trim().kind, 'done');
  assert.is((await world.read(1, 'kept')).length, 400);
});

heavy(Room)('endless removals leave the room that a trim needs', async () => {
  const world = aWorld(12);
  keep(world, 3, 'kept', 'unwanted');
  const lastId = fillDisks(world, 4000);
  assert.is(await world.written(1, append('kept', {}, 'new')), 'not_done');
  assert.is(await world.written(1, remove('unwanted')), 'done');
  for (let round = 0, isRefused = false; !isRefused; round++) {
    assert.ok(round < 1000, 'removals are never refused');
    const writes = Array.from({ length: 50 }, () => world.write(3, [remove('missing')]));
    isRefused = (await world.until(Promise.all(writes))).some(({ kind }) => kind === 'trouble');
  }
  assert.is(world.scenario.ordered(3, { first_id: lastId }).kind, 'done');
  world.cluster.run(2000);
  assert.is(await world.written(1, append('kept', {}, 'new')), 'done');
});

Room('a tiny old stream does not hold retention up, however much recent data is kept', async () => {
  const world = aWorld(100);
  await world.written(1, create('old', { keep: true }, 'tiny'));
  world.fill(300);
  keep(world, 6, 'recent');
  limit(world, 7);
  world.cluster.run(2000);
  assert.ok(world.view(3).table.named('old')?.copy);
  assert.is(await world.texts(1, 'old'), 'tiny');
});

Room('retention copies kept streams early if only one disk is full', () => {
  const world = aWorld(100);
  const isFull = () => world.cluster.node(1).facade.status().diskFull;
  keep(world, 6, 'kept');
  world.fill(600);
  world.cluster.disk(1).faults.freeBytes = 2 * segmentBytes;
  assert.ok(world.cluster.runUntil(isFull, 5000));
  limit(world, 2);
  assert.ok(world.cluster.runUntil(() => !isFull(), 30_000));
});

Room('retention notices a few large messages behind many small ones', () => {
  const world = aWorld(100);
  for (let i = 0; i < 10; i++) world.scenario.written(3, {}, 1000);
  limit(world, 3);
  world.cluster.run(1000);
  world.fill(500);
  assert.ok(world.cluster.runUntil(() => world.view(3).startIndex > 1, 1000));
});

Room('retention stops between two steps when its limit is removed', () => {
  const world = aWorld(16);
  keep(world, 6, 'kept');
  fillDisks(world, 4000);
  limit(world, 2);
  assert.ok(world.cluster.runUntil(() => world.view(3).startIndex > 1, 5000));
  limit(world, 0);
  world.cluster.run(5000);
  assert.is(world.cluster.node(3).facade.idsAfter(0).first, 1);
});

Room('a single node takes writes between the parts of a checkpoint', async () => {
  const world = new World(1, { voters: [3], streamSizes: { partBytes: 1 } });
  await world.until(Promise.all(Array.from({ length: 100 }, (_, i) => world.write(3, [create(`${i}`)]))));
  const lastIndex = () => statusAt(world).lastIndex;
  assert.is(world.scenario.ordered(3, { keep: { bytes: 0, seconds: 10 } }).kind, 'done');
  const before = lastIndex();
  assert.ok(world.cluster.runUntil(() => lastIndex() > before + 20, 60_000));
  assert.is(world.scenario.written(3).kind, 'done');
  assert.ok(lastIndex() < before + 50);
});

Room.run();
