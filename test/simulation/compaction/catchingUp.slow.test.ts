/** A follower that has missed deletions, and whose peers have compacted them away (R134 to R136). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { append, create, remove } from '../../support/streamWorld.ts';
import { World } from '../namedStreamsWorld.ts';

const CatchingUp = suite('catching up from a compacted log');

const streamSizes = {
  quietGarbageBytes: 16 * 1024,
  quietMs: 500,
  followerPatienceMs: 100,
  fileOverheadBytes: 256,
  compactedBatchBytes: 1000,
  imageGapBytes: 1,
};
const liveMessages = Array.from({ length: 40 }, (_, i) => `"${`${i}`.padEnd(200, '.')}"`);

/** Node 1 is down. Its log and its image have the stream `deleted`. */
async function aLogThatNode1HasMissed(): Promise<World> {
  const world = new World(1, { segmentBytes: 32 * 1024, streamSizes });
  await world.written(3, create('deleted', {}, '1'), create('live'), create('garbage'));
  await world.run(2000);
  world.cluster.crash(1);
  await world.written(3, remove('deleted'));
  for (const message of liveMessages)
    await world.written(3, append('live', {}, message), append('garbage', {}, `"${'x'.repeat(3000)}"`));
  await world.written(3, remove('garbage'));
  await world.run(8000);
  for (const id of [2, 3]) assert.ok(world.cluster.node(id).facade.status().logBytes! < 100_000, 'it is compacted');
  return world;
}
function runUntilTableIsDiscarded({ cluster }: World): void {
  assert.ok(cluster.runUntil(() => cluster.serves(1) && cluster.node(1).facade.streams.view().kind !== 'view'));
}
async function checkCaughtUp(world: World): Promise<void> {
  world.settle();
  assert.is(world.view(1).table.named('deleted'), undefined);
  assert.is(await world.texts(1, 'live'), liveMessages.join());
}

CatchingUp('serves no stream after a restart in the middle, and never the deleted one', async () => {
  const world = await aLogThatNode1HasMissed();
  const { cluster } = world;
  cluster.start(1);
  runUntilTableIsDiscarded(world);
  for (const id of [2, 3]) cluster.pause(id);
  cluster.crash(1);
  cluster.start(1);
  await world.run(1000);
  assert.is.not(cluster.node(1).facade.streams.view().kind, 'view');
  for (const id of [2, 3]) cluster.resume(id);
  await checkCaughtUp(world);
});

CatchingUp('goes on under another leader, and wakes the readers of the deleted stream', async () => {
  const world = await aLogThatNode1HasMissed();
  const { cluster } = world;
  for (const id of [2, 3]) cluster.pause(id);
  cluster.start(1);
  await world.run(100);
  let wakes = 0;
  cluster.node(1).facade.streams.watch(world.view(1).table.named('deleted')!.id, () => wakes++);
  for (const id of [2, 3]) cluster.resume(id);
  runUntilTableIsDiscarded(world);
  cluster.crash(3);
  await world.run(2000);
  assert.is(wakes, 1);
  await checkCaughtUp(world);
});

CatchingUp.run();
