/** The dashboard's ring buffers: the order of messages, and what it reports about those that it does not show. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { columnsOf, compareRows, MessageRing, type Point, withPoints } from '../../ui/rings.ts';
import { aMessage } from '../support/fakeFeed.ts';
import { SeededRandom } from '../support/seededRandom.ts';

const Ring = suite('message ring');
const ids = (ring: MessageRing): number[] => ring.rows.map(({ id }) => id);

Ring('keeps log order, whatever order the rows arrive in', () => {
  const random = new SeededRandom(7);
  const rows = Array.from({ length: 400 }, (_, i) => aMessage(i + 1));
  const ring = new MessageRing(1000);
  const shuffled = rows.map((row) => ({ row, at: random.next() })).sort((a, b) => a.at - b.at);
  for (const { row } of shuffled) ring.add([row]);
  assert.equal(
    ids(ring),
    rows.map(({ id }) => id),
  );
});

Ring('orders by Lamport time before the id', () => {
  const ring = new MessageRing(10);
  ring.add([aMessage(1, { lamport: 30 }), aMessage(2, { lamport: 20 }), aMessage(4, { lamport: 30 })]);
  assert.equal(ids(ring), [2, 1, 4]);
  assert.ok(compareRows(aMessage(1, { lamport: 5 }), aMessage(2, { lamport: 5 })) < 0);
});

Ring('stores a message once, however often it is received', () => {
  const ring = new MessageRing(10);
  assert.is(ring.add([aMessage(1), aMessage(2)]), true);
  assert.is(ring.add([aMessage(2), aMessage(1)]), false);
  assert.equal(ids(ring), [1, 2]);
  assert.is(ring.rows.length, 2);
});

Ring('keeps a violation that any node has found', () => {
  const ring = new MessageRing(10);
  ring.add([aMessage(1)]);
  assert.is(ring.add([aMessage(1, { violation: true })]), true);
  ring.add([aMessage(1)]);
  assert.is(ring.rows[0]?.violation, true);
});

Ring('is bounded, and drops the oldest', () => {
  const ring = new MessageRing(5);
  ring.add(Array.from({ length: 9 }, (_, i) => aMessage(i + 1)));
  assert.equal(ids(ring), [5, 6, 7, 8, 9]);
  ring.add([aMessage(2)]);
  assert.equal(ids(ring), [5, 6, 7, 8, 9]);
});

Ring('keeps violations when it drops the oldest, up to half its capacity', () => {
  const ring = new MessageRing(6);
  const wrong = (id: number) => aMessage(id, { violation: true });
  ring.add([wrong(1), aMessage(2), wrong(3)]);
  for (let id = 4; id <= 20; id++) ring.add([aMessage(id)]);
  assert.equal(ids(ring), [1, 3, 17, 18, 19, 20]);
  ring.add([wrong(21), wrong(22), aMessage(23)]);
  assert.equal(ids(ring), [3, 19, 20, 21, 22, 23]);
});

Ring('does not mutate rows that it has already returned', () => {
  const ring = new MessageRing(5);
  ring.add([aMessage(1)]);
  const read = ring.rows;
  ring.add([aMessage(2)]);
  assert.is(read.length, 1);
  assert.is(ring.rows.length, 2);
});

Ring('drops trimmed messages, and refuses them when a node reports them again', () => {
  const ring = new MessageRing(5);
  ring.add([aMessage(1, { violation: true }), aMessage(2), aMessage(3)]);
  assert.equal([ring.startAt(3), ring.startAt(3), ring.add([aMessage(2)]), ids(ring)], [true, false, false, [3]]);
});

const Points = suite('chart points');
const point = (wallMs: number, perSecond = 1): Point => ({
  wallMs,
  perSecond,
  replicationMs: 1,
  medianMs: 2,
  maxMs: 3,
});

Points('are kept once each, and the oldest are dropped', () => {
  let points: readonly Point[] = [];
  const taken = [0, 0, 1000, 0, 2000, 3000].map((wallMs) => {
    const before = points;
    points = withPoints(points, [point(wallMs)], 3);
    return points !== before;
  });
  assert.equal(taken, [true, false, true, false, true, true]);
  assert.equal(
    points.map(({ wallMs }) => wallMs),
    [1000, 2000, 3000],
  );
});

Points('have a gap where seconds are missing, never a line across it', () => {
  const columns = columnsOf([point(0, 5), point(1000, 6), point(9000, 7)], [({ perSecond }) => perSecond]);
  assert.equal(columns, [
    [0, 1, 2, 9],
    [5, 6, null, 7],
  ]);
});

Points('have a gap where nothing was measured', () => {
  const unmeasured = { ...point(1000), medianMs: null };
  const columns = columnsOf([point(0), unmeasured, point(2000)], [({ medianMs }) => medianMs]);
  assert.equal(columns, [[0, 1, 2], [2, null, 2]]); // biome-ignore format: one line
});

for (const each of [Ring, Points]) each.run();
