/** Times to live, changes of settings, truncation and deletion by prefix, over HTTP. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { asRecord } from '../../../protocol/unknown.ts';
import { atNodes, callAt, clusterTests, errorOf, type Listening, trimAll } from '../../support/nodeCalls.ts';
import { append, get, post, put, Wall } from '../jobCalls.ts';

const Lifetime = suite('the lifetime of streams over HTTP');
const wall = new Wall();
const test = clusterTests(Lifetime, { ports: wall.ports });

const patch = (node: Listening, name: string, body: unknown) =>
  callAt(node, `/v1/stream/${name}`, { method: 'PATCH', body: JSON.stringify(body) });
const namesAt = async (node: Listening, prefix: string) =>
  (await get(node, `streams?prefix=${prefix}`)).map(({ stream }) => stream);
const valuesAt = async (node: Listening, path: string) => (await get(node, `stream/${path}`)).map(({ value }) => value);

test('settings change, and "keep" only while no message is gone', async ([node]) => {
  await append(
    node,
    ...['a', 'b', 'c', 'd'].map((name) => ({ stream: `set/${name}`, values: [1], keep: name === 'd' })),
  );
  assert.is((await patch(node, 'set/a', { keep: true, ttl_seconds: 600 })).status, 204);
  await append(node, { stream: 'set/b', values: [2], keep: true });
  await patch(node, 'set/d', { keep: false });
  await trimAll(node);
  assert.equal([await get(node, 'stream/set/a'), await get(node, 'stream/set/b')], [[1], [1, 2]]);
  const refused = [
    await patch(node, 'set/c', { keep: true }),
    await append(node, { stream: 'set/c', values: [2], keep: true }),
  ];
  for (const { status, json } of refused) assert.match(`${status} ${json.detail}`, /^409 .* already removed/);
  assert.is(errorOf(await callAt(node, '/v1/stream/set/d')), '410 OFFSET_GONE');
  assert.equal(
    (await get(node, 'streams?prefix=set/')).map(({ keep, ttl_seconds, messages }) => [keep, ttl_seconds, messages]),
    [
      [true, 600, 1],
      [true, undefined, 2],
      [false, undefined, 1],
      [false, undefined, 1],
    ],
  );
});

test('truncated messages are gone for every kind of reader, before and after a copy', async ([one, two]) => {
  await put(one, 'groups/cut', { streams: 'cut/*' });
  await append(one, { stream: 'cut/1', keep: true, values: [1, 2, 3] });
  await append(one, { stream: 'cut/1', values: [4] });
  const [, second, third] = await get(one, 'stream/cut/1?envelope=true');
  for (const before of [third?.offset, second?.offset])
    assert.is((await post(two, 'truncate', { stream: 'cut/1', before })).status, 204);
  assert.equal(await valuesAt(one, 'cut/*?offset=first'), [3, 4]);
  for (const node of [one, two]) {
    assert.is(errorOf(await callAt(node, '/v1/stream/cut/1')), '410 OFFSET_GONE');
    for (const query of ['offset=first', `offset=${second?.offset}`, 'last=9'])
      assert.equal(await valuesAt(node, `cut/1?envelope=true&${query}`), [3, 4]);
    await trimAll(node);
  }
  const [row] = await get(one, 'streams?prefix=cut/');
  assert.equal([row?.messages, row?.bytes, row?.truncated_to], [2, 2, second?.offset]);
  const messages = (await post(one, 'groups/cut/claim')).json.messages as { value: number }[];
  assert.equal(
    [messages.map(({ value }) => value), await get(one, 'stream/dead/cut')],
    [[3, 4], [{ stream: 'cut/1', lost: 2 }]],
  );
  await post(one, 'truncate', { stream: 'cut/1', before: 'now' });
  await append(one, { stream: 'cut/1', values: [5] });
  await trimAll(one);
  assert.equal(await get(two, 'stream/cut/1?offset=first'), [5]);
});

test('deletion by prefix can count first, and can spare the streams that are in use', async ([node]) => {
  await append(
    node,
    ...['old/1', 'old/2', 'old/lags', 'old/young', 'older'].map((stream) => ({ stream, values: [1] })),
  );
  await append(node, { stream: 'old/waits', timers: { t: { after_ms: 1e9, value: 1 } } });
  await put(node, 'groups/lagging', { streams: 'old/lags' });
  wall.ms += 60_000;
  await append(node, { stream: 'old/young', values: [2] });
  const step = async (body: object) => (await post(node, 'delete', { prefix: 'old/', ...body })).json;
  assert.equal(await step({ dry_run: true, from: 'old/2' }), { streams: 4, next: null });
  assert.equal(await step({ idle_ms: 60_000 }), { streams: 2, next: null });
  assert.equal(await namesAt(node, 'old'), ['old/lags', 'old/waits', 'old/young', 'older']);
  assert.equal([await step({}), await namesAt(node, 'old')], [{ streams: 3, next: null }, ['older']]);
});

test('bad input is refused with its cause, and changes nothing', async ([node]) => {
  await append(node, { stream: 'safe', values: [1] });
  const before = await get(node, 'streams');
  for (const [answer, error] of [
    [patch(node, 'safe', {}), /^400 the body needs "keep"/],
    [patch(node, 'safe', null), /^400 .* must be an object/],
    [patch(node, 'safe', { keep: 1 }), /^400 "keep"/],
    [patch(node, 'safe', { keep: true, ttl_seconds: 1.5 }), /^400 "ttl_seconds"/],
    [patch(node, 'none', { keep: true }), /^404/],
    [append(node, { stream: 'new', values: [1], ttl_seconds: -1 }), /^400 .*"ttl_seconds"/],
    [post(node, 'truncate', { stream: 'safe' }), /^400 "before"/],
    [post(node, 'truncate', { stream: 'safe', before: '0000000099999999_0000000000000000' }), /^400 .* not reached/],
    [post(node, 'truncate', { stream: 'none', before: 'now' }), /^404/],
    ...['', 'safe*', 5].map((prefix) => [post(node, 'delete', { prefix }), /^400 "prefix"/] as const),
    ...['1d', null].map((idle_ms) => [post(node, 'delete', { prefix: 's', idle_ms }), /^400 "idle_ms"/] as const),
    [post(node, 'delete', { prefix: 's', dryRun: true }), /^400 .* unknown field "dryRun"/],
  ] as const) {
    const { status, json } = await answer;
    assert.match(`${status} ${json.detail}`, error);
  }
  assert.equal(await get(node, 'streams'), before);
});

Lifetime(
  'a time to live goes on counting under a new leader, and after a restart of all nodes',
  atNodes(async ([one, , three], cluster) => {
    await append(one, { stream: 'brief', values: [1], ttl_seconds: 16 }); // With its slack, it lasts 20 s.
    await cluster.advance(7_000);
    for (const node of cluster.nodes) await node.kill();
    for (const node of cluster.nodes) await node.start();
    await cluster.settle();
    await cluster.advance(7_000);
    await three.kill();
    await cluster.settle();
    assert.equal(await namesAt(one, ''), ['brief']);
    await cluster.advance(8_000);
    assert.equal(await namesAt(one, ''), []);
  }),
);

test('a stream of any type can be finished, which its listing and the position of a group show', async ([node]) => {
  await put(node, 'groups/end', { streams: 'end/*' });
  const [tail] = (await append(node, { stream: 'end/1', base64: ['AA=='] })).json.offsets as string[];
  const shown = async () => {
    const [row] = await get(node, 'streams?prefix=end/');
    const [group] = await get(node, 'groups?stream=end/1');
    return [row?.finished_to, row?.finish, asRecord(group?.position).acknowledged_to, group?.lag];
  };
  assert.equal(await shown(), [undefined, undefined, undefined, 1]);
  const finish = { keep_seconds: 600, keep_streams: 10 };
  assert.equal((await append(node, { stream: 'end/1', finish })).json.offsets, [tail]);
  assert.equal(await shown(), [tail, finish, tail, 0]);
  await append(node, { stream: 'end/1', base64: ['AA=='] });
  assert.equal(await shown(), [tail, undefined, tail, 1]);
});

test('a finish with anything but its two limits is refused', async ([node]) => {
  const wrong = [
    true,
    null,
    [],
    { keep: 1 },
    { keep_seconds: -1 },
    { keep_seconds: '1' },
    { keep_streams: 0.5 },
    { keep_streams: 1e9 },
  ];
  for (const finish of wrong) {
    const { status, json } = await append(node, { stream: 'wrong', values: [1], finish });
    assert.match(`${status} ${json.detail}`, /^400 append 1: "(finish|keep_seconds|keep_streams)" must be/);
  }
});

Lifetime.run();
