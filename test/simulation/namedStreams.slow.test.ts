/** Named streams in a simulated cluster, through crashes, partitions and trims (R43 to R51). */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Appended } from '../../actors/facade.ts';
import { isImageName } from '../../actors/store/image/imageFile.ts';
import { segmentName } from '../../actors/store/segments/segmentFiles.ts';
import { HttpError } from '../../api/errors.ts';
import type { StreamTable } from '../../database/table/table.ts';
import { PrefixReader } from '../../http/streams/prefixReader.ts';
import { StreamReader } from '../../http/streams/reader.ts';
import { messagesBefore } from '../../http/streams/scrollback.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { seeds } from '../support/seeds.ts';
import { append, contentsOf, create, forkOf, remove } from '../support/streamWorld.ts';
import { ifMissing, nodes, type Outcome, resultOf, World } from './namedStreamsWorld.ts';

const Streams = suite('named streams in a cluster');

Streams('exactly one of three racing writers wins, whichever nodes they use', async () => {
  const world = new World(1);
  await world.written(1, create('account'));
  for (let round = 0; round < 20; round++) {
    await world.run(20);
    const expected = world.view(3).table.named('account')!.tail;
    const race = nodes.map((at) => world.write(at, [append('account', { expected }, `${round}`)]));
    const results = (await world.until(Promise.all(race))).map(resultOf);
    assert.equal(results.sort(), ['done', 'offsetConflict', 'offsetConflict']);
  }
  world.settle();
  assert.is(await world.texts(2, 'account'), Array.from({ length: 20 }, (_, i) => i).join());
});

Streams(
  'a repeated key gets the first offsets although its condition no longer holds, and a refusal frees the key',
  async () => {
    const world = new World(1);
    const first = append('a', { expected: -1 }, 'one', 'two');
    const twice = (): Promise<Outcome[]> =>
      world.until(Promise.all([1, 2].map((at) => world.write(at, [first], 'key'))));
    assert.equal((await twice()).map(resultOf), ['notFound', 'notFound']);
    await world.written(3, create('a'));
    const outcomes = [...(await twice())];
    world.trimAll(3);
    world.restartAll();
    outcomes.push(...(await twice()));
    const tail = world.view(1).table.named('a')!.tail;
    assert.equal(
      outcomes.map((outcome) => outcome.kind === 'done' && outcome.firstLamport + 2),
      [tail, tail, tail, tail],
    );
  },
);

Streams(
  'a sparse stream is read through its index files, which are rebuilt if they are missing or broken',
  async () => {
    const world = new World(1);
    for (let i = 0; i < 6; i++) {
      await world.written(2, append('rare', { ifMissing }, `${i}`), append('other', { ifMissing }, 'x'));
      world.fill();
    }
    const first = world.scenario.done()[1]?.answer as Appended;
    assert.is(world.scenario.ordered(3, { first_id: first.firstId }).kind, 'done'); // This forces a checkpoint.
    const after = world.view(3).start;
    world.fill(300);
    world.cluster.run(20_000);
    assert.is(await world.texts(1, 'rare', after), '1,2,3,4,5');
    const disk = world.cluster.disk(1);
    const indexes = (): string[] => disk.names.filter((name) => /^index-\d{10}$/.test(name));
    const [broken = '', ...missing] = indexes().reverse();
    assert.ok(missing.length >= 4, `${indexes()}`);
    world.restartAll();
    disk.flip(broken, disk.content(broken).length - 1);
    for (const name of missing) disk.wipe(name);
    for (const id of nodes) assert.is(await world.texts(id, 'rare', after), '1,2,3,4,5');
    assert.ok(indexes().length >= 5, `${indexes()}`);
  },
);

Streams('nodes start from images of their tables, and a trim removes the names in them (R78, R79)', async () => {
  const world = new World(1, { streamSizes: { imageGapBytes: 1 } });
  const imagesOf = (id: NodeId): Buffer[] => {
    const disk = world.cluster.disk(id);
    return disk.names.filter(isImageName).map((name) => disk.content(name));
  };
  await world.written(1, create('secret', {}, 'one'));
  world.cluster.run(2000);
  world.restartAll();
  assert.is(world.scenario.lines('image_loaded').length, 3);
  assert.is(await world.texts(2, 'secret'), 'one');
  // Without space for a new image, only the trim can remove the old one.
  for (const id of nodes) world.cluster.disk(id).faults.freeBytes = 8 * 1024 * 1024;
  await world.written(1, remove('secret'));
  world.fill(1);
  world.cluster.run(3000);
  assert.ok(nodes.every((id) => imagesOf(id).some((image) => image.includes('secret'))));
  world.trimAll(3);
  world.cluster.run(2000);
  assert.equal(nodes.flatMap(imagesOf), []);
});

