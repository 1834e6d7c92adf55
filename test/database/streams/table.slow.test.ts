/** The stream table can be rebuilt from any checkpoint that was written while clients went on writing (R49). */
import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { pointAfterLetter } from '../../../database/decide/groups/leases.ts';
import { producersToForget } from '../../../database/decide/streams/producers.ts';
import { controlActions } from '../../../database/schema/groupRequests.ts';
import { covers } from '../../../database/schema/groupRows.ts';
import { streamSizes } from '../../../database/schema/limits.ts';
import { operationCodec } from '../../../database/schema/operations.ts';
import { requestCodec } from '../../../database/schema/requests.ts';
import { Checkpoint } from '../../../database/table/checkpoint.ts';
import { afterDeadline } from '../../../database/table/groups/failures.ts';
import type { Group } from '../../../database/table/groups/group.ts';
import { decodeImage, encodeImage, imageLayout } from '../../../database/table/image.ts';
import { StreamTable, type TableImage } from '../../../database/table/table.ts';
import { anyDamage, damaged, holds } from '../../fuzz/property.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { isSoak } from '../../support/seeds.ts';
import { rowsOf } from '../../support/streamRows.ts';
import {
  append,
  change,
  contentsOf,
  create,
  forkOf,
  putGroup,
  remove,
  StreamWorld,
  toGroup,
  truncation,
} from '../../support/streamWorld.ts';
import { miscountsOf } from '../../support/tableAudit.ts';

const Table = suite('the stream table');

function writeAtRandom(world: StreamWorld, random: SeededRandom, count: number, withControl = true): void {
  const aName = (): string => random.pick(['a', 'b', 'p/c', 'p/d', 'p/e', 'p/q/f', 'p/q/g', 'h']);
  for (let i = 0; i < count; i++) {
    const name = aName();
    world.clock++;
    const producer = { id: random.pick([...'pqr']), epoch: random.int(2), sequence: random.int(2) };
    const finish = { keepSeconds: random.pick([null, 0, 5]), keepStreams: random.pick([null, 1]) };
    world.write(
      random.pick([
        create(name, { keep: random.chance(0.5), ttlSeconds: random.pick([null, 5]) }, 'first'),
        create(name, forkOf(aName())),
        create(name, forkOf(aName())),
        append(name, { producer, close: random.chance(0.1) }, 'one', 'two'),
        append(name, { ifMissing: { keep: false }, seq: `${random.int(1000)}` }, 'three'),
        append(name, {
          ifMissing: { keep: false },
          timers: [{ name: aName(), value: random.pick(['1', '2', null]), ms: 5, isDelay: true }],
        }),
        remove(name),
        remove(name),
        change(name, random.chance(0.5), random.pick([null, 5])),
        append(name, { ifMissing: { keep: true }, ttlSeconds: 3 }, 'four'),
        truncation(world, name),
        append(name, { ifMissing: { keep: false }, finish }, ...random.pick([[], ['five']])),
      ]),
    );
    world.own(...producersToForget(world.table, world.table.named(name)?.id ?? 0, world.limits));
    consumeAtRandom(world, random, withControl);
  }
}

function controlAtRandom(world: StreamWorld, { row }: Group, random: SeededRandom): void {
  const [stream, dead] = [random.pick(['a', 'p/c', 'p/q/f']), `dead/${row.name}`];
  if (random.chance(0.3))
    world.write(toGroup({ kind: 'control', group: row.id, action: random.pick(controlActions), stream }));
  world.write(random.chance(0.05) ? remove(dead) : append(dead, { ifMissing: { keep: true } }, 'letter'));
  const { id = 0, count = 0, tail = 0 } = world.table.named(dead) ?? {};
  const letters = [{ offset: tail, count, origin: random.chance(0.7) ? stream : null }];
  if (random.chance(0.8)) world.write(toGroup({ kind: 'takeLetters', group: row.id, stream: id, letters }));
}

function consumeAtRandom(world: StreamWorld, random: SeededRandom, withControl: boolean): void {
  const name = random.pick([...'xyz']);
  const group = world.table.groups.named(name);
  if (!group || random.chance(0.1)) {
    world.write(putGroup(name, random.pick(['a', 'p/*', 'p/q/*']), { tries: 2 + random.int(2) }, random.chance(0.5)));
    return;
  }
  const id = group.row.id;
  const held = [...group.held.values()].find(({ lease, isBackingOff }) => lease || isBackingOff);
  if (random.chance(0.03)) world.write(toGroup({ kind: 'deleteGroup', group: id }));
  else if (withControl && random.chance(0.4)) controlAtRandom(world, group, random);
  else if (!held || random.chance(0.5))
    world.write(toGroup({ kind: 'claim', group: id, worker: 'w', max: 2, isShared: random.chance(0.5) }));
  else if (!held.lease || random.chance(0.2))
    world.own({ kind: 'position', position: afterDeadline(group.row, held, world.moment) });
  else if (random.chance(0.3)) {
    const receipt = { stream: held.stream, lease: held.lease.number, offset: held.offset, count: held.count };
    const kind = random.pick(['ack', 'renew'] as const);
    world.write(toGroup({ kind, group: id, receipt, keepsPlace: true, isAlone: true }));
  } else {
    const { tail, count: all } = world.table.get(held.stream)!;
    const { offset, count } = held.letter ? pointAfterLetter(held, held.letter) : { offset: tail, count: all };
    const receipt = { stream: held.stream, lease: held.lease.number, offset, count };
    const kind = random.pick(['ack', 'fail', 'renew'] as const);
    assert.is(world.write(toGroup({ kind, group: id, receipt, error: 'no' })), 'done');
  }
}

