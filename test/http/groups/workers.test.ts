/** Consumer groups over HTTP, as curl would use them. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { TestNode } from '../../../testing/cluster.ts';
import type { HttpAnswer } from '../../support/httpCall.ts';
import {
  bearer,
  callAt,
  clusterTests,
  errorOf,
  ownerToken,
  tokensFor,
  trimAll,
  whileAdvancing,
} from '../../support/nodeCalls.ts';
import { slow } from '../../support/seeds.ts';
import { largeWrites } from '../../support/testCluster.ts';

const Groups = suite('consumer groups over HTTP');
const test = clusterTests(Groups, largeWrites);

interface Lease {
  readonly lease: number;
  readonly receipt: string;
  readonly failures: number;
  readonly messages: readonly {
    stream: string;
    offset: string;
    time: string;
    value?: unknown;
    base64?: string;
    receipt: string;
  }[];
}

const put = (node: TestNode, name: string, body: object, headers = {}): Promise<HttpAnswer> =>
  callAt(node, `/v1/groups/${name}`, { method: 'PUT', body: JSON.stringify(body), headers });
const post = (node: TestNode, path: string, body: object = {}, headers = {}): Promise<HttpAnswer> =>
  callAt(node, `/v1/groups/${path}`, { body: JSON.stringify(body), headers });
const append = (node: TestNode, stream: string, values: readonly unknown[], more = {}): Promise<HttpAnswer> =>
  callAt(node, '/v1/append', { body: JSON.stringify({ appends: [{ stream, values, ...more }] }) });
const look = async (node: TestNode, name: string) => (await callAt(node, `/v1/groups/${name}`)).json;
const read = async (node: TestNode, stream: string) => (await callAt(node, `/v1/stream/${stream}`)).json as unknown;
const valuesIn = ({ messages }: Lease): unknown[] => messages.map(({ value }) => value);
async function claim(node: TestNode, name: string, body = {}): Promise<Lease> {
  const answer = await post(node, `${name}/claim?timeout=30000`, body);
  assert.is(answer.status, 200, String(answer.body));
  return answer.json as unknown as Lease;
}
const isIdle = async (node: TestNode, name: string): Promise<boolean> =>
  (await post(node, `${name}/claim?timeout=0`)).status === 204;

test('a worker claims, renews and acknowledges at any node, and its results are written once', async ([
  one,
  two,
  three,
]) => {
  const defaults = { lease_ms: 30_000, backoff_ms: 1_000, tries: 10, max_backoff_ms: 600_000, paused: false };
  const settings = { group: 'billing', streams: 'orders/*', ...defaults };
  const [created, again] = [
    await put(one, 'billing', { streams: 'orders/*' }),
    await put(two, 'billing', { streams: 'orders/*' }),
  ];
  assert.equal([created.status, again.status, again.json], [201, 200, settings]);
  assert.is(errorOf(await put(two, 'billing', { streams: 'orders/1' })), '409 GROUP_DIFFERS');
  const waiting = claim(one, 'billing', { worker: 'w1', max: 2 });
  await append(three, 'orders/17', [{ total: 30 }, 2, 3]);
  const lease = await waiting;
  assert.equal([valuesIn(lease), lease.messages[0]?.stream, lease.failures], [[{ total: 30 }, 2], 'orders/17', 0]);
  assert.ok(await isIdle(two, 'billing'));
  const behind = [{ stream: 'orders/17', lag: 3, worker: 'w1', failures: 0 }];
  const lists = { lagging_streams: 1, behind, leases: behind, backoffs: [], pauses: [] };
  const counts = { lag: 3, leased: 1, backing_off: 0, paused_streams: 0, replaying: 0, dead: 0 };
  assert.equal(await look(two, 'billing'), { ...settings, ...counts, ...lists });
  assert.equal((await post(three, 'billing/renew', { receipt: lease.receipt })).json, {
    offsets: [],
    lease_ms: 30_000,
  });

  const ack = { receipt: lease.messages[1]?.receipt, appends: [{ stream: 'invoices/17', values: [{ due: 30 }] }] };
  const first = await post(two, 'billing/ack', ack, { 'Idempotency-Key': 'ack' });
  const repeat = await post(one, 'billing/ack', ack, { 'Idempotency-Key': 'ack' });
  const invoices = await callAt(one, '/v1/stream/invoices/17');
  assert.equal([first.json, repeat.json], Array(2).fill({ offsets: [invoices.headers['stream-next-offset']] }));
  assert.is(errorOf(await post(one, 'billing/ack', ack)), '409 LEASE_LOST');
  assert.equal(await read(three, 'invoices/17'), [{ due: 30 }]);
  assert.equal(valuesIn(await claim(two, 'billing')), [3]);
  assert.match(
    String((await callAt(one, '/v1/groups')).body),
    /^\{"group":"billing",.*"lag":1,"leased":1,.*"dead":0,.*\}\n$/,
  );

  const orphan = post(one, 'billing/claim?timeout=60000');
  assert.is((await callAt(two, '/v1/groups/billing', { method: 'DELETE' })).status, 204);
  for (const answer of [await orphan, await post(one, 'billing/ack', ack), await callAt(one, '/v1/groups/billing')])
    assert.is(errorOf(answer), '404 GROUP_NOT_FOUND');
});

test(
  'a node whose read hangs holds the lease only while its worker waits',
  async ([one, two]) => {
    await put(one, 'stuck', { streams: 'stuck', lease_ms: 1_000 });
    await append(one, 'stuck', [1]);
    const reading = new Promise<void>((began) => {
      Object.assign(one.parts.facade.streams, { readMany: () => new Promise(() => began()) });
    });
    const worker = new AbortController();
    const request = {
      method: 'POST',
      body: '{}',
      headers: { 'Content-Type': 'application/json' },
      signal: worker.signal,
    };
    const waiting = fetch(`${one.url}/v1/groups/stuck/claim?timeout=30000`, request).catch(() => 'left');
    await reading;
    assert.ok(await isIdle(two, 'stuck'));
    worker.abort();
    assert.is(await waiting, 'left');
    const answer = await post(two, 'stuck/claim?timeout=30000');
    assert.equal([answer.status, answer.json.failures], [200, 0]);
  },
  {},
);

test('a message that keeps failing becomes a dead letter, and the next one is delivered', async ([
  one,
  two,
], cluster) => {
  await put(one, 'picky', { streams: 'picky', tries: 2, backoff_ms: 1_000, lease_ms: 2_000 });
  await append(one, 'picky', [1, 2, 3]);
  const { messages } = await claim(one, 'picky');
  await post(one, 'picky/fail', { receipt: messages[1]?.receipt, error: 'é'.repeat(200) });
  const [{ retry_at, ...behind }] = (await look(two, 'picky')).behind as [{ retry_at: string }];
  assert.equal(behind, { stream: 'picky', lag: 2, worker: null, failures: 1, error: `${'é'.repeat(126)}…` });
  await cluster.advance(1_200);
  const second = await claim(two, 'picky'); // This worker never answers.
  assert.equal([valuesIn(second), second.failures], [[2], 1]);
  await cluster.advance(4_000); // The lease runs out, and then the back-off.
  const alone = await claim(two, 'picky'); // Something else may have killed that worker, so the last try was not used up.
  assert.equal([valuesIn(alone), alone.failures, 'alone' in alone, 'alone' in second], [[2], 1, true, false]);
  await cluster.advance(2_100);
  const third = await claim(one, 'picky');
  assert.equal([valuesIn(third), third.failures], [[3], 0]);
  assert.is(errorOf(await post(two, 'picky/renew', { receipt: second.receipt })), '409 LEASE_LOST');
  const error = `the lease ran out; before that: ${'é'.repeat(110)}…`;
  const letter = {
    stream: 'picky',
    offset: messages[1]?.offset,
    time: messages[1]?.time,
    value: 2,
    failures: 2,
    error,
  };
  assert.equal([await read(two, 'dead/picky'), (await look(two, 'picky')).dead], [[letter], 1]);
});

slow(test)(
  'the largest binary message fits into a dead letter, and a refused dead letter blocks only its stream',
  async ([node]) => {
    const bytes = Buffer.alloc(4 * 1024 * 1024, 7);
    await callAt(node, '/v1/stream/large/1', { method: 'PUT', body: bytes, headers: { 'Content-Type': 'image/png' } });
    await callAt(node, '/v1/stream/dead/blocked', { method: 'PUT', body: '', headers: { 'Stream-Closed': 'true' } });
    for (const name of ['large', 'blocked']) {
      await put(node, name, { streams: 'large/*', tries: 2, backoff_ms: 0 });
      for (let i = 0; i < 2; i++) await post(node, `${name}/fail`, { receipt: (await claim(node, name)).receipt });
    }
    assert.ok(await isIdle(node, 'large'));
    const [letter] = (await read(node, 'dead/large')) as { base64: string }[];
    assert.ok(letter?.base64 === bytes.toString('base64'));
    assert.is(errorOf(await post(node, 'blocked/claim')), '409 STREAM_CLOSED');
    await append(node, 'large/2', [1]);
    assert.equal([valuesIn(await claim(node, 'blocked')), (await look(node, 'blocked')).lag], [[1], 2]);
  },
);

test('a group notes what a trim took from it, and still gets all of a kept stream', async ([one, two]) => {
  await put(one, 'slow', { streams: 'slow/*' });
  await append(one, 'slow/plain', [1, 2, 3]);
  await post(one, 'slow/ack', { receipt: (await claim(one, 'slow')).messages[0]?.receipt });
  await append(one, 'slow/kept', [1, 2], { keep: true });
  await trimAll(one);
  await append(one, 'slow/plain', [4]);
  await append(one, 'slow/kept', [3]);
  assert.equal([valuesIn(await claim(two, 'slow')), valuesIn(await claim(two, 'slow'))], [[1, 2, 3], [4]]);
  assert.equal(await read(two, 'dead/slow'), [{ stream: 'slow/plain', lost: 2 }]);
});

test('a claim that runs out of time among trimmed streams says so, and the next one goes on', async ([one]) => {
  await put(one, 'late', { streams: 'late/*' });
  for (const n of [1, 2, 3]) await append(one, `late/${n}`, [n]);
  await trimAll(one);
  await append(one, 'late/4', [4]);
  // The HTTP layer reads the real clock, which jumps ahead once the first note is written.
  const now = performance.now.bind(performance);
  const unwatch = one.parts.facade.streams.watch('dead/', () => {
    performance.now = () => now() + 6_000;
  });
  const answer = await post(one, 'late/claim?timeout=0').finally(() => {
    unwatch();
    Reflect.deleteProperty(performance, 'now');
  });
  assert.is(errorOf(answer), '503 OVERLOADED');
  assert.equal(await read(one, 'dead/late'), [{ stream: 'late/1', lost: 1 }]);
  assert.equal(valuesIn(await claim(one, 'late')), [4]);
});

test('a claim whose client has gone takes no message', async ([one, two]) => {
  await put(one, 'fickle', { streams: 'fickle' });
  const url = `${one.url}/v1/groups/fickle/claim?timeout=60000`;
  await fetch(url, { method: 'POST', signal: AbortSignal.timeout(100) }).catch(() => {});
  await append(two, 'fickle', [1]);
  const lease = await claim(two, 'fickle');
  assert.equal([valuesIn(lease), lease.failures], [[1], 0]);
});

test(
  'a lease survives the death of the leader and a restart of all nodes',
  async ([one, two, three], cluster) => {
    await put(one, 'steady', { streams: 'steady', lease_ms: 600_000 });
    await append(one, 'steady', [1, 2]);
    const first = await claim(three, 'steady', { max: 1 });
    await three.kill();
    await cluster.settle();
    assert.is((await post(one, 'steady/ack', { receipt: first.messages[0]?.receipt })).status, 200);
    const second = await claim(two, 'steady');
    await Promise.all([one.kill(), two.kill()]);
    for (const node of cluster.nodes) await node.start();
    await cluster.settle();
    assert.ok(await isIdle(three, 'steady'));
    assert.is((await post(three, 'steady/ack', { receipt: second.messages[0]?.receipt })).status, 200);
    assert.equal([valuesIn(second), (await look(one, 'steady')).lag], [[2], 0]);
  },
  {},
);

test(
  'a node that is cut off does not say that there is nothing to do',
  async ([one, two, three], cluster) => {
    await put(one, 'lonely', { streams: 'lonely' });
    await Promise.all([two.kill(), three.kill()]);
    const answers = Promise.all(['lonely', 'unknown'].map((name) => post(one, `${name}/claim?timeout=0`)));
    assert.equal(
      (await whileAdvancing(cluster, answers)).map(({ status }) => status),
      [503, 503],
    );
  },
  {},
);

test('bad input is refused with its cause', async ([node]) => {
  const puts: [object, RegExp][] = [
    [{}, /"streams" is missing, and must be the name/],
    [[], /must be an object/],
    [{ streams: '*' }, /must not include dead\/bad/],
    [{ streams: 'dead/*' }, /must not include dead\/bad/],
    [{ streams: 'a*' }, /"streams" is invalid/],
    [{ streams: `${'a'.repeat(254)}/*` }, /at most 255 bytes/],
    [{ streams: 'a', leaseMs: 5_000 }, /unknown field "leaseMs"/],
    [{ streams: 'a', from: 'end' }, /one of start, now/],
    ...[999, 600_001, '1000'].map((lease_ms): [object, RegExp] => [{ streams: 'a', lease_ms }, /1000 to 600000/]),
    ...[-1, 2_592_000_001, 0.5].map((backoff_ms): [object, RegExp] => [
      { streams: 'a', backoff_ms },
      /0 to 2592000000/,
    ]),
    ...[-1, 101].map((tries): [object, RegExp] => [{ streams: 'a', tries }, /0 to 100/]),
  ];
  const assertRefused = (answer: HttpAnswer, cause: RegExp): void => {
    assert.is(errorOf(answer), '400 PARAMETER_INVALID', `${cause}`);
    assert.match(String(answer.json.detail), cause);
  };
  for (const [body, cause] of puts) assertRefused(await put(node, 'bad', body), cause);
  assertRefused(await put(node, 'x'.repeat(65), { streams: 'a' }), /at most 64 bytes/);
  assertRefused(await put(node, '-x', { streams: 'a' }), /1 to 64 characters/);
  assert.is(errorOf(await callAt(node, '/v1/groups/bad')), '404 GROUP_NOT_FOUND');

  await put(node, 'bad', { streams: 'bad' });
  await append(node, 'bad', Array(1_001).fill(0));
  assertRefused(await post(node, 'bad/claim', { max: 1_001 }), /1 to 1000/);
  assertRefused(await post(node, 'bad/claim?timeout=60001'), /0 to 60000/);
  const { receipt, messages } = await claim(node, 'bad', { max: 1_000 });
  assert.is(messages.length, 1_000);
  for (const wrong of [
    undefined,
    '',
    receipt.slice(1),
    `${receipt}a`,
    `${receipt[0] === 'a' ? 'b' : 'a'}${receipt.slice(1)}`,
  ])
    assertRefused(await post(node, 'bad/ack', { receipt: wrong }), /must be a receipt/);
  assertRefused(await post(node, 'bad/ack', { receipt, appends: {} }), /must be a list/);
  assertRefused(await post(node, 'bad/renew', { receipt, appends: {} }), /must be a list/);
  assertRefused(await post(node, 'bad/renew', { receipt, park: 1 }), /unknown field "park"/);
  assertRefused(await post(node, 'bad/ack', { receipt, park: 1 }), /needs a different receipt/);
  const results = (count: number) => ({ receipt, appends: [{ stream: 'results', values: Array(count).fill(0) }] });
  assert.is(errorOf(await post(node, 'bad/ack', results(9_999))), '413 BATCH_TOO_LARGE');
  assert.is((await post(node, 'bad/ack', results(9_998))).status, 200);
});

const [guarded, worker, viewer] = tokensFor(
  ['read:orders/', 'write:dead/billing', 'write:invoices/'],
  ['read:orders/'],
);

test(
  "a token needs rights to the group's streams, its dead letters and its results",
  async ([node]) => {
    const [owner, asWorker, asViewer] = [bearer(ownerToken), bearer(worker), bearer(viewer)];
    await callAt(node, '/v1/stream/orders/1', { method: 'PUT', body: '1', headers: owner });
    await put(node, 'billing2', { streams: 'secrets/*' }, owner);
    assert.is((await put(node, 'billing', { streams: 'orders/*' }, asWorker)).status, 201);
    const { receipt } = (await post(node, 'billing/claim', {}, asWorker)).json;
    const denied = await Promise.all([
      put(node, 'billing3', { streams: 'secrets/*' }, asWorker),
      put(node, 'other', { streams: 'orders/*' }, asWorker),
      post(node, 'billing2/claim', {}, asWorker),
      callAt(node, '/v1/groups/billing2', { headers: asWorker }),
      post(node, 'billing/ack', { receipt, appends: [{ stream: 'orders/1', values: [1] }] }, asWorker),
      ...['ack', 'fail', 'renew'].map((kind) => post(node, `billing/${kind}`, { receipt }, asViewer)),
      post(node, 'billing/claim', {}, asViewer),
      callAt(node, '/v1/groups/billing', { method: 'DELETE', headers: asViewer }),
    ]);
    assert.equal(denied.map(errorOf), Array(10).fill('403 RIGHT_MISSING'));
    assert.is(errorOf(await callAt(node, '/v1/groups')), '401 TOKEN_REQUIRED');
    assert.match(
      String((await callAt(node, '/v1/groups', { headers: asViewer })).body),
      /^\{"group":"billing",[^\n]*\n$/,
    );
    const appends = [{ stream: 'invoices/1', values: [1] }];
    assert.is((await post(node, 'billing/ack', { receipt, appends }, asWorker)).status, 200);
  },
  guarded,
);

Groups.run();
