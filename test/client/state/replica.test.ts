/** Replicated state through the client, at a cluster of three nodes: following and sending. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { callAt } from '../../support/nodeCalls.ts';
import { slow } from '../../support/seeds.ts';
import { untilTrue } from '../../support/waiting.ts';
import { failureOf } from '../outcomes.ts';
import { account, brief, failure, replicaTests, stale, valuesIn, type Watched } from './replicas.ts';

const Replicas = suite('client: replicas');
const test = replicaTests(Replicas);

test('folds what exists, then follows, and tells subscribers of each event', async (log) => {
  await log.stream('followed').append([1, 2]);
  const replica = await log.session().state('followed', account);
  assert.is(replica.state, 3);
  const [seen, early]: [number[], number[]] = [[], []];
  replica.subscribe((state) => seen.push(state));
  const unsubscribe = replica.subscribe((state) => {
    early.push(state);
    unsubscribe();
  });
  await log.stream('followed').append([4, -100]); // `accepts` guards only sends.
  await untilTrue('two events', () => seen.length === 2);
  assert.equal([seen, early, replica.state], [[7, -93], [7], -93]);
});

slow(test)(
  'starts a missing stream at the initial state, creates it as kept, and finds it later',
  async (log, client, cluster) => {
    const [writer, waiter] = [await log.state('missing', account), await client().log.state('missing', account)];
    assert.equal([writer.state, await writer.send(5), writer.state], [0, 5, 5]);
    await untilTrue('the other replica to find the stream', () => waiter.state === 5);
    const head = await fetch(`${cluster.urls[0]}/v1/stream/missing`, { method: 'HEAD' });
    assert.is(head.headers.get('stream-keep'), 'true');
  },
);

test('sends to an empty stream and to a fork, and stops at a closed one', async (log, _, cluster) => {
  const node = cluster.node(1);
  const headers = { 'Content-Type': 'application/json' };
  await callAt(node, '/v1/stream/empty', { method: 'PUT', headers });
  assert.is(await (await log.state('empty', account)).send(2), 2);
  await callAt(node, '/v1/stream/fork', { method: 'PUT', headers: { 'Stream-Forked-From': '/v1/stream/empty' } });
  const fork = await log.state('fork', account);
  assert.is(await fork.send(3), 5);
  await callAt(node, '/v1/stream/fork', { method: 'POST', headers: { 'Stream-Closed': 'true' } });
  assert.is(brief(await failureOf(fork.send(1))), 'STREAM_CLOSED not_done');
  assert.is((await log.state('fork', account)).state, 5);
});

test('runs its sends one at a time, in order, and goes on after a refusal', async (_, client) => {
  const { log, appends } = client();
  const replica = await log.state('queue', account);
  const sends = [replica.send(1), replica.send(-5), replica.send((sum) => sum * 10), replica.send(-11)];
  const results = await Promise.all(sends.map((send) => send.catch(brief)));
  assert.equal(results, [1, 'EVENT_REFUSED not_done', 11, 0]);
  assert.equal(
    [await valuesIn(log, 'queue'), appends],
    [
      [1, 10, -11],
      [200, 200, 200],
    ],
  );
});

test('rejects with what the command or the logic threw, and appends nothing', async (_, client) => {
  const { log, appends } = client();
  const thrown = new Error('no');
  const refuse = (): never => {
    throw thrown;
  };
  for (const logic of [
    { ...account, accepts: refuse },
    { ...account, reduce: refuse },
  ])
    assert.is(await failureOf((await log.state('throwing', logic)).send(1)), thrown);
  const replica = await log.state('throwing', account);
  assert.is(await failureOf(replica.send(refuse)), thrown);
  assert.instance(await failureOf(replica.send(undefined as never)), TypeError);
  // Readers would get a string, and fail.
  const dates = await log.state('throwing', { initial: 0, reduce: (_, date: Date) => date.getTime() });
  assert.match((await failureOf(dates.send(new Date()))).message, 'getTime');
  assert.equal(appends, []);
  assert.instance(await failureOf(log.state('throwing/*', account)), TypeError);
  assert.instance(await failureOf(client().log.sendAll([[replica, 1]])), TypeError);
});

test('catches up before it refuses, and decides exactly once more', async (log, client) => {
  await log.stream('late').append([0]);
  const replica = await stale(client(), 'late', account);
  await log.stream('late').append([10]);
  const decidedAt: number[] = [];
  const withdraw = (sum: number): number => {
    decidedAt.push(sum);
    return -10;
  };
  assert.is(await replica.send(withdraw), 0);
  assert.equal(decidedAt.splice(0), [0, 10]);
  const error = await failureOf(replica.send(withdraw));
  assert.equal([brief(error), error.stream, decidedAt], ['EVENT_REFUSED not_done', 'late', [0, 0]]);
});

test('decides again after a conflict, and may then refuse', async (log, client) => {
  await log.stream('raced').append([10]);
  const loser = client();
  const replica = await stale(loser, 'raced', account);
  await log.stream('raced').append([10]);
  assert.is(await replica.send((sum) => sum), 40);
  await log.stream('raced').append([-40]);
  assert.is(brief(await failureOf(replica.send(-1))), 'EVENT_REFUSED not_done');
  assert.equal(
    [await valuesIn(log, 'raced'), loser.appends],
    [
      [10, 10, 20, -40],
      [409, 200, 409],
    ],
  );
});

test('gives up at its timeout or signal, also while it waits for its turn', async (log, client) => {
  const loser = client();
  const replica = await loser.log.state('contested', account);
  const overtake: Watched['onAppend'] = async (send) => {
    loser.onAppend = overtake;
    await log.stream('contested').append([0]);
    return send();
  };
  loser.onAppend = overtake;
  const stop = new AbortController();
  const endless = failureOf(replica.send(1, { signal: stop.signal }));
  assert.is(brief(await failureOf(replica.send(1, { timeoutMs: 20 }))), 'TIMEOUT not_done');
  assert.is(brief(await failureOf(replica.send(1, { signal: AbortSignal.abort() }))), 'ABORTED not_done');
  await untilTrue('three conflicts', () => loser.appends.length >= 3);
  stop.abort();
  assert.is((await endless).code, 'ABORTED');
  assert.match((await failureOf(replica.send(1, { timeoutMs: 400 }))).code, /^(?:OFFSET_CONFLICT|TIMEOUT)$/);
  loser.onAppend = undefined;
  assert.is(await replica.send(7), 7);
});

test('appends once when the answer is lost, and resolves with the state after its own event', async (log, client) => {
  const lossy = client();
  const replica = await lossy.log.state('lossy', account);
  lossy.onAppend = async (send) => {
    await send();
    await log.stream('lossy').append([100]);
    throw new Error('the answer was lost');
  };
  assert.equal([await replica.send(1), replica.state, await valuesIn(log, 'lossy')], [1, 101, [1, 100]]);
});

test('sends to several streams at once or to none, in any order without a deadlock', async (log) => {
  const [a, b] = [await log.state('pair/a', account), await log.state('pair/b', account)];
  const error = await failureOf(
    log.sendAll([
      [a, 5],
      [b, -5],
    ]),
  );
  assert.equal([error.code, error.stream], ['EVENT_REFUSED', 'pair/b']);
  assert.is(
    (
      await failureOf(
        log.sendAll([
          [a, 1],
          [a, 1],
        ]),
      )
    ).code,
    'PARAMETER_INVALID',
  );
  await Promise.all([
    a.send(10),
    log.sendAll([
      [a, -7],
      [b, 7],
    ]),
    log.sendAll([
      [b, (sum) => -sum],
      [a, 7],
    ]),
  ]);
  assert.equal([a.state, b.state, await valuesIn(log, 'pair/*')], [10, 0, [10, -7, 7, -7, 7]]);
});

test('fails at the event for which reduce throws, and never skips it', async (log, client) => {
  const cause = new Error('unlucky');
  const reduce = (sum: number, amount: number): number => {
    if (amount === 13) throw cause;
    return sum + amount;
  };
  await log.stream('poisoned').append([1]);
  const { log: own, notices } = client();
  const replica = await own.state('poisoned', { initial: 0, reduce });
  const offset = await log.stream('poisoned').append([2, 13]);
  await log.stream('poisoned').append([4]);
  const error = await failure(replica);
  assert.equal([error.code, error.cause], ['REDUCE_FAILED', cause]);
  assert.throws(() => replica.state, /reduce threw Error: unlucky/);
  assert.is(error.message, `the replica of poisoned failed at offset ${offset}: reduce threw Error: unlucky`);
  assert.ok(notices.includes(error.message));
  assert.is(await failure(replica), error, 'a late subscriber is told too');
  for (const call of [replica.send(1), log.state('poisoned', { initial: 0, reduce })])
    assert.is((await failureOf(call)).message, error.message);
});

test('throws its failure at a subscriber that has no `failed`', async (log) => {
  await log.stream('unheard').append([1]);
  const replica = await log.state('unheard', account);
  await log.stream('unheard').delete();
  const error = await failure(replica);
  const uncaught = Promise.withResolvers<unknown>();
  process.setUncaughtExceptionCaptureCallback(uncaught.resolve);
  replica.subscribe(() => {});
  assert.is(await uncaught.promise.finally(() => process.setUncaughtExceptionCaptureCallback(null)), error);
});

test('fails when its stream is deleted, or created again', async (log, client) => {
  const stream = log.stream('reborn');
  const offset = await stream.append([1]);
  const following = await log.state('reborn', account);
  const [early, late] = [await stale(client(), 'reborn', account), await stale(client(), 'reborn', account)];
  await stream.delete();
  const errors = [await failure(following), await failureOf(early.send(1))];
  await stream.append([50]);
  errors.push(await failureOf(late.send(1)));
  assert.equal(errors.map(brief), [
    'STREAM_NOT_FOUND not_done',
    'STREAM_NOT_FOUND not_done',
    'STREAM_REPLACED not_done',
  ]);
  for (const { message } of errors) assert.match(message, `at offset ${offset}`);
  assert.equal(await valuesIn(log, 'reborn'), [50]);
});

test('stops when it or its client is closed, and says what became of each send', async (log, client) => {
  const own = client();
  const replica = await own.log.state('closed', account);
  await replica.send(1);
  const other = await own.log.state('closed', account);
  const told: unknown[] = [];
  replica.subscribe(
    (state) => told.push(state),
    (error) => told.push(error),
  );
  own.onAppend = (send) => {
    replica.close();
    return send();
  };
  const errors = await Promise.all([replica.send(2), replica.send(4)].map(failureOf));
  assert.equal(errors.map(brief), ['CLOSED done', 'CLOSED not_done']);
  await untilTrue('the other replica to follow', () => other.state === 3);
  await own.log.close();
  for (const call of [other.send(1), own.log.state('closed', account), own.log.sendAll([[other, 1]])])
    assert.is(brief(await failureOf(call)), 'CLOSED not_done');
  assert.equal([replica.state, told, await valuesIn(log, 'closed')], [1, [], [1, 2]]);
});

test('lets neither a reducer nor a caller change its state', async (log) => {
  type Deposits = { items: number[] };
  const pure = await log.state<Deposits, number>('frozen', {
    initial: { items: [] },
    reduce: ({ items }, amount) => ({ items: [...items, amount] }),
  });
  await pure.send(1);
  const afterSend = await pure.send(2);
  for (const { items } of [afterSend, pure.state]) assert.throws(() => items.reverse());

  const pushing = (state: Deposits, amount: number) => (state.items.push(amount) ? state : state);
  const strict = await log.state('pushed', { initial: { items: [] }, reduce: pushing });
  assert.instance(await strict.send(100).catch((error) => error), TypeError);
  const reduce = new Function('state', 'amount', 'state.sum += amount; return state') as () => { sum: number };
  const sloppy = await log.state<{ sum: number }, number>('pushed', { initial: { sum: 0 }, reduce });
  assert.match((await failureOf(sloppy.send(100))).message, 'reduce modifies its argument');
  assert.is((await failureOf(valuesIn(log, 'pushed'))).code, 'STREAM_NOT_FOUND');
});

test('appends a send with a key once, even if the state would refuse it now, and shows its offset', async (log, client) => {
  const replica = await log.state('keyed', account);
  assert.is(replica.offset, '-1');
  await replica.send(10, { key: 'in' });
  await replica.send((sum) => -sum, { key: 'out' });
  const other = await client().log.state('keyed', account);
  assert.is(await other.send(10, { key: 'in' }), 0);
  assert.is(await other.send((sum) => -sum - 1, { key: 'out' }), 0);
  assert.is((await failureOf(other.send(11, { key: 'in' }))).code, 'KEY_REUSED');
  assert.is((await failureOf(other.send(-1, { key: 'new' }))).code, 'EVENT_REFUSED');
  assert.is(await (await log.state('alsoKeyed', account)).send(() => 5, { key: 'out' }), 5);
  assert.equal(await valuesIn(log, 'keyed'), [10, -10]);
  for await (const { offset } of log.stream('keyed').read({ last: 1 })) assert.is(other.offset, offset);
});

Replicas.run();