Streams('a trim keeps every stream, and a read that would skip messages fails (R49, R50)', async () => {
  const world = new World(1);
  const producer = (sequence: number) => ({ producer: { id: 'p', epoch: 0, sequence } });
  await world.written(1, create('empty'));
  await world.written(1, append('a', { ifMissing, ...producer(0) }, 'old'));
  await world.written(1, create('fork', forkOf('a')));
  const { tail } = world.view(1).table.named('a')!;
  world.cluster.crash(1);
  world.fill();
  world.trimAll(3);
  world.settle(); // Node 1 is sent the whole retained log (R34).
  assert.is(await world.texts(1, 'a'), 'OFFSET_GONE');
  assert.is(await world.written(1, append('a', producer(0), 'old')), 'alreadyAppended');
  assert.is(await world.written(1, append('a', producer(1), 'new')), 'done');
  await world.written(2, append('fork', {}, 'own'));
  world.restartAll();
  for (const id of nodes) {
    assert.equal([await world.texts(id, 'a'), await world.texts(id, 'a', tail)], ['OFFSET_GONE', 'new']);
    assert.equal([await world.texts(id, 'fork'), await world.texts(id, 'fork', tail)], ['OFFSET_GONE', 'own']);
    assert.is(await world.texts(id, 'empty'), '');
  }
});

Streams('a kept stream reads the same after any trim, restart or new disk, and so do its forks (R51)', async () => {
  const world = new World(1);
  await world.written(1, create('source', { keep: true }, 'a', 'b'));
  await world.written(1, create('kept', forkOf('source', world.view(1).table.named('source')!.first)));
  await world.written(1, remove('source'));
  const texts = ['a'];
  for (let round = 0; round < 4; round++) {
    if (round === 2) world.cluster.crash(1);
    for (let i = 0; i < 3; i++) {
      texts.push(`${round}.${i}`, `${round}:${i}`);
      await world.written(2, append('kept', {}, ...texts.slice(-2)));
      world.fill(40);
    }
    const before = await world.read(3, 'kept');
    world.trimAll(3);
    await world.written(2, append('kept', {}, `${round}`));
    texts.push(`${round}`);
    world.settle();
    world.restartAll();
    for (const id of nodes) {
      const after = await world.read(id, 'kept');
      assert.equal(after.slice(0, -1), before);
      assert.is(await world.texts(id, 'kept'), texts.join());
      assert.equal(await world.scrolled(id, 'kept', 3), after);
    }
  }
});

Streams('a kept stream that is deleted and trimmed during a read is reported as missing, not as trimmed', async () => {
  const world = new World(1);
  await world.written(1, create('kept', { keep: true }, 'a'));
  const { streams } = world.cluster.node(1).facade;
  const view = world.view(1);
  const row = view.table.named('kept')!;
  const reader = new StreamReader(streams, view, row, 0);
  await world.written(1, remove('kept'));
  world.fill();
  world.trimAll(3);
  for (const read of [reader.next(), messagesBefore(streams, view, row, Number.POSITIVE_INFINITY, 10)])
    assert.is(((await world.until(read)) as HttpError).code, 'STREAM_NOT_FOUND');
});

Streams('a prefix read returns the same as reading each stream, from any offset', async () => {
  const world = new World(1);
  for (let i = 0; i < 12; i++) {
    await world.written(2, ...['chat/a', 'chatter', 'chat/b'].map((name) => append(name, { ifMissing }, `${i}`, name)));
    world.fill(20);
  }
  const each = [...(await world.read(1, 'chat/a')), ...(await world.read(1, 'chat/b'))] as [number, string][];
  const offsets = each.map(([offset]) => offset).sort((a, b) => a - b);
  for (const after of [0, ...offsets.filter((_, i) => i % 5 === 0)]) {
    const reader = new PrefixReader(world.cluster.node(1).facade.streams, world.view(1), 'chat/', after);
    const found: number[] = [];
    while (!reader.isUpToDate) {
      const next = await world.until(reader.next());
      if (next instanceof HttpError) throw new Error(next.code);
      found.push(...next.map(({ offset }) => offset));
    }
    assert.equal(
      found,
      offsets.filter((offset) => offset > after),
    );
  }
});

