/** `consume()` at a cluster of three nodes. */
import { hostname } from 'node:os';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Append, Delivery } from '../../client/node.ts';
import type { TestClusterOptions } from '../../testing/cluster.ts';
import { bearer, callAt, tokensFor } from '../support/nodeCalls.ts';
import { slow } from '../support/seeds.ts';
import { largeWrites } from '../support/testCluster.ts';
import { pause, untilTrue } from '../support/waiting.ts';
import { all, failureOf } from './outcomes.ts';
import { type ClientOptions, clientTests, type World } from './world.ts';

const Consumers = suite('client: consumers');
const clientTest = clientTests(Consumers, largeWrites);

const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
/** Blocks the event loop, without using the CPU. */
const block = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
const never = new Promise<never>(() => {});

interface Request {
  /** `claim`, `renew`, `ack` or `fail`. */
  readonly action: string;
  readonly body: { appends: Append[]; error?: string };
  readonly key: string | null;
}
type Intercept = (request: Request, send: () => Promise<Response>) => Promise<Response>;

/** A client that records its calls to groups, without the retries of those that have a key. */
function aWorker({ client }: World, { intercept, ...options }: ClientOptions & { intercept?: Intercept } = {}) {
  const requests: Request[] = [];
  const recording: typeof fetch = (url, init) => {
    const [, action] = /\/v1\/groups\/[^/]+\/(\w+)/.exec(String(url)) ?? [];
    if (!action) return fetch(url, init);
    const key = new Headers(init?.headers).get('idempotency-key');
    const request = { action, key, body: JSON.parse(String(init?.body)) };
    if (!key || !requests.some((earlier) => earlier.key === key)) requests.push(request);
    return intercept ? intercept(request, () => fetch(url, init)) : fetch(url, init);
  };
  const sent = (name: string) => requests.filter(({ action }) => action === name);
  return { ...client({ ...options, fetch: recording }), sent };
}

interface Status {
  readonly lag: number;
  readonly leased: number;
  readonly lease_ms: number;
  readonly backoff_ms: number;
  readonly tries: number;
  readonly behind: readonly { worker: string | null; failures: number; error?: string }[];
}

function withGroups(world: World) {
  const status = async (group: string) =>
    (await callAt(world.cluster.node(2), `/v1/groups/${group}`)).json as unknown as Status;
  const drained = (group: string) => untilTrue(`${group} to catch up`, async () => (await status(group)).lag === 0);
  return { ...world, ...aWorker(world), status, drained };
}
const test = (
  name: string,
  run: (world: ReturnType<typeof withGroups>) => Promise<void>,
  own?: TestClusterOptions,
): void => clientTest(name, (world) => run(withGroups(world)), own);

