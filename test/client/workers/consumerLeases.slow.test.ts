/** `consume()` at a cluster of three nodes: how it keeps, loses and releases leases, and how it ends. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Append } from '../../../client/node.ts';
import { bearer, callAt, tokensFor } from '../../support/nodeCalls.ts';
import { sampled, slow } from '../../support/seeds.ts';
import { pause, untilTrue } from '../../support/waiting.ts';
import { failureOf } from '../outcomes.ts';
import { aGate, aWorker, copyTo, numbers, workerTests } from './workers.ts';

const Leases = sampled(suite('client: the leases of consumers'), 2);
const test = workerTests(Leases);

/** Blocks the event loop, without using the CPU. */
const block = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
const never = new Promise<never>(() => {});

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
  log.consume('stuck', { streams: 'stuck', handlerMs: 200, leaseMs: 1_000, backoffMs: 0 }, (message) => {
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
  await untilTrue('the lease to run out', async () => (await status('lost')).leased === 0);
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

Leases.run();
