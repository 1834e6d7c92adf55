/** `consume()` at a cluster of three nodes: results and failures. */

import { AsyncResource } from 'node:async_hooks';
import { hostname } from 'node:os';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Append, Delivery } from '../../../client/node.ts';
import { callAt } from '../../support/nodeCalls.ts';
import { slow } from '../../support/seeds.ts';
import { largeWrites } from '../../support/testCluster.ts';
import { untilTrue } from '../../support/waiting.ts';
import { all } from '../outcomes.ts';
import { aGate, aWorker, copyTo, numbers, workerTests } from './workers.ts';

const Consumers = suite('client: consumers');
const test = workerTests(Consumers, largeWrites);

test('it creates the group, works on streams in parallel, and acknowledges each lease once', async (world) => {
  const { log, sent, status, drained, values } = world;
  await log.appendAll(['a', 'b'].map((name) => ({ stream: `orders/${name}`, values: [1, 2, 3] })));
  const gate = aGate();
  const seen: Delivery<number>[] = [];
  const options = { streams: 'orders/*', concurrency: 2, leaseMs: 60_000, backoffMs: 7, tries: 3 };
  log.consume<number>('billing', options, async (message) => {
    seen.push(message);
    await gate.opened;
    const { stream, value } = message;
    return [stream.replace('orders', 'invoices'), 'audit'].map((stream) => ({ stream, values: [value], keep: true }));
  });
  await untilTrue('both streams to be leased', () => seen.length === 2);
  const { lease_ms, backoff_ms, tries, behind } = await status('billing');
  assert.equal([lease_ms, backoff_ms, tries, behind[0]?.worker], [60_000, 7, 3, `${hostname()}:${process.pid}`]);
  const { leases, backoffs, pauses, lagging_streams, behind: _, ...summary } = await log.describeGroup('billing');
  assert.equal([leases.map(({ stream }) => stream), backoffs, pauses], [['orders/a', 'orders/b'], [], []]);
  assert.equal([await log.listGroups(), summary.lag], [[summary], 6]);
  assert.is(await log.describeGroup('missing').catch(({ code }) => code), 'GROUP_NOT_FOUND');
  gate.open();
  await drained('billing');
  assert.equal([await values('invoices/a'), await values('invoices/b'), await values('audit')].map(String), [
    '1,2,3',
    '1,2,3',
    '1,2,3,1,2,3',
  ]);
  assert.equal(sent('ack')[0]?.body.appends[1], { stream: 'audit', keep: true, values: [1, 2, 3] });
  assert.equal([sent('ack').length, new Set(seen.map(({ lease }) => lease)).size], [2, 2]);
  assert.ok(seen.every(({ failures, signal }) => failures === 0 && !signal.aborted));
});

test('it starts from now, passes bytes, and with max 1 a handler sees its earlier results', async (world) => {
  const { log, sent, drained, values } = world;
  await log.appendAll(['bytes', 'bytesOut'].map((stream) => ({ stream, values: [Uint8Array.of(9)] })));
  log.consume<Uint8Array>('bytes', { streams: 'bytes', from: 'now', max: 1 }, async ({ value }) => [
    { stream: 'bytesOut', values: [Uint8Array.of(...value, (await values('bytesOut')).length)] },
  ]);
  await untilTrue('a claim', () => sent('claim').length > 0);
  await log.stream('bytes').append([Uint8Array.of(0), Uint8Array.of(255)]);
  await drained('bytes');
  assert.equal(await values('bytesOut'), [Uint8Array.of(9), Uint8Array.of(0, 1), Uint8Array.of(255, 2)]);
});

slow(test)('it acknowledges as much as fits in one write', async ({ log, sent, drained, values }) => {
  const half = 'é'.repeat(1024 * 1024 - 600);
  let tail = '-1';
  const cases: Record<string, (n: number, stream: string) => Append[]> = {
    streams: (n, stream) => numbers(n < 2 ? 50 : 1).map((i) => ({ stream: `${stream}/${n}/${i}`, values: [n] })),
    count: (n, stream) => [{ stream: `${stream}/all`, values: Array(n < 2 ? 4_999 : 1).fill(n) }],
    size: (n, stream) => [{ stream: `${stream}/all`, values: [n < 2 ? half : 'x'.repeat(3_000)] }],
    expected: (n, stream) => [{ stream: `${stream}/${Math.min(n, 1)}`, values: [n], expected: n < 2 ? '-1' : tail }],
  };
  for (const [name, resultsOf] of Object.entries(cases)) {
    const group = `fit-${name}`;
    // A read in the handler's own context would make the worker take one message at a time.
    const readResults = AsyncResource.bind(() => all(log.stream(`${group}/*`).read()));
    await log.stream(group).append([0, 1, 2]);
    const before = sent('ack').length;
    const seen: number[] = [];
    log.consume<number>(group, { streams: group }, async ({ value }) => {
      if (name === 'expected') tail = (await readResults()).at(-1)?.offset ?? '-1';
      seen.push(value);
      return resultsOf(value, group);
    });
    await drained(group);
    assert.equal([seen, sent('ack').length - before, sent('fail')], [[0, 1, 2, 2], 2, []], name);
    const count = [0, 1, 2].flatMap((n) => resultsOf(n, group).flatMap((append) => append.values)).length;
    assert.is((await values(`${group}/*`)).length, count, name);
  }
});

