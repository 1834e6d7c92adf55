/** How the leader decides writes that change timers (R71). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DueTimers } from '../../../database/decide/jobs/dueTimers.ts';
import { firingOf } from '../../../database/decide/streams/decide.ts';
import { Expiry } from '../../../database/decide/streams/expiry.ts';
import { append, create, remove, StreamWorld } from '../../support/streamWorld.ts';
import { GroupWorld, ifMissing } from '../groups/groupWorld.ts';

const Timers = suite('timers at the leader');

/** Sets each timer to a delay, or cancels it. */
const timers = (delays: Record<string, number | null>) => ({
  ifMissing,
  timers: Object.entries(delays).map(([name, ms]) => ({ name, value: ms ? '1' : null, ms: ms ?? 0, isDelay: !!ms })),
});
const pending = ({ table, now }: StreamWorld) =>
  [...table.timers.inTurn()].map(({ name, dueAt }) => `${name} ${dueAt - now}`);

Timers('are set, replaced and cancelled together with messages or an acknowledgement, or not at all', () => {
  const world = new GroupWorld();
  world.write(append('a', timers({ x: 5, y: 6 }), '1'));
  const changes = append('a', timers({ x: null, y: 7, z: 8, unknown: null }), '2');
  assert.is(world.write(changes, append('jobs/a', { expected: 1 }, '6')), 'offsetConflict');
  assert.is(world.say('ack', world.receipt(1), changes), 'leaseLost');
  assert.equal([pending(world), world.row('a').count], [['x 5', 'y 6'], 1]);
  world.claim();
  assert.is(world.say('ack', world.receipt(1), changes), 'done');
  assert.equal([pending(world), world.row('a').count, world.position.count], [['y 7', 'z 8'], 2, 1]);
});

Timers('end when their stream is closed or deleted, and cancelling one creates no stream', () => {
  const world = new StreamWorld();
  world.write(...['a', 'b', 'c'].map((name) => append(name, timers({ [name]: 1 }))), append('d', timers({ d: null })));
  world.write(append('a', { close: true }), remove('b'));
  assert.is(world.write(append('a', timers({ a: 1 }))), 'closed');
  assert.equal([pending(world), world.table.timers.size, world.row('d')], [['c 1'], 1, undefined]);
});

Timers('keep their stream from expiring until the last one has fired', () => {
  for (const lifetime of [{ ttlSeconds: 1 }, { expiresAt: '1970-01-01T00:00:01Z' }]) {
    const world = new StreamWorld();
    const expiry = new Expiry(world.table, 10);
    const expiredAt = (ms: number): number => expiry.takeExpired({ clock: ms, wallNow: ms }, 10).length;
    world.write(create('a', lifetime));
    world.write(append('a', timers({ x: 1 })));
    assert.is(expiredAt(60_000), 0);
    world.own(firingOf(world.table, [...world.table.timers.inTurn()][0]!, world.moment));
    assert.is(expiredAt(120_000), 1);
  }
});

Timers('are limited over all streams, but can still be replaced at the limit', () => {
  const world = new StreamWorld({ timers: 2 });
  world.write(append('a', timers({ x: 1 })));
  assert.is(world.write(append('a', timers({ y: 1 })), append('b', timers({ z: 1 }), '1')), 'tooManyTimers');
  assert.equal([pending(world), world.row('b')], [['x 1'], undefined]);
  world.write(append('a', timers({ y: 1 })));
  assert.is(world.write(append('a', timers({ x: 2, z: 3, y: null }))), 'done');
  assert.equal(pending(world), ['x 2', 'z 3']);
});

/** A leader that fires four timers in each entry. */
class FiringWorld extends StreamWorld {
  readonly #due = new DueTimers(this.table);

  set(stream: string, delays: Record<string, number | null>): void {
    this.write(append(stream, timers(delays)));
    for (const name of Object.keys(delays)) this.#due.noteSet(this.row(stream).id, name);
  }
  /** Fires one entry, this long after the timers were set. */
  fire(afterMs: number): string[] {
    const { timers } = this.#due.take(this.now + afterMs, { firings: 4, bytes: Infinity });
    for (const timer of timers) this.own(firingOf(this.table, timer, this.moment));
    return timers.map(({ name }) => name);
  }
  fireAll(afterMs: number): string[] {
    const names: string[] = [];
    for (let entry = this.fire(afterMs); entry.length > 0; entry = this.fire(afterMs)) names.push(...entry);
    return names;
  }
}

const mass = Array.from({ length: 200 }, (_, i) => `m${i}`);

for (const [where, streamOf, isOrdered] of [
  ['one stream', () => 'a', true],
  ['one queue', (name: string) => `jobs/q/${name}`, true],
  ['many streams', (name: string) => `a/${name}`, false],
] as const)
  Timers(`of other streams do not wait for a mass in ${where}`, () => {
    const world = new FiringWorld();
    for (const name of mass) world.set(streamOf(name), { [name]: 10 });
    world.set('jobs/other/1', { together: 10 });
    world.set('b', { later: 20 });
    const first = [world.fire(10), world.fire(10), world.fire(10)].flat();
    assert.ok(first.includes('together'), `${first}`);
    const next = world.fire(20);
    assert.ok(next.includes('later'), `${next}`);
    const fired = [...first, ...next, ...world.fireAll(20)].filter((name) => mass.includes(name));
    assert.equal(isOrdered ? fired : fired.toSorted(), isOrdered ? mass : mass.toSorted());
  });

Timers('keep their order in a stream if they change, or the clock is set back, after they were read ahead', () => {
  const world = new FiringWorld();
  world.set('a', { a: 1, b: 2, c: 3, d: 4, e: 10, f: 20, g: 30, h: 40, i: 50, j: 60 });
  assert.equal(world.fire(100), ['a', 'b', 'c', 'd']);
  world.set('a', { early: 5, e: null, f: 35, last: 60 });
  assert.equal(world.fire(100), ['early', 'g', 'f', 'h']);
  assert.equal([world.fireAll(55), world.fireAll(100)], [['i'], ['j', 'last']]);
});

Timers.run();
