/** What a finish does to groups, and when the leader cleans a finished stream up (R86). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Expiry } from '../../../database/decide/streams/expiry.ts';
import { deletionOf } from '../../../database/decide/streams/lifetime.ts';
import type { FinishLimits } from '../../../database/schema/finish.ts';
import { append, putGroup, StreamWorld, toGroup } from '../../support/streamWorld.ts';
import { GroupWorld, ifMissing } from '../groups/groupWorld.ts';

const Finish = suite('finished streams');

const finishing = (name: string, limits: Partial<FinishLimits> = {}, ...texts: string[]) =>
  append(name, { ifMissing, finish: { keepSeconds: null, keepStreams: null, ...limits } }, ...texts);
const control = (world: GroupWorld, action: 'pause' | 'resume'): string =>
  world.write(toGroup({ kind: 'control', group: world.group.row.id, action, stream: 'jobs/a' }));

/** Lets time pass, and returns the streams that a leader deletes then. By default, that is a new one. */
function cleanedAfter(world: StreamWorld, ms: number, expiry = new Expiry(world.table, 100)): string[] {
  world.now += ms;
  world.clock += ms;
  const rows = expiry.takeExpired({ clock: world.clock, wallNow: world.now }, 100).map((id) => world.table.get(id)!);
  for (const row of rows) world.own(deletionOf(world.table, row, world.now));
  return rows.map(({ name }) => name);
}

Finish('every group passes the messages so far, also one that is created later, and gets the next', () => {
  const world = new GroupWorld();
  world.write(finishing('jobs/a', {}, '6'));
  world.write(putGroup('second', 'jobs/*'));
  assert.is(world.claim(), 'nothingReady');
  world.write(append('jobs/a', {}, '7'));
  world.write(putGroup('third', 'jobs/*'));
  assert.equal(
    world.table.groups.all.map(({ lag, readyCount }) => `${lag} ${readyCount}`),
    ['1 1', '1 1', '1 1'],
  );
});

Finish('a lease and a back-off end, and a pause stays', () => {
  const world = new GroupWorld();
  world.claim();
  const receipt = world.receipt(1);
  world.write(finishing('jobs/a'));
  assert.equal([world.say('renew', receipt), world.say('ack', receipt)], ['leaseLost', 'leaseLost']);
  world.write(append('jobs/a', {}, '6'));
  world.claim();
  world.say('fail', world.receipt());
  control(world, 'pause');
  world.write(finishing('jobs/a'));
  const { count, failures, isBackingOff, isPaused } = world.position;
  assert.equal([count, failures, isBackingOff, isPaused], [6, 0, false, true]);
});

Finish('it creates no stream without a message, and is refused by a closed one', () => {
  const world = new StreamWorld();
  assert.equal([world.write(finishing('a')), world.table.size], ['done', 0]);
  world.write(append('a', { ifMissing, close: true }, '1'));
  assert.is(world.write(finishing('a')), 'closed');
});

Finish('a stream is deleted at its age, but not within the grace or after a later message', () => {
  const world = new StreamWorld();
  world.write(...[0, 60].map((keepSeconds) => finishing(`${keepSeconds}`, { keepSeconds }, '1')));
  world.write(finishing('later', { keepSeconds: 0, keepStreams: 0 }, '1'), finishing('unlimited', {}, '1'));
  world.write(append('later', {}, '2'));
  assert.equal(
    [4_999, 1, 54_999, 1, 1e9].map((ms) => cleanedAfter(world, ms)),
    [[], ['0'], [], ['60'], []],
  );
});

Finish('each folder keeps the streams that finished last, however old their messages are', () => {
  const world = new StreamWorld();
  world.write(append('f/old', { ifMissing }, '1'));
  for (const name of ['f/b', 'f/a', 'f/c', 'f/sub/d', 'g/e']) world.write(finishing(name, { keepStreams: 2 }, '1'));
  world.write(finishing('f/other', { keepStreams: 3 }, '1'));
  world.write(finishing('f/old', { keepStreams: 2 }));
  assert.equal([cleanedAfter(world, 4_999), cleanedAfter(world, 1)], [[], ['f/b', 'f/a']]);
});

Finish('a stream that is finished again gets a new grace, which a wall clock that is set back cannot prolong', () => {
  const world = new StreamWorld();
  const expiry = new Expiry(world.table, 100);
  for (const texts of [['1'], []]) {
    world.write(finishing('a', { keepStreams: 0 }, ...texts));
    expiry.used(world.row('a'), { clock: world.clock, wallNow: world.now });
    assert.equal(cleanedAfter(world, 4_000, expiry), []);
  }
  world.now -= 60_000;
  assert.equal(cleanedAfter(world, 1_000, expiry), ['a']);
});

Finish('a timer, a pause and a waiting replay each keep a stream, which goes once they are over', () => {
  const timer = (world: GroupWorld, value: string | null) =>
    world.write(append('jobs/a', { timers: [{ name: 't', value, ms: 1e9, isDelay: true }] }));
  const replay = (world: GroupWorld): void => {
    world.write(append('dead/g', { ifMissing }, 'letter'));
    const { id, tail, count } = world.row('dead/g');
    const letters = [{ offset: tail, count, origin: 'jobs/a' }];
    world.write(toGroup({ kind: 'takeLetters', group: world.group.row.id, stream: id, letters }));
  };
  const acknowledge = (world: GroupWorld): void => {
    world.claim();
    world.say('ack', { ...world.receipt(6), offset: world.row('dead/g').tail });
  };
  const holds: ((world: GroupWorld) => unknown)[][] = [
    [(world) => timer(world, '1'), (world) => timer(world, null)],
    [(world) => control(world, 'pause'), (world) => control(world, 'resume')],
    [replay, acknowledge],
  ];
  for (const [hold, release] of holds) {
    const world = new GroupWorld();
    const expiry = new Expiry(world.table, 100);
    hold?.(world);
    world.write(finishing('jobs/a', { keepSeconds: 0, keepStreams: 0 }));
    assert.equal(cleanedAfter(world, 60_000, expiry), []);
    release?.(world);
    assert.equal(cleanedAfter(world, 60_000, expiry), ['jobs/a']);
  }
});

Finish.run();