Streams('the leader reports the largest kept stream for as long as retention waits for it (R51)', async () => {
  const world = new World(1);
  const blocked = () => world.cluster.node(3).facade.status().blockedTrim;
  for (const [name, bytes] of [
    ['a', 1],
    ['large', 100_000],
    ['z', 1],
  ] as const)
    await world.written(1, create(name, { keep: true }, 'x'.padEnd(bytes)));
  assert.is(world.scenario.ordered(3, { keep: { bytes: 0, seconds: 10 } }).kind, 'done');
  world.cluster.run(45_000);
  assert.equal(blocked(), { cause: 'smallLog', streamId: world.view(3).table.named('large')?.id });
  world.fill(1);
  world.trimAll(3);
  assert.is(blocked(), null);
});

Streams('a stream has 1,000 producers, and one more makes every node forget the longest silent', async () => {
  const world = new World(1);
  await world.written(3, create('a'));
  const produce = (i: number) =>
    world.write(3, [append('a', { producer: { id: `${i}`, epoch: 0, sequence: 0 } }, 'x')]);
  const known = (at: NodeId) => (world.view(at).table as StreamTable).producersOf(world.view(at).table.named('a')!.id);
  await world.until(Promise.all(Array.from({ length: 1_000 }, (_, i) => produce(i))));
  assert.is(known(3).size, 1_000);
  await world.until(produce(1_000));
  await world.run(500);
  for (const at of nodes) assert.equal([known(at).size, known(at).has('10'), known(at).has('11')], [990, false, true]);
});

Streams('retention by age trims a log that has only streams', async () => {
  const world = new World(1);
  await world.written(1, create('a', {}, 'old'));
  await world.written(1, create('b', { keep: true }, 'old'));
  assert.is(world.scenario.ordered(3, { keep: { bytes: 0, seconds: 10 } }).kind, 'done');
  world.cluster.run(45_000);
  assert.equal([await world.texts(2, 'a'), await world.texts(2, 'b')], ['OFFSET_GONE', 'old']);
});

Streams('retention rests after a trim that copied kept streams for longer than the retention period', async () => {
  const world = new World(1, { streamSizes: { partBytes: 1 }, writeMs: [100, 100] });
  const lastIndex = () => world.cluster.node(3).facade.status().lastIndex;
  const creations = Array.from({ length: 200 }, (_, i) => world.write(3, [create(`${i}`, { keep: true }, 'x')]));
  await world.until(Promise.all(creations));
  assert.is(world.scenario.ordered(3, { keep: { bytes: 0, seconds: 10 } }).kind, 'done');
  assert.ok(world.cluster.runUntil(() => world.view(3).startIndex > 1, 120_000));
  const trimmedAt = lastIndex();
  world.cluster.run(9000);
  assert.is(lastIndex(), trimmedAt, 'the leader began the next trim at once');
  assert.ok(
    world.cluster.runUntil(() => lastIndex() > trimmedAt + 200, 60_000),
    'the streams are copied again',
  );
});

/** Node 1 is rescued and leads alone. `meanwhile` runs between the rescue and its start. */
function rescue({ cluster }: World, meanwhile = (): void => {}): void {
  for (const id of nodes) cluster.crash(id);
  assert.ok(cluster.rescue(1));
  meanwhile();
  cluster.start(1);
  assert.is(cluster.settleLeader(1), 1);
  cluster.run(500);
  assert.equal(cluster.failures, []);
}

Streams(
  'a rescued node that finds damage before its newest checkpoint serves the streams before the damage',
  async () => {
    const world = new World(1, {
      segmentBytes: 64 * 1024,
      streamSizes: { checkpointGapBytes: 100_000 },
    });
    await world.written(1, create('a', {}, 'old'));
    world.fill(200);
    world.cluster.run(3000);
    rescue(world, () => world.cluster.disk(1).flip(segmentName(2), 10_000));
    assert.is(await world.written(1, append('a', {}, 'new')), 'done');
    assert.is(await world.texts(1, 'a'), 'old,new');
  },
);

Streams('a node that has copied a trimmed log does not revive deleted streams when it restarts (R49)', async () => {
  const world = new World(1, { segmentBytes: 32 * 1024, streamSizes: { checkpointGapBytes: 32 * 1024 } });
  const { cluster } = world;
  cluster.crash(1);
  await world.written(3, create('deleted', {}, 'old'));
  world.fill(60);
  world.trimAll(3);
  cluster.start(1);
  world.fill(60);
  // A start reads the segment in which the copy began, but takes the one with the deletion from its summary.
  await world.written(3, remove('deleted'));
  world.fill(120);
  cluster.run(3000);
  cluster.kill(1);
  world.settle();
  assert.equal(contentsOf(world.view(1).table as StreamTable), contentsOf(world.view(3).table as StreamTable));
});