const textOf = (table: StreamTable): string => JSON.stringify(contentsOf(table));

function replayed({ log }: StreamWorld, from = 0): StreamTable {
  const table = new StreamTable();
  for (const { steps, at } of log.slice(from)) table.apply(steps, at);
  return table;
}

/** Whether a checkpoint leaves the leader's table as it is, and gives that table to a node that starts at or before it. */
function isRebuilt(seed: number, source = ({ table }: StreamWorld): StreamTable => table): boolean {
  const random = new SeededRandom(`table ${seed}`);
  const world = new StreamWorld({ producersInStream: 2, producers: 4 });
  writeAtRandom(world, random, 50);
  // The node may start in the middle of an earlier checkpoint, and so know streams but not their groups.
  const [earliest, earlier] = [world.log.length, new Checkpoint(world.table, 100)];
  for (let i = 0; i < 10; i++) {
    if (!earlier.isComplete) world.own(earlier.nextPart());
    writeAtRandom(world, random, 1);
  }
  const checkpoint = new Checkpoint(source(world), 100);
  const from = world.log.length - random.int(world.log.length - earliest);
  do {
    const before = textOf(world.table);
    world.own(checkpoint.nextPart());
    if (textOf(world.table) !== before) return false;
    writeAtRandom(world, random, random.int(8));
  } while (!checkpoint.isComplete);
  return textOf(replayed(world, from)) === textOf(world.table);
}
const seeds = Array.from({ length: isSoak ? 3_000 : 300 }, (_, seed) => seed);

Table('is rebuilt exactly from a checkpoint and the writes around it', () => {
  assert.equal(
    seeds.filter((seed) => !isRebuilt(seed)),
    [],
  );
});

Table('would not be rebuilt from rows that lag behind the end of the log', () => {
  assert.throws(() => seeds.filter((seed) => isRebuilt(seed, replayed)), /a stream lost messages/);
});

Table("keeps each group's lag, leases and ready streams in step with its rows", () => {
  const random = new SeededRandom('groups');
  const world = new StreamWorld({}, { sweepRows: 2, readyStreams: 2 });
  let leases = 0;
  for (let i = 0; i < 3_000; i++) {
    writeAtRandom(world, random, 1, false);
    for (const group of world.table.groups.all) {
      const rows = rowsOf(world.table).filter((row) => !row.isDeleted && covers(group.row.streams, row.name));
      const streams = rows.map(({ id, count }) => ({
        ...group.positionIn(id),
        lag: count - group.positionIn(id).count,
      }));
      for (const { id, finish } of rows) assert.ok(group.positionIn(id).count >= (finish?.count ?? 0));
      const ready = streams.filter(({ lag, lease, isBackingOff }) => lag > 0 && !lease && !isBackingOff);
      assert.is(group.readyCount, ready.length);
      for (let steps = 0; steps < 10; steps++) group.sweep();
      assert.ok(group.ready.size >= Math.min(2, ready.length));
      assert.ok([...group.ready].every((id) => ready.some(({ stream }) => stream === id)));
      assert.equal(
        [group.lag, group.leased, group.backingOff + group.dying.size],
        [
          streams.reduce((sum, { lag }) => sum + lag, 0),
          streams.filter(({ lease }) => lease).length,
          streams.filter(({ isBackingOff }) => isBackingOff).length,
        ],
      );
      leases += group.leased;
    }
  }
  assert.ok(leases > 100, `${leases} leases`);
});

Table(
  'keeps all its counts in step with its rows, also with a tiny cache and at a node that knows only some rows',
  () => {
    for (const seed of seeds.slice(0, seeds.length / 15)) {
      const random = new SeededRandom(`counts ${seed}`);
      const world = new StreamWorld();
      for (let i = 0; i < 3; i++) {
        const checkpoint = new Checkpoint(world.table, 100);
        do {
          writeAtRandom(world, random, 10);
          world.own(checkpoint.nextPart());
        } while (!checkpoint.isComplete);
      }
      const table = new StreamTable({ ...streamSizes, sweepRows: 2, readyStreams: 2, cachedRows: 1 + random.int(4) });
      for (const { steps, at } of world.log.slice(random.int(world.log.length >> 2))) {
        table.apply(steps, at);
        // The audit flushes the cache, so it must not follow every write.
        if (random.chance(0.1)) assert.equal(miscountsOf(table), [], `seed ${seed}, time ${at}`);
        if (random.chance(0.1)) for (const group of table.groups.all) group.sweep();
      }
      assert.equal(contentsOf(table), contentsOf(world.table));
    }
  },
);

