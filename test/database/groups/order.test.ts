/** The order of a group's ready streams is the same however a node has got its table (R128). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decide } from '../../../database/decide/streams/decide.ts';
import { type StreamSizes, streamSizes } from '../../../database/schema/limits.ts';
import { Checkpoint } from '../../../database/table/checkpoint.ts';
import { StreamTable } from '../../../database/table/table.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { append, putGroup, remove, StreamWorld, toGroup } from '../../support/streamWorld.ts';
import { miscountsOf } from '../../support/tableAudit.ts';
import { GroupWorld, ifMissing } from './groupWorld.ts';

const Order = suite('the order of ready streams');

/** The names of the streams of each tenant queue, in the order in which a leader with this table would lease them. */
function orderIn(table: StreamTable, { moment }: StreamWorld): Record<string, string[]> {
  const draft = table.draft();
  const claim = toGroup({ kind: 'claim', group: draft.groups.named('g')!.row.id, worker: 'w', max: 1 });
  const order: Record<string, string[]> = {};
  for (let at = moment.at; ; at++) {
    const steps = decide(draft, [claim], { ...moment, at });
    const { head } = steps[0]!;
    if (head.kind !== 'position') return order;
    draft.apply(steps, at);
    const { name, settings } = draft.get(head.position.stream)!;
    const queue = `${settings.tenant ?? ''} ${settings.priority ?? 3}`;
    order[queue] = [...(order[queue] ?? []), name];
  }
}

function replayed({ log }: StreamWorld, from: number, sizes: Partial<StreamSizes> = {}): StreamTable {
  const table = new StreamTable({ ...streamSizes, ...sizes });
  for (const { steps, at } of log.slice(from)) table.apply(steps, at);
  return table;
}

function writeAtRandom(world: GroupWorld, random: SeededRandom, count: number): void {
  const group = world.group.row.id;
  for (let i = 0; i < count; i++) {
    const number = random.int(30);
    const name = `jobs/${number}`;
    const leased = [...world.group.held.values()].filter(({ lease }) => lease);
    const action = random.pick(['append', 'append', 'append', 'claim', 'claim', 'settle', 'settle', 'other'] as const);
    if (action === 'append') {
      const tenant = number % 3 === 0 ? 'acme' : undefined;
      const priority = random.chance(0.1) ? random.pick([1, 3]) : undefined;
      const routing = (tenant ?? priority) ? { routing: { tenant, priority } } : {};
      world.write(append(name, { ifMissing, ...routing }, ...'123'.slice(random.int(3))));
    } else if (action === 'claim') world.claim();
    else if (action === 'settle' && leased.length > 0) {
      const { stream, lease, offset, count } = random.pick(leased);
      const row = world.table.get(stream)!;
      const point = random.chance(0.5) ? { offset, count } : { offset: row.tail, count: row.count };
      const receipt = { stream, lease: lease!.number, ...point };
      if (point.count > count) world.say('ack', receipt);
      else if (random.chance(0.5)) world.say('fail', receipt);
      else world.write(toGroup({ kind: 'ack', group, receipt, keepsPlace: random.chance(0.5) }));
    } else if (random.chance(0.2)) world.write(remove(name));
    else {
      const action = random.pick(['pause', 'resume', 'resume', 'retry', 'retry', 'retry'] as const);
      world.write(toGroup({ kind: 'control', group, action, stream: name }));
    }
  }
}

Order('is the same after a start from a checkpoint, however few streams the group tracks', () => {
  for (let seed = 0; seed < 25; seed++) {
    const random = new SeededRandom(`order ${seed}`);
    const world = new GroupWorld({ tries: 0 });
    writeAtRandom(world, random, 150);
    const early = world.log.length;
    writeAtRandom(world, random, 30);
    const start = world.log.length;
    for (const checkpoint = new Checkpoint(world.table, 1_000); !checkpoint.isComplete;) {
      world.own(checkpoint.nextPart());
      writeAtRandom(world, random, 4);
    }
    const expected = orderIn(world.table, world);
    for (const from of [0, early, start]) {
      const table = replayed(world, from, { readyStreams: random.pick([1, 5, 1_000]) });
      assert.equal(orderIn(table, world), expected, `seed ${seed}, from write ${from}`);
      assert.equal(miscountsOf(table), []);
    }
  }
});

Order('follows from the rows where a checkpoint is too old to list it', () => {
  const world = new StreamWorld();
  world.write(putGroup('g', 'jobs/*'));
  const names = [...'dbeac'].map((id) => `jobs/${id}`);
  for (const name of [...names, ...names.toSorted()]) world.write(append(name, { ifMissing }, '1'));
  const start = world.log.length;
  world.own({ ...new Checkpoint(world.table).nextPart(), readyTimes: [] });
  for (const readyStreams of [2, 10])
    assert.equal(orderIn(replayed(world, start, { readyStreams }), world), { ' 3': names });
});

Order('is taken from a backup only by a paused group, and goes into a checkpoint', () => {
  const world = new GroupWorld();
  const group = world.group.row.id;
  world.write(append('jobs/b', { ifMissing }, '1'));
  const setTime = (): string =>
    world.write(toGroup({ kind: 'readyTime', group, stream: world.row('jobs/b').id, since: 1 }));
  assert.is(setTime(), 'groupDiffers');
  world.write(toGroup({ kind: 'control', group, action: 'pause', stream: null }));
  assert.is(setTime(), 'done');
  world.write(toGroup({ kind: 'control', group, action: 'resume', stream: null }));
  assert.equal(orderIn(world.table, world), { ' 3': ['jobs/b', 'jobs/a'] });
  assert.is(new Checkpoint(world.table).nextPart().readyTimes?.length, 1);
});

Order.run();
