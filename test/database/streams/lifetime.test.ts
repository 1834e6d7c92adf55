/** How the leader decides how long messages stay (R47, R77, R78). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Expiry } from '../../../database/decide/streams/expiry.ts';
import { type Erasures, oldestErasuresFrom, withErasure } from '../../../database/schema/erasures.ts';
import { append, change, create, forkOf, StreamWorld, truncation } from '../../support/streamWorld.ts';

const Lifetime = suite('the lifetime of a stream');
const day = 86_400_000;

Lifetime('a time to live counts from the last use in the row, whichever leader looks', () => {
  const world = new StreamWorld();
  world.clock = 5 * day;
  for (const name of 'abc') world.write(append(name, { ifMissing: { keep: false }, ttlSeconds: 30 * 86_400 }, '1'));
  world.clock = 6 * day;
  world.write(append('b', {}, '2'), change('c', null, null));
  const expiredAt = (clock: number): string[] =>
    new Expiry(world.table, 10).takeExpired({ clock, wallNow: 0 }, 10).map((id) => world.table.get(id)!.name);
  assert.equal([35 * day, 35.1 * day, 99 * day].map(expiredAt), [[], ['a'], ['a', 'b']]);
});

Lifetime('a stream can become a kept one only while it has all the messages that were not truncated', () => {
  for (const keeping of [change('a', true), append('a', { ifMissing: { keep: true } }, '3')]) {
    const world = new StreamWorld();
    world.write(create('a', {}, '1'));
    world.start = world.moment.at;
    assert.equal([world.write(keeping), world.row('a').count], ['partlyGone', 1]);
    world.write(truncation(world, 'a'));
    world.write(append('a', {}, '2'));
    assert.equal([world.write(keeping), world.row('a').settings.keep], ['done', true]);
  }
});

Lifetime('neither a fork nor its source can be truncated, or change "keep"', () => {
  const world = new StreamWorld();
  world.write(create('a', {}, '1'));
  world.write(create('b', forkOf('a')));
  for (const name of 'ab') {
    const requests = [truncation(world, name), change(name, true), change(name, false, 5)];
    assert.equal(
      requests.map((request) => world.write(request)),
      ['hasForks', 'hasForks', 'done'],
    );
  }
});

Lifetime('a deposed leader refuses to truncate messages that only its successor has', () => {
  const [deposed, successor] = [new StreamWorld(), new StreamWorld()];
  for (const world of [deposed, successor]) world.write(create('a', {}, '1'));
  successor.write(append('a', {}, '2'));
  assert.is(deposed.write(truncation(successor, 'a')), 'notFound');
});

Lifetime('years of erasures take bounded room, and none seems younger than it is', () => {
  let spans: readonly Erasures[] = [];
  for (let at = 1; at <= 3_000; at++) spans = withErasure(spans, at, at * day);
  assert.is(spans.length, 1_000);
  for (let at = 1; at <= 3_000; at++) {
    const [age, seeming] = [3_001 - at, 3_001 - oldestErasuresFrom(spans, at)!.time / day];
    assert.ok(seeming >= age && seeming <= age * 1.02, `${age} days seem to be ${seeming}`);
  }
});

Lifetime('an append that expects another time to live is refused, from format 11 on', () => {
  const world = new StreamWorld();
  const write = (name: string, ttlSeconds: number | null, keep = false) =>
    world.write(append(name, { ifMissing: { keep }, ttlSeconds }, 'x'));
  assert.equal([write('brief', 2), write('lasting', null)], ['done', 'done']);
  const refused = [write('brief', 86_400), write('brief', null, true), write('lasting', 2)];
  assert.equal(refused, Array(3).fill('expiryDiffers'));
  const accepted = [write('brief', null), write('brief', 2, true), write('brief', null, true)];
  assert.equal(accepted, Array(3).fill('done'));
  world.format = 10;
  assert.is(write('lasting', 2), 'done');
});

Lifetime.run();