function loaded(image: TableImage): StreamTable {
  const decoding = decodeImage();
  let step = decoding.next();
  for (const block of encodeImage(image, 300)) step = decoding.next(block);
  const table = new StreamTable({ ...streamSizes, sweepRows: 2, readyStreams: 2 });
  table.load(step.value as TableImage);
  return table;
}

Table('is rebuilt exactly from an image that was encoded while it changed, and the writes after that (R79)', () => {
  const queuesOf = ({ groups }: StreamTable): number[][] => groups.all.map(({ ready }) => [...ready]);
  for (const seed of seeds.slice(0, seeds.length / 15)) {
    const random = new SeededRandom(`image ${seed}`);
    const world = new StreamWorld({}, { sweepRows: 2, readyStreams: 2 });
    // Some tables have several pages.
    for (let i = seed % 5 === 0 ? 300 : 0; i > 0; i--) world.write(create(`p/${i}`, {}, 'one'));
    writeAtRandom(world, random, 100);
    const { image, release } = world.table.image();
    const from = world.log.length;
    writeAtRandom(world, random, 10);
    const table = loaded(image);
    release();
    assert.equal(miscountsOf(table), []);
    for (const { steps, at } of world.log.slice(from)) table.apply(steps, at);
    assert.equal(contentsOf(table), contentsOf(world.table));
    assert.equal(queuesOf(table), queuesOf(world.table));
  }
});

Table('has an image whose bytes change only together with the number of its layout', () => {
  const world = new StreamWorld();
  const timers = [{ name: 't', value: '1', ms: 5, isDelay: true }];
  world.write(putGroup('g', 'p/*'));
  world.write(
    append('p/a', { ifMissing: { keep: true }, producer: { id: 'p', epoch: 0, sequence: 0 }, timers }, 'one'),
  );
  world.write(create('p/b', forkOf('p/a'), 'two'));
  world.write(toGroup({ kind: 'claim', group: 1, worker: 'w', max: 1 }));
  world.write(append('p/b', { finish: { keepSeconds: 1, keepStreams: null } }));
  const bytes = Buffer.concat([...encodeImage(world.table.image().image, 300)]);
  assert.equal([imageLayout, crc32(bytes)], [6, 299_602_158]);
});

Table('has drafts that run ahead of it, and show all writes however many of them it has got', () => {
  const random = new SeededRandom('drafts');
  const world = new StreamWorld();
  writeAtRandom(world, random, 50);
  const committed = replayed(world);
  const draft = committed.draft();
  for (let [drafted, applied] = [world.log.length, world.log.length]; drafted < 1_000; drafted = world.log.length) {
    writeAtRandom(world, random, 2);
    const before = textOf(committed);
    for (const { steps, at } of world.log.slice(drafted)) draft.apply(steps, at);
    assert.is(textOf(committed), before);
    for (const { steps, at } of world.log.slice(applied, applied + random.int(12))) {
      committed.apply(steps, at);
      applied++;
    }
    assert.equal(contentsOf(draft), contentsOf(world.table));
  }
});

Table('has encodings in which damaged bytes are malformed, or decode to what encodes to those very bytes', async () => {
  const world = new StreamWorld({ producers: 2 });
  writeAtRandom(world, new SeededRandom('encodings'), 200);
  world.own(new Checkpoint(world.table).nextPart(), { kind: 'touch', id: 1, usedAt: 0 });
  const producer = { id: 'p', epoch: 1, sequence: 2 };
  const requests = [create('a', forkOf('b', 3), 'x'), append('a', { producer, expected: -1 }, 'y'), remove('a')];
  const receipt = { stream: 1, lease: 2, offset: 3, count: 4 };
  requests.push(putGroup('g', 'a/*', { tries: 3 }), toGroup({ kind: 'fail', group: 1, receipt, error: 'no' }));
  const writes = [requestCodec.encode(requests), ...world.log.map(({ steps }) => operationCodec.encode(steps))];
  const aWrite = fc.oneof(fc.constantFrom(...writes), fc.constant(writes[0]!), fc.constant(writes.at(-1)!));
  const property = fc.property(aWrite, fc.nat(), anyDamage, (write, n, damage) => {
    const contents = write.map((content, i) => (i === n % write.length ? damaged(content, [damage]) : content));
    const [asRequests, asOperations] = [requestCodec.decode(contents), operationCodec.decode(contents)];
    if (asRequests !== 'malformed') assert.equal(requestCodec.encode(asRequests), contents);
    if (asOperations !== 'malformed') assert.equal(operationCodec.encode(asOperations), contents);
  });
  await holds(property, 5);
});

Table.run();