test('a job that always fails ends as a dead letter, and blocks nothing else', async (world) => {
  const { log, notices, drained, values } = world;
  await log.stream('jobs/a').append(['first', 'throws', 'large', 'mixed', 'undefined', 'object', 'last']);
  const wrong: Record<string, unknown> = {
    large: [{ stream: 'done/x', values: ['x'.repeat(4 * 1024 * 1024)] }],
    mixed: [1, Uint8Array.of(1)].map((value) => ({ stream: 'done/x', values: [value] })),
    undefined: [{ stream: 'done/x', values: [undefined] }],
    object: { stream: 'done/x', values: [1] },
  };
  const seen: string[] = [];
  log.consume<string>('jobs', { streams: 'jobs/*', tries: 3, backoffMs: 0 }, ({ stream, value, failures }) => {
    seen.push(`${value} ${failures}`);
    if (value === 'throws') throw new Error('no such customer');
    return (wrong[value] as Append[]) ?? [{ stream: stream.replace('jobs', 'done'), values: [value] }];
  });
  await drained('jobs');
  assert.equal(seen.slice(0, 4), ['first 0', 'throws 0', 'throws 1', 'throws 2']);
  assert.equal(await values('done/*'), ['first', 'last']);
  assert.equal(
    (await values<{ value: string; error: string }>('dead/jobs')).map(({ value, error }) => `${value}: ${error}`),
    [
      'throws: no such customer',
      'large: the results do not fit in one write',
      'mixed: the results do not fit in one write',
      'undefined: not valid as JSON: undefined',
      'object: a handler must return a list of appends, or nothing',
    ],
  );
  assert.is(notices[0], 'group jobs: a message of jobs/a failed: no such customer');

  await log.appendAll(['a', 'b'].map((name) => ({ stream: `waits/${name}`, values: [name] })));
  const gate = aGate();
  log.consume('waits', { streams: 'waits/*', backoffMs: 600_000 }, ({ value }) =>
    value === 'a' ? Promise.reject(value) : gate.open(),
  );
  await gate.opened;
});

test('results that can never be written make a dead letter at once, and only of the culprit', async (world) => {
  const { log, drained, values } = world;
  const unwritable = [
    [{ ok: true }, 'a handler must return a list of appends'],
    [[{ stream: 'bad*name', values: [1] }], 'a stream name must be'],
    [[{ stream: 'names/big', values: [1n] }], 'BigInt'],
    [[{ stream: 'names/big', values: Array(10_000).fill(0) }], 'do not fit in one write'],
    [[{ stream: 'names/big', timers: { soon: { afterMs: Number.NaN, value: 1 } } }], 'after_ms'],
  ] as const;
  await log.appendAll(unwritable.map((_, i) => ({ stream: `named/${i}`, values: [3 * i, 3 * i + 1, 3 * i + 2] })));
  const runs: number[] = [];
  log.consume<number>('names', { streams: 'named/*', backoffMs: 600_000 }, ({ value }) => {
    runs.push(value);
    return value % 3 === 1 ? (unwritable[(value - 1) / 3]![0] as never) : [{ stream: 'names/out', values: [value] }];
  });
  await drained('names');
  const letters = await values<{ value: number; error: string; failures: number }>('dead/names');
  letters.sort((a, b) => a.value - b.value);
  assert.equal(
    letters.map(({ value, failures }) => [value, failures, runs.filter((run) => run === value).length]),
    unwritable.map((_, i) => [3 * i + 1, 1, 1]),
  );
  for (const [i, { error }] of letters.entries()) assert.match(error, unwritable[i]![1]);
  assert.equal(
    (await values<number>('names/*')).sort((a, b) => a - b),
    numbers(15).filter((value) => value % 3 !== 1),
  );
});

