/** Replicated state through the client, at a real cluster of three nodes. */
import { rmSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { assign, createMachine } from 'xstate';
import { connect, type Log, type LogError, type Logic, type Replica } from '../../client/node.ts';
import { fromMachine } from '../../client/xstate.ts';
import { run } from '../command/running.ts';
import { longTimeouts, printNote, type RealCluster, until, untilTrue } from '../support/realCluster.ts';
import { SharedCluster } from '../support/sharedCluster.ts';
import { all, failureOf } from './outcomes.ts';

const Replicas = suite('client: replicas at real nodes');
const shared = new SharedCluster(Replicas, { env: longTimeouts });

const account: Logic<number, number> = {
  initial: 0,
  reduce: (sum, amount) => sum + amount,
  accepts: (sum, amount) => sum + amount >= 0,
};
const ones = (count: number): number[] => Array(count).fill(1);
const urlsOf = ({ nodes }: RealCluster): string[] => nodes.map(({ port }) => `http://127.0.0.1:${port}`);
const valuesIn = async <V>(log: Log<string>, name: string): Promise<V[]> =>
  (await all(log.stream<V>(name).read())).map(({ value }) => value);
function failure(replica: Replica<number, number>): Promise<LogError> {
  const errors: Error[] = [];
  replica.subscribe(
    () => {},
    (error) => errors.push(error),
  );
  return until('the replica to fail', () => errors[0] as LogError | undefined, 60_000);
}
const brief = ({ code, outcome }: LogError): string => `${code} ${outcome}`;

/** A client whose requests a test can watch and disturb. */
interface Watched {
  readonly log: Log<string>;
  readonly notices: string[];
  /** The status of each append that was answered. */
  readonly appends: number[];
  /** While this is set, long polls are held back until `resume`, so that replicas fall behind. */
  isHolding: boolean;
  readonly held: (() => void)[];
  resume(): void;
  /** Runs once, in place of the next append's request. */
  onAppend?: ((send: () => Promise<Response>) => Promise<Response>) | undefined;
}

function watched(cluster: RealCluster): Watched {
  const client: Watched = {
    notices: [],
    appends: [],
    isHolding: false,
    held: [],
    resume: () => {
      client.isHolding = false;
      for (const release of client.held) release();
    },
    log: connect(urlsOf(cluster), {
      notice: (text) => client.notices.push(text),
      fetch: async (url, init) => {
        if (client.isHolding && String(url).includes('long-poll'))
          await new Promise<void>((release) => client.held.push(release));
        if (!String(url).includes('/v1/append')) return fetch(url, init);
        const { onAppend = (send) => send() } = client;
        client.onAppend = undefined;
        const response = await onAppend(() => fetch(url, init));
        client.appends.push(response.status);
        return response;
      },
    }),
  };
  return client;
}

/** Opens a replica that learns of new events only when a send makes it catch up, or after `client.resume()`. */
async function stale<S, E>(client: Watched, stream: string, logic: Logic<S, E>): Promise<Replica<S, E>> {
  client.isHolding = true;
  const replica = await client.log.state(stream, logic);
  await untilTrue('a long poll', () => client.held.length > 0);
  return replica;
}

function test(name: string, body: (log: Log<string>, client: () => Watched, cluster: RealCluster) => Promise<void>) {
  Replicas(name, () =>
    shared.use(async (cluster) => {
      const clients: Watched[] = [];
      const client = (): Watched => clients[clients.push(watched(cluster)) - 1] as Watched;
      try {
        await body(client().log, client, cluster);
      } finally {
        await Promise.all(clients.map(({ log }) => log.close()));
        for (const { resume } of clients) resume();
      }
    }),
  );
}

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

test('starts a missing stream at the initial state, creates it as kept, and finds it later', async (log, client, cluster) => {
  const [writer, waiter] = [await log.state('missing', account), await client().log.state('missing', account)];
  assert.equal([writer.state, await writer.send(5), writer.state], [0, 5, 5]);
  await untilTrue('the other replica to find the stream', () => waiter.state === 5);
  const head = await fetch(`${urlsOf(cluster)[0]}/v1/stream/missing`, { method: 'HEAD' });
  assert.is(head.headers.get('stream-keep'), 'true');
});

test('sends to an empty stream and to a fork, and stops at a closed one', async (log, _, cluster) => {
  const node = cluster.node(1);
  const headers = { 'Content-Type': 'application/json' };
  await node.call('/v1/stream/empty', { method: 'PUT', headers });
  assert.is(await (await log.state('empty', account)).send(2), 2);
  await node.call('/v1/stream/fork', { method: 'PUT', headers: { 'Stream-Forked-From': '/v1/stream/empty' } });
  const fork = await log.state('fork', account);
  assert.is(await fork.send(3), 5);
  await node.call('/v1/stream/fork', { method: 'POST', headers: { 'Stream-Closed': 'true' } });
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
  assert.equal([error.code, error.cause, replica.state], ['REDUCE_FAILED', cause, 3]);
  assert.is(error.message, `the replica of poisoned failed at offset ${offset}: reduce threw Error: unlucky`);
  assert.ok(notices.includes(error.message));
  assert.is(await failure(replica), error, 'a late subscriber is told too');
  for (const call of [replica.send(1), log.state('poisoned', { initial: 0, reduce })])
    assert.is((await failureOf(call)).message, error.message);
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
  assert.equal([late.state, await valuesIn(log, 'reborn')], [1, [50]]);
});

test('stops when it or its client is closed, and says what became of each send', async (log, client) => {
  const own = client();
  const [replica, other] = [await own.log.state('closed', account), await own.log.state('closed', account)];
  await replica.send(1);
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

/** Opens a replica, and returns its state and the number of events that it folded to get there. */
async function started(log: Log<string>, stream: string, more: Partial<Logic<number, number>>): Promise<number[]> {
  const logic = counting({ ...account, ...more });
  const replica = await log.state(stream, logic);
  replica.close();
  return [replica.state, logic.folded];
}
function counting<S, E>(logic: Logic<S, E>): Logic<S, E> & { folded: number } {
  return {
    ...logic,
    folded: 0,
    reduce(state, event) {
      this.folded++;
      return logic.reduce(state, event);
    },
  };
}
const snapshotsOf = (log: Log<string>, stream: string, count: number): Promise<Record<string, unknown>[]> =>
  until(`${count} snapshots`, async () => {
    const found = await valuesIn<Record<string, unknown>>(log, `snapshots/${stream}`).catch(() => []);
    return found.length >= count ? found : undefined;
  });

test('has one of many replicas write a snapshot after each 1,000 events', async (log, client) => {
  const stream = log.stream('counted');
  await stream.append(ones(999));
  const [many, plain] = [client(), client()];
  const replicas = await Promise.all(ones(5).map(() => many.log.state('counted', { ...account, version: '1' })));
  const unversioned = await plain.log.state('counted', account);
  const offsets: string[] = [];
  for (const [round, count] of [1, 1_000].entries()) {
    offsets.push(await stream.append(ones(count)));
    await untilTrue('all replicas to try', () => many.appends.length >= replicas.length * (round + 1));
    assert.is(many.appends.filter((status) => status === 200).length, round + 1);
  }
  const snapshots = await snapshotsOf(log, 'counted', 2);
  assert.equal(Object.keys(snapshots[0] ?? {}), ['version', 'logId', 'streamId', 'offset', 'state']);
  assert.equal(
    snapshots.map(({ offset, state }) => [offset, state]),
    [
      [offsets[0], 1_000],
      [offsets[1], 2_000],
    ],
  );
  await untilTrue('the replica without a version', () => unversioned.state === 2_000);
  assert.equal([plain.appends, many.notices.filter((text) => text.startsWith('snapshots/'))], [[], []]);
  await stream.append([5]);
  assert.equal(await started(log, 'counted', { version: '1' }), [2_005, 1]);
  assert.equal(await started(log, 'counted', {}), [2_005, 2_001]);
});

test('uses a snapshot only if its version, log and stream match', async (log, client, cluster) => {
  const stream = log.stream('checked');
  const offset = await stream.append([1, 2]);
  await stream.append([4]);
  const { headers } = await fetch(`${urlsOf(cluster)[0]}/v1/stream/checked`, { method: 'HEAD' });
  // The state is wrong on purpose, to show when the snapshot is used.
  const good = { version: '1', logId: headers.get('log-id'), streamId: headers.get('stream-id'), offset, state: 100 };
  const changes = [{ version: '0' }, { logId: 'other' }, { streamId: '1' }, { offset: offset.replace('0', '9') }];
  for (const bad of [null, 'text', ...changes.map((change) => ({ ...good, ...change }))]) {
    await log.stream('snapshots/checked').append([good, bad]);
    assert.equal(await started(log, 'checked', { version: '1' }), [7, 3], JSON.stringify(bad));
  }
  await log.stream('snapshots/checked').append([good]);
  assert.equal(await started(log, 'checked', { version: '1' }), [104, 1]);
  const { log: own, notices } = client();
  assert.equal(await started(own, 'checked', { version: '1', load: () => JSON.parse('') }), [7, 3]);
  assert.match(notices.join(), /snapshots\/checked: .*JSON/);
  await stream.delete();
  assert.equal(await started(log, 'checked', { version: '1' }), [0, 0]);
  await stream.append([9]);
  assert.equal(await started(log, 'checked', { version: '1' }), [9, 1]);
});

test('writes snapshots again after their stream was deleted', async (log, client) => {
  const own = client();
  await own.log.state('uncached', { ...account, version: '1' });
  for (const round of [1, 2, 3]) {
    await log.stream('uncached').append(ones(1_000));
    await untilTrue('an attempt', () => own.appends.length === round);
    if (round === 1) await log.stream('snapshots/uncached').delete();
  }
  assert.equal(await started(log, 'uncached', { version: '1' }), [3_000, 0]);
});

test('only reports a snapshot that cannot be written', async (log, client) => {
  await log.stream('unsaved').append(ones(1_000));
  for (const [save, reason] of [
    [() => JSON.parse(''), /JSON/],
    [() => 'x'.repeat(5_000_000), /large/i],
  ] as const) {
    const { log: own, notices } = client();
    const replica = await own.state('unsaved', { ...account, version: '1', save });
    const notice = await until('a notice', () => notices.find((text) => text.startsWith('snapshots/unsaved: ')));
    assert.match(notice, reason);
    assert.is(await replica.send(0), 1_000);
  }
});

test('runs an XState machine, through a snapshot to its final state', async (log) => {
  const machine = createMachine({
    context: { count: 0 },
    on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
    initial: 'open',
    states: { open: { on: { finish: 'finished' } }, finished: { type: 'final' } },
  });
  const logic = fromMachine(machine, '1');
  await log.stream('machine').append(Array(1_000).fill({ type: 'add' }));
  const first = await log.state('machine', logic);
  await snapshotsOf(log, 'machine', 1);
  const counted = counting(logic);
  const second = await log.state('machine', counted);
  assert.equal([counted.folded, second.state.context, second.state.matches('open')], [0, { count: 1_000 }, true]);
  assert.is((await second.send({ type: 'finish' })).status, 'done');
  assert.is((await failureOf(first.send({ type: 'add' }))).code, 'EVENT_REFUSED');
});

test('fails when unread events were trimmed, and replaces a trimmed snapshot', async (log, client, cluster) => {
  const offset = await log.stream('trimmed').append([1]);
  const lagging = client();
  const replica = await stale(lagging, 'trimmed', account);
  await log.stream('trimmed').append([2]);
  await log.stream('kept', { keep: true }).append(ones(1_000));
  await started(log, 'kept', { version: '1' });
  await snapshotsOf(log, 'kept', 1);
  await log.append('the old start');
  const { id } = await log.append('the new start');
  assert.is((await cluster.node(1).call('/cluster', { method: 'PATCH', body: `{"first_id":${id}}` })).status, 200);
  await log.stream('trimmed').append([4]);
  lagging.resume();
  const error = await failure(replica);
  assert.equal([error.code, error.message.includes(offset), replica.state], ['OFFSET_GONE', true, 1]);
  assert.is((await failureOf(log.state('trimmed', account))).code, 'OFFSET_GONE');
  const restarted = client();
  assert.equal(await started(restarted.log, 'kept', { version: '1' }), [1_000, 1_000]);
  await restarted.log.close(); // This waits for the snapshot.
  assert.equal(await started(log, 'kept', { version: '1' }), [1_000, 0]);
});

test('keeps the sum and never overdraws while leaders are killed under concurrent transfers', async (log, client, cluster) => {
  const names = ['a', 'b', 'c', 'd'].map((name) => `bank/${name}`);
  const logic = { ...account, version: '1' };
  // Each account is a few events short of a snapshot, so snapshots are written in the middle of the transfers.
  await log.appendAll(names.map((stream) => ({ stream, values: [50, ...Array(979).fill(0)], keep: true })));
  const counts = { done: 0, refused: 0 };
  let isOver = false;
  const tellers = ones(4).map(async (_, teller) => {
    const { log: own } = client();
    const accounts = await Promise.all(names.map((name) => own.state(name, logic)));
    for (let i = teller; !isOver; i++) {
      const [from, to] = [accounts[i % 4], accounts[(i + 1 + (i % 3)) % 4]] as [
        Replica<number, number>,
        Replica<number, number>,
      ];
      const amount = 1 + ((i * 37) % 60);
      try {
        await own.sendAll(
          [
            [from, -amount],
            [to, amount],
          ],
          { timeoutMs: 120_000 },
        );
        counts.done++;
      } catch (error) {
        if ((error as LogError).code !== 'EVENT_REFUSED') throw error;
        counts.refused++;
      }
    }
    return accounts;
  });
  const progress = (): Promise<unknown> => {
    const goal = counts.done + 30;
    return Promise.race([untilTrue('30 transfers', () => counts.done >= goal, 90_000), ...tellers]);
  };
  try {
    for (const _ of [1, 2]) {
      await progress();
      const leader = await cluster.leader();
      await leader.kill();
      await progress();
      leader.start();
      await cluster.ready();
    }
  } finally {
    isOver = true;
  }
  const replicas = await Promise.all(tellers);
  printNote(`${counts.done} transfers, ${counts.refused} refused`);
  const histories = await Promise.all(names.map((name) => valuesIn<number>(log, name)));
  assert.is(histories.flat().length, 4 * 980 + 2 * counts.done, 'each transfer is in the log once');
  assert.is(histories.flat().reduce(account.reduce), 200);
  assert.ok(counts.refused > 0);
  for (const [i, history] of histories.entries()) {
    const name = names[i] as string;
    let balance = 0;
    for (const amount of history) {
      balance += amount;
      assert.ok(balance >= 0, `${name} was overdrawn`);
    }
    await untilTrue('all replicas to agree', () => replicas.every((accounts) => accounts[i]?.state === balance));
    await snapshotsOf(log, name, 1);
    const [state, folded = 0] = await started(log, name, { version: '1' });
    assert.equal([state, folded < 1_000], [balance, true]);
    assert.equal(await started(log, name, {}), [balance, history.length]);
  }
});

// This test comes last, because it destroys the cluster.
test('fails when a rescue has lost its events, and when the log is replaced', async (log, client, cluster) => {
  const survivor = cluster.node(1);
  await log.appendAll(['rescued', 'untouched'].map((stream) => ({ stream, values: [1] })));
  assert.is((await survivor.call('/v1/stream/rescued')).status, 200);
  await survivor.kill();
  const offset = await log.stream('rescued').append([2]);
  const [following, untouched] = [await log.state('rescued', account), await log.state('untouched', account)];
  const sending = await stale(client(), 'rescued', account);
  await Promise.all([cluster.kill(2), cluster.kill(3)]);
  const { PEERS = '', CLUSTER_SECRET = '' } = survivor.env;
  const rescue = (...more: string[]) =>
    run(urlsOf(cluster), ['rescue', survivor.dataDir, ...more], { env: { PEERS, CLUSTER_SECRET } });
  const { err } = await rescue();
  assert.is((await rescue('--last-id', /up to (\d+)/.exec(err)?.[1] ?? '0')).code, 0, err);
  survivor.start();
  for (const { code, message } of [await failureOf(sending.send(1)), await failure(following)])
    assert.match(
      `${code}: ${message}`,
      new RegExp(`^STREAM_REPLACED: .* at offset ${offset}: the stream was cut back`),
    );
  assert.is(await untouched.send(1), 2);

  await survivor.kill();
  for (const { dataDir } of cluster.nodes) rmSync(dataDir, { recursive: true });
  cluster.start();
  const { code, message } = await failure(untouched);
  assert.match(`${code}: ${message}`, /^LOG_REPLACED: .* at offset \d+_/);
});

Replicas.run();
