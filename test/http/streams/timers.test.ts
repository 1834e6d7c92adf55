/** Timers over HTTP. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { atNodes, callAt, clusterTests, errorOf, trimAll } from '../../support/nodeCalls.ts';
import { append, get, hasMetrics, post, put, timeAt, Wall } from '../jobCalls.ts';

const Timers = suite('timers over HTTP');
const wall = new Wall();
const test = clusterTests(Timers, { ports: wall.ports });
const at = (ms: number, value: unknown = ms) => ({ at: timeAt(ms), value });
Timers.before.each(() => {
  wall.ms = 0;
});

test('a timer fires at its time and not before, and a conditional cancel then conflicts', async ([
  one,
  two,
], cluster) => {
  await put(one, 'groups/carts', { streams: 'cart' });
  const timers = { unpaid: { after_ms: 500, value: 'expired' }, moved: at(1), cancelled: at(1) };
  const { offsets } = (await append(one, { stream: 'cart', values: ['placed'], timers })).json;
  const [expected] = offsets as string[];
  const change = { appends: [{ stream: 'cart', expected, timers: { moved: at(9_000), cancelled: null } }] };
  for (const node of [one, two])
    assert.equal((await post(node, 'append', change, { 'Idempotency-Key': 'k' })).json, { offsets });
  wall.ms = 499;
  await cluster.advance(1_000);
  assert.equal(await get(two, 'stream/cart'), ['placed']);
  wall.ms = 500;
  await cluster.advance(1_000);
  const paid = await append(two, { stream: 'cart', expected, values: ['paid'], timers: { moved: null } });
  assert.is(errorOf(paid), '409 OFFSET_CONFLICT');
  await hasMetrics(two, 'timers 1', 'timers_fired_total 1');

  const messages = (await post(one, 'groups/carts/claim')).json.messages as Record<string, unknown>[];
  assert.equal(
    messages.map(({ time, value }) => ({ at: time, value })),
    [at(0, 'placed'), at(500, 'expired')],
  );
  const appends = [{ stream: 'cart', timers: { moved: null, next: at(600) } }];
  const acked = await post(one, 'groups/carts/ack', { receipt: messages[1]?.receipt, appends });
  assert.equal(acked.json, { offsets: [messages[1]?.offset] });
  assert.equal(await get(two, 'timers/cart'), [{ stream: 'cart', timer: 'next', ...at(600) }]);
});

test('timers are listed by name, a page at a time, and with their streams', async ([node]) => {
  await append(node, { stream: 'list/1', timers: { c: at(9, null), a: at(9, { b: [1] }), 'b b': at(8) } });
  const lines = await get(node, 'timers/list/1');
  assert.equal(
    lines.map(({ value }) => value),
    [{ b: [1] }, 8, null],
  );
  assert.equal(await get(node, 'timers/list/1?limit=1&after=a'), [lines[1]]);
  assert.equal(await get(node, 'timers/list/1?after=c'), []);
  const [stream, ...own] = await get(node, 'streams?prefix=list/&timers=true');
  assert.equal([stream?.timers, own], [3, lines]);
  const refused = await Promise.all(['none', 'list/*', 'list/1?limit=0'].map((to) => callAt(node, `/v1/timers/${to}`)));
  assert.equal(refused.map(errorOf), ['404 STREAM_NOT_FOUND', '400 STREAM_NAME_INVALID', '400 PARAMETER_INVALID']);
});

test('a bad timer is refused with its cause, and the write changes nothing', async ([node]) => {
  const many = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, i) => [i, at(9)]));
  const one = (t: unknown) => ({ timers: { t } });
  const dates = ['2030-02-30T00:00:00Z', '2030-01-31T09:00:00', '1969-01-01T00:00:00Z', 'tomorrow', 5];
  await put(node, 'stream/text', [], { 'Content-Type': 'text/plain' });
  for (const [fields, error] of [
    ...dates.map((at) => [one({ at, value: 1 }), /^400.*as "at" a time/] as const),
    ...[-1, 4e11, '5'].map((after_ms) => [one({ after_ms, value: 1 }), /^400.*0 to ten years/] as const),
    ...[{ after_ms: 1 }, { ...at(1), after_ms: 1 }, 5].map((t) => [one(t), /^400.*one of "at", "after_ms"/] as const),
    ...['', 'é'.repeat(128), '\n'].map((name) => [{ timers: { [name]: null } }, /^400.*needs a name/] as const),
    [one(at(1, 'x'.repeat(4095))), /^400.*4097 bytes/],
    [{ timers: [] }, /^400.*must be an object/],
    [{ ...one(at(1)), base64: ['AA=='] }, /^400.*only a JSON stream/],
    [{ ...one(at(1)), stream: 'text' }, /^409.*type/],
    [{ timers: many(1_000) }, /^413.*at most 1000 timers/],
  ] as const) {
    const answer = await append(node, { stream: 'bad/1', values: [1], ...one(at(1)) }, { stream: 'bad/2', ...fields });
    assert.match(`${answer.status} ${answer.json.detail}`, error);
  }
  assert.equal(await get(node, 'streams?prefix=bad/'), []);
  const largest = { ...many(999), ['x'.repeat(255)]: at(9, 'x'.repeat(4094)) };
  assert.is((await append(node, { stream: 'largest', timers: largest })).status, 200);
});

Timers(
  'timers outlast a trim, an outage of all nodes and a failover, and fire once, in the order of their times',
  atNodes(
    async ([one, two, three], cluster) => {
      await append(one, { stream: 'mail', keep: true, values: [0], timers: { a: at(3), b: at(1), c: at(5) } });
      await append(one, { stream: 'mail', timers: { d: at(2), e: at(9) } });
      await trimAll(one);
      await append(one, { stream: 'mail', timers: { c: null, f: at(4) } });
      for (const node of cluster.nodes) await node.kill();
      wall.ms = 8;
      for (const node of cluster.nodes) await node.start();
      await cluster.settle();
      assert.equal(await get(one, 'stream/mail'), [0, 1, 2, 3, 4]);
      await three.kill();
      wall.ms = 9;
      await cluster.settle();
      assert.equal([await get(two, 'stream/mail'), await get(one, 'timers/mail')], [[0, 1, 2, 3, 4, 9], []]);
    },
    { ports: wall.ports },
  ),
);

Timers.run();