test('a result in conflict costs only its own message a try, and a group without a limit never gives up', async (world) => {
  const { log, drained, values, status } = world;
  await log.appendAll([
    { stream: 'clash', values: ['clash/a', 'clash/taken', 'clash/b'] },
    { stream: 'clash/taken', values: [0] },
  ]);
  log.consume<string>('clash', { streams: 'clash', tries: 1 }, ({ value }) => [
    { stream: value, values: [value], expected: '-1' },
  ]);
  await drained('clash');
  const letters = await values<{ value: string }>('dead/clash');
  assert.equal(
    [letters.map(({ value }) => value), await values('clash/*')],
    [['clash/taken'], [0, 'clash/a', 'clash/b']],
  );

  log.consume('endless', { streams: 'clash', tries: 0, backoffMs: 0 }, () => ({ ok: true }) as never);
  await untilTrue('further tries', async () => ((await status('endless')).behind?.[0]?.failures ?? 0) > 1);
});

test('results that a proxy finds too large are sent in smaller parts, and fail nothing', async (world) => {
  const { drained, values } = world;
  const { log, sent } = aWorker(world, {
    intercept: async ({ body }, send) => (body.appends?.length > 2 ? new Response('', { status: 413 }) : send()),
  });
  await log.stream('bulky').append(numbers(9));
  log.consume('bulky', { streams: 'bulky', tries: 1 }, ({ value }) => [{ stream: `bulky/${value}`, values: [value] }]);
  await drained('bulky');
  assert.equal([await values('bulky/*'), sent('fail')], [numbers(9), []]);
});

test('a result without values is left out', async ({ log, drained, values }) => {
  await log.stream('baskets').append([[], ['tea']]);
  log.consume<string[]>('baskets', { streams: 'baskets' }, ({ value }) => [{ stream: 'items', values: value }]);
  await drained('baskets');
  assert.equal(await values('items'), ['tea']);
});

test('results for which there is no room wait, and fail nothing', async (world) => {
  const { drained, values, status } = world;
  let isFull = true;
  const refusal = { code: 'STREAM_LIMIT', error: 'Too many streams', outcome: 'not_done' };
  const { log, notices, sent } = aWorker(world, {
    intercept: async ({ action, body }, send) =>
      action === 'ack' && isFull && body.appends.length > 0 ? Response.json(refusal, { status: 409 }) : send(),
  });
  await log.stream('roomless').append([1]);
  const first = log.consume('roomless', { streams: 'roomless' }, copyTo('room'));
  await untilTrue('the notice', () =>
    notices.join().includes('the results of roomless wait for room: Too many streams'),
  );
  await first.stop();
  assert.equal((await status('roomless')).behind, [{ stream: 'roomless', lag: 1, worker: null, failures: 0 }]);
  let calls = 0;
  notices.length = 0;
  log.consume('roomless', { streams: 'roomless' }, (message) => (++calls ? copyTo('room')(message) : []));
  await untilTrue('another notice', () => notices.length > 0);
  isFull = false;
  await drained('roomless');
  assert.equal([await values('room'), calls, sent('fail')], [[1], 1, []]);
});

test('a dead letter says what was thrown', async ({ log, drained, values }) => {
  const withoutMessage = (error: Error) => Object.assign(error, { message: '' });
  const thrown = [
    { status: 410 },
    new TypeError('fetch failed', {
      cause: withoutMessage(new AggregateError([new Error('connect ECONNREFUSED')], 'any')),
    }),
    new Error('é'.repeat(300)),
    withoutMessage(new RangeError('any')),
    null,
  ];
  await log.stream('reasons').append(numbers(thrown.length));
  log.consume<number>('reasons', { streams: 'reasons', tries: 2, backoffMs: 0 }, ({ value }) =>
    Promise.reject(thrown[value]),
  );
  await drained('reasons');
  assert.equal(
    (await values<{ error: string }>('dead/reasons')).map(({ error }) => error),
    [
      '{"status":410}',
      'fetch failed: AggregateError: connect ECONNREFUSED',
      `${'é'.repeat(126)}…`,
      'RangeError',
      'null',
    ],
  );
});

test('a refused dead letter is reported, and the worker goes on', async ({ log, cluster, notices }) => {
  const headers = { 'Stream-Closed': 'true' };
  await callAt(cluster.node(1), '/v1/stream/dead/shut', { method: 'PUT', body: '', headers });
  await log.stream('shut/a').append(['fails']);
  const gate = aGate();
  log.consume('shut', { streams: 'shut/*', tries: 2, backoffMs: 0 }, ({ value }) =>
    value === 'fails' ? Promise.reject(value) : gate.open(),
  );
  await untilTrue('the notice', () => notices.some((text) => text.includes('"dead/shut" is closed')));
  await log.stream('shut/b').append(['works']);
  await gate.opened;
});

Consumers.run();