Streams('a node that is rescued while it copies the log serves what it has, and reports what is gone', async () => {
  const world = new World(1, { segmentBytes: 64 * 1024 });
  const { cluster, scenario } = world;
  cluster.crash(1);
  await world.written(3, create('source', { keep: true }, 'lost'));
  world.fill(60);
  const { firstId } = scenario.written(3) as Appended;
  await world.written(3, create('fork', forkOf('source'), 'own'));
  await world.written(3, create('new', {}, 'whole'));
  world.fill(300);
  assert.is(scenario.ordered(3, { first_id: firstId }).kind, 'done');
  cluster.run(3000);
  const { startIndex } = world.view(3);
  cluster.network.shape(3, 1, { bytesPerSecond: 100_000 });
  cluster.start(1);
  assert.ok(cluster.runUntil(() => cluster.node(1).facade.status().commitIndex > startIndex + 10));
  assert.is(cluster.node(1).facade.streams.view().kind, 'trouble');
  rescue(world);
  assert.is(await world.written(1, append('new', {}, 'more')), 'done');
  assert.is(await world.written(1, append('source', {}, 'more')), 'notFound');
  assert.equal([await world.texts(1, 'new'), await world.texts(1, 'fork')], ['whole,more', 'OFFSET_GONE']);
  world.trimAll(1);
  assert.is(await world.texts(1, 'fork', world.view(1).table.named('fork')!.id), 'own');
});

Streams('a kept stream whose messages a rescue has lost does not block trims', async () => {
  const world = new World(1, { segmentBytes: 64 * 1024, streamSizes: { checkpointGapBytes: 50_000 } });
  const { cluster, scenario } = world;
  cluster.crash(1);
  await world.written(3, create('kept', { keep: true }, 'lost'));
  world.fill(60);
  const { firstId } = scenario.written(3) as Appended;
  world.fill(300);
  assert.is(scenario.ordered(3, { first_id: firstId }).kind, 'done');
  cluster.run(3000);
  const { startIndex } = world.view(3);
  cluster.network.shape(3, 1, { bytesPerSecond: 100_000 });
  cluster.start(1);
  assert.ok(cluster.runUntil(() => cluster.node(1).facade.status().commitIndex > startIndex + 60));
  rescue(world);
  assert.is(await world.texts(1, 'kept'), 'OFFSET_GONE');
  world.trimAll(1);
});

const names = [...'abcd'];

function injectFault({ cluster, scenario }: World, random: SeededRandom): void {
  const [at, roll] = [random.pick(nodes), random.int(1000)];
  if (roll < 10) scenario.healAll();
  else if (roll < 14 && cluster.isUp(at)) cluster.crash(at);
  else if (roll < 17) cluster.network.isolate(at);
  else if (roll < 27) cluster.network.reset(at, (at % 3) + 1);
  else if (roll < 37 && cluster.isUp(at) && cluster.node(at).facade.status().serving) {
    const { facade } = cluster.node(at);
    void facade.order({ revision: null, change: { first_id: Math.max(1, facade.status().lastId) } });
  }
}

function writeAtRandom(world: World, random: SeededRandom, text: string): void {
  const at = random.pick(nodes);
  if (!world.cluster.isUp(at)) return;
  if (random.chance(0.1)) world.scenario.write(at);
  const streams = new Set([random.pick(names), random.pick(names)]);
  void world.write(
    at,
    Array.from(streams, (name) => append(name, {}, text.padEnd(300))),
  );
}

// The simulator's random mix checks responses and forward reads (streams/clients.ts), but cannot read backwards.
Streams('after random faults and trims, a kept stream reads the same forwards and backwards', async () => {
  for (const seed of seeds(8)) {
    const world = new World(seed, { segmentBytes: 1024 * 1024 });
    const random = new SeededRandom(`streams ${seed}`);
    for (const name of names) await world.written(3, create(name, { keep: true }));
    for (let i = 0; i < 600; i++) {
      injectFault(world, random);
      await world.run(random.pick([0.1, 0.1, 1, 30]));
      writeAtRandom(world, random, `${i}`);
    }
    world.settle();
    await world.run(5000);
    world.restartAll();
    for (const name of names) {
      const forwards = await world.read(3, name);
      assert.ok(forwards.length > 15, `seed ${seed}`);
      for (const id of [1, 2]) assert.equal(await world.read(id, name), forwards, `seed ${seed}`);
      assert.equal(await world.scrolled(1, name, 17), forwards, `seed ${seed}`);
    }
  }
});

Streams.run();