/** A promise that the test resolves. */
function aGate<T = void>() {
  let open: (value: T) => void = () => {};
  const opened = new Promise<T>((resolve) => {
    open = resolve;
  });
  return { open, opened };
}
const copyTo =
  (stream: string) =>
  ({ value }: Delivery<unknown>): Append[] => [{ stream, values: [value] }];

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
  const { leases, backoffs, behind: _, ...summary } = await log.describeGroup('billing');
  assert.equal([leases.map(({ stream }) => stream), backoffs], [['orders/a', 'orders/b'], []]);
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
    await log.stream(group).append([0, 1, 2]);
    const before = sent('ack').length;
    const seen: number[] = [];
    log.consume<number>(group, { streams: group }, async ({ value }) => {
      if (name === 'expected') tail = (await all(log.stream(`${group}/*`).read())).at(-1)?.offset ?? '-1';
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

test('refused results fail the lease, and only the culprit becomes a dead letter', async (world) => {
  const { log, sent, drained, values } = world;
  await log.stream('names').append(['names/1', 'bad*name', 'names/2']);
  log.consume<string>('names', { streams: 'names', tries: 2, backoffMs: 0 }, ({ value }) => [
    { stream: value, values: [value] },
  ]);
  await drained('names');
  const letters = await values<{ value: string; error: string }>('dead/names');
  assert.equal(await values('names/*'), ['names/1', 'names/2']);
  assert.equal([letters.length, letters[0]?.value, sent('fail')[0]?.body.appends], [1, 'bad*name', []]);
  assert.match(letters[0]?.error ?? '', 'a stream name must be');
});

test('keep on a stream that is not kept is reported once, for appends and for results', async (world) => {
  const { log, notices, drained } = world;
  await log.appendAll(['plain/a', 'plain/b', 'toKeep'].map((stream) => ({ stream, values: [0] })));
  for (const value of [1, 2]) await log.stream('plain/a', { keep: true }).append([value]);
  log.consume('toKeep', { streams: 'toKeep' }, () => [{ stream: 'plain/b', values: [1], keep: true }]);
  await drained('toKeep');
  await log.close();
  assert.equal(
    notices.map((text) => text.split(',')[0]),
    ['plain/a', 'plain/b'].map((name) => `${name} was created without keep`),
  );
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

test('it renews by the time that was granted, not by the setting at its start', async (world) => {
  const { log, cluster, sent, drained } = world;
  log.consume('lowered', { streams: 'lowered', leaseMs: 600_000 }, () =>
    untilTrue('a renewal', () => sent('renew').length > 0),
  );
  await untilTrue('a claim', () => sent('claim').length > 0);
  await callAt(cluster.leader, '/v1/groups/lowered', { method: 'PUT', body: '{"streams":"lowered","lease_ms":1000}' });
  await log.stream('lowered').append([1]);
  await drained('lowered');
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

test('it renews a lease, even between handlers that never yield', async (world) => {
  let renewals = 0;
  const { log, sent } = aWorker(world, {
    intercept: ({ action }, send) => (action === 'renew' ? send().finally(() => renewals++) : send()),
  });
  await log.stream('slow').append(numbers(20));
  let [calls, sentBefore] = [0, 0];
  log.consume<number>('slow', { streams: 'slow', leaseMs: 1_000 }, async ({ value }) => {
    calls++;
    if (value === 0) {
      await world.cluster.advance(500);
      sentBefore = sent('renew').length;
    } else if (value === 19) {
      assert.ok(sent('renew').length > sentBefore, 'no renewal was sent');
      await untilTrue('the renewal', () => renewals > sentBefore);
      await world.cluster.advance(501);
    } else if (sent('renew').length === sentBefore) block(60);
  });
  await world.drained('slow');
  assert.equal([calls, sent('ack').length], [20, 1]);
});

test('a handler that takes too long fails, and what it returns later is dropped', async (world) => {
  const { log, sent, drained, values } = world;
  await log.stream('stuck').append([1, 2, 3]);
  const late = aGate<Append[]>();
  const signals: AbortSignal[] = [];
  log.consume('stuck', { streams: 'stuck', handlerMs: 200, backoffMs: 0 }, (message) => {
    if (message.value === 2 && signals.push(message.signal) === 1) return late.opened;
    if (message.value === 3) late.open([{ stream: 'stuckOut', values: ['late'] }]);
    return copyTo('stuckOut')(message);
  });
  await drained('stuck');
  assert.equal(await values('stuckOut'), [1, 2, 3]);
  assert.equal(
    sent('fail').map(({ body }) => [body.error, body.appends]),
    [['the handler took more than 200 ms', [{ stream: 'stuckOut', values: [1] }]]],
  );
  assert.equal([signals[0]?.reason.code, signals[1]?.aborted], ['TIMEOUT', false]);
});

test('a lost lease aborts the signal, and its results are dropped', async (world) => {
  const { cluster, status, drained, values } = world;
  const expired = aGate();
  const { log } = aWorker(world, {
    intercept: async ({ action }, send) => (action === 'renew' ? expired.opened.then(send) : send()),
  });
  await log.stream('lost').append([1, 2, 3]);
  let signal: AbortSignal | undefined;
  log.consume('lost', { streams: 'lost', leaseMs: 1_000, backoffMs: 0 }, (message) => {
    if (message.value !== 2 || signal) return copyTo('lostOut')(message);
    signal = message.signal;
    return never;
  });
  await untilTrue('the second message', () => !!signal);
  await cluster.advance(1_000);
  await untilTrue('the lease to run out', async () => (await status('lost')).behind[0]?.failures === 1);
  expired.open();
  await drained('lost');
  assert.equal([signal?.reason.code, await values('lostOut')], ['LEASE_LOST', [1, 2, 3]]);
});

test('an acknowledgement whose answer is lost is repeated with its key', async (world) => {
  const keys: unknown[] = [];
  const { log, notices } = aWorker(world, {
    intercept: async ({ action, key }, send) => {
      const response = await send();
      if (action === 'ack' && keys.push(key) === 1) throw new Error('the answer was lost');
      return response;
    },
  });
  await log.stream('twice').append([1]);
  const pool = log.consume('twice', { streams: 'twice' }, (message) => {
    void pool.stop();
    return copyTo('twiceOut')(message);
  });
  await pool.done;
  assert.ok(keys[0] && keys[0] === keys[1]);
  assert.equal([await world.values('twiceOut'), notices.filter((text) => text.startsWith('group'))], [[1], []]);
});

test('stop() and close() finish the current message, and give the others back', async (world) => {
  const { status, values } = world;
  await world.log.stream('stops').append([1, 2, 3, 4]);
  for (const [i, how] of ['stop', 'close'].entries()) {
    const { log } = aWorker(world);
    const [started, gate] = [aGate(), aGate()];
    // stop() also waits for an idle worker, whose claim gets a second of grace. close() stops the workers in the same way.
    const concurrency = how === 'stop' ? 2 : 1;
    const pool = log.session().consume('stops', { streams: 'stops', concurrency }, async (message) => {
      started.open();
      await gate.opened;
      return copyTo('stopsOut')(message);
    });
    await started.opened;
    const stopped = how === 'stop' ? pool.stop() : log.close();
    gate.open();
    await stopped;
    const { lag, leased, behind } = await status('stops');
    assert.equal([lag, leased, behind[0]?.failures, (await values('stopsOut')).length], [3 - i, 0, 0, i + 1]);
    await pool.done;
  }

  const { log } = aWorker(world);
  await log.consume('stops', { streams: 'stops' }, async () => {
    void log.close();
    for (const value of ['first', 'second']) await log.stream('duringClose').append([value]);
  }).done;
  assert.equal((await status('stops')).behind, [{ stream: 'stops', lag: 1, worker: null, failures: 0 }]);
  assert.equal(await values('duringClose'), ['first', 'second']);
  assert.throws(() => log.consume('stops', { streams: 'stops' }, () => {}), /the client was closed/);
});

test('stop() gives back a lease whose answer is on its way', async (world) => {
  const { log, sent } = aWorker(world, {
    intercept: async ({ action }, send) => {
      const response = await send();
      if (action === 'claim') void pool.stop();
      await pause(0);
      return response;
    },
  });
  await log.stream('onItsWay').append([1]);
  const pool = log.consume('onItsWay', { streams: 'onItsWay' }, () => Promise.reject(new Error('not to be called')));
  await pool.done;
  const { lag, leased } = await world.status('onItsWay');
  assert.equal([lag, leased, sent('ack').length, sent('fail')], [1, 0, 1, []]);
});

slow(test)('stop() and close() reject done if they cannot finish', async (world) => {
  const { log } = aWorker(world, {
    timeoutMs: 200,
    intercept: ({ action }, send) => (action === 'ack' ? Promise.reject(new Error('no network')) : send()),
  });
  await log.appendAll(
    ['unsent', 'deaf'].map((stream) => ({ stream, values: [1] })),
    { timeoutMs: 30_000 },
  );
  const unsent = log.consume('unsent', { streams: 'unsent' }, () => void unsent.stop());
  const { code, message } = await failureOf(unsent.done);
  assert.equal([code, message.includes('no network')], ['TIMEOUT', true]);

  const started = aGate<AbortSignal>();
  const deaf = log.consume('deaf', { streams: 'deaf' }, ({ signal }) => {
    started.open(signal);
    return never;
  });
  const signal = await started.opened;
  await log.close();
  assert.equal([(await failureOf(deaf.done)).code, signal.aborted], ['ABORTED', true]);
});

test('a missing group and bad options end it, without an unhandled rejection', async (world) => {
  const { log, cluster, sent, notices } = world;
  const pool = log.consume('doomed', { streams: 'doomed', concurrency: 2 }, () => {});
  await untilTrue('both claims', () => sent('claim').length >= 2);
  const codeOf = async (group: string, options: object) =>
    (await failureOf(log.consume(group, { streams: group, ...options }, () => {}).done)).code;
  assert.is(await codeOf('doomed', { streams: 'other' }), 'GROUP_DIFFERS');
  for (const options of [{ max: 0 }, { leaseMs: 1 }, { streams: '*' }])
    assert.is(await codeOf('bad', options), 'PARAMETER_INVALID');
  assert.is(await codeOf('a/b', {}), 'PARAMETER_INVALID');
  for (const options of [{ concurrency: 0 }, { concurrency: 1.5 }, { handlerMs: Number.NaN }])
    assert.throws(() => log.consume('bad', { streams: 'bad', ...options }, () => {}), /must be positive/);
  assert.throws(() => log.consume('..', { streams: 'bad' }, () => {}), /not a group name/);

  await callAt(cluster.node(1), '/v1/groups/doomed', { method: 'DELETE' });
  await untilTrue('the notice', () => notices.some((text) => text.startsWith('group doomed: Group not found')));
  assert.is((await failureOf(pool.stop())).code, 'GROUP_NOT_FOUND');
});

slow(test)(
  'a failover redelivers nothing, and an outage is waited out',
  async (world) => {
    const { cluster, drained, values } = world;
    const { log, notices } = aWorker(world, { first: cluster.leader, timeoutMs: 100 });
    const streams = numbers(4).map((i) => `steady/${i}`);
    const fill = (values: number[]) =>
      log.appendAll(
        streams.map((stream) => ({ stream, values })),
        { timeoutMs: 60_000 },
      );
    await fill(numbers(10));
    const gate = aGate();
    let calls = 0;
    log.consume('steady', { streams: 'steady/*', concurrency: 4, max: 3, leaseMs: 60_000 }, async (message) => {
      calls++;
      await gate.opened;
      return copyTo(message.stream.replace('steady', 'steadyOut'))(message);
    });
    await untilTrue('four leases', () => calls === 4);
    await cluster.leader.kill();
    gate.open();
    await cluster.settle();
    await drained('steady');

    await Promise.all(cluster.nodes.map((node) => node.kill()));
    const before = notices.length;
    await untilTrue('many retries', () => notices.length > before + 30);
    for (const node of cluster.nodes) await node.start();
    await cluster.settle();
    await fill([10]);
    await drained('steady');
    for (const i of numbers(4)) assert.equal(await values(`steadyOut/${i}`), numbers(11));
    assert.is(calls, 44);
  },
  {},
);

const [guarded, token = ''] = tokensFor(['read:in', 'write:in', 'write:dead/allowed']);

test(
  'a missing right rejects done, and leaves no lease behind',
  async ({ cluster, client }) => {
    const { log } = client({ auth: token });
    await log.stream('in').append([1]);
    for (const group of ['forbidden', 'allowed'])
      assert.is((await failureOf(log.consume(group, { streams: 'in' }, copyTo('out')).done)).code, 'RIGHT_MISSING');
    const { json } = await callAt(cluster.leader, '/v1/groups/allowed', { headers: bearer(token) });
    assert.equal([json.leased, json.behind], [0, [{ stream: 'in', lag: 1, worker: null, failures: 0 }]]);
  },
  guarded,
);

Consumers.run();
