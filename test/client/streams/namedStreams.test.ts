/** Named streams through the client, at a cluster of three nodes. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Envelope } from '../../../client/node.ts';
import { tokensFor } from '../../support/nodeCalls.ts';
import { slow } from '../../support/seeds.ts';
import { largeWrites } from '../../support/testCluster.ts';
import { untilTrue } from '../../support/waiting.ts';
import { all, failureOf } from '../outcomes.ts';
import { clientTests } from '../world.ts';

const Streams = suite('client: named streams');
const test = clientTests(Streams, largeWrites);

const valuesOf = async <V>(messages: AsyncIterable<Envelope<V>>): Promise<V[]> =>
  (await all(messages)).map(({ value }) => value);
const numbers = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);

test('appends that are not awaited keep their order, share a write, and fail one by one', async ({
  client,
  values,
}) => {
  let writes = 0;
  const counting: typeof fetch = (url, init) => {
    if (`${url}`.includes('/v1/append')) writes++;
    return fetch(url, init);
  };
  const { log } = client({ fetch: counting });
  const stream = log.stream<unknown>('unawaited');
  const burst = ['x'.repeat(200_000), ...numbers(0, 500)];
  const offsets = await Promise.all(burst.map((value) => log.session().stream('unawaited').append([value])));
  assert.equal(await values('unawaited'), burst);
  assert.equal([writes, offsets], [2, (await all(stream.read())).map(({ offset }) => offset)]);

  const refused = { stream: 'no/*', values: ['refused'] };
  const outcomes = await Promise.allSettled([
    stream.append(['a']),
    stream.append(['b']),
    log.appendAll([{ stream: 'unawaited', values: ['refused'] }, refused]),
    stream.append(['aborted'], { signal: AbortSignal.abort() }),
    stream.append(['c']),
  ]);
  assert.is(`${outcomes.map(({ status }) => status)}`, 'fulfilled,fulfilled,rejected,rejected,fulfilled');
  assert.equal((await values('unawaited')).slice(burst.length), ['a', 'b', 'c']);
});

test('appends and reads JSON and bytes, alone and by prefix', async ({ log, cluster }) => {
  const name = 'mixed/té ?#%&';
  const values = [null, false, 0, '', [1, [2]], { text: 'two\nlines 🍵' }];
  const tail = await log.stream(name, { keep: true }).append(values);
  const bytes = [Uint8Array.from(numbers(0, 256)), new Uint8Array(700_000).fill(255)];
  await log.stream('mixed/bytes').append(bytes);
  await log.stream('mixedUp').append(['not below the prefix']);
  const read = await all(log.stream(name).read());
  assert.equal([read.map(({ value }) => value), read.at(-1)?.offset], [values, tail]);
  assert.equal(await valuesOf(log.stream(name).read({ after: read[3]?.offset })), values.slice(4));
  assert.equal(await valuesOf(log.stream(name).read({ after: 'first' })), values);
  assert.equal(await valuesOf(log.stream(name).read({ after: 'now' })), []);
  assert.equal(await valuesOf(log.stream('mixed/bytes').read()), bytes);
  const elsewhere = connect(cluster.node(1).url, { bookmark: log.bookmark });
  assert.equal(await valuesOf(elsewhere.stream('mixed/*').read()), [...values, ...bytes]);
  assert.ok(Number(log.bookmark.split('@')[1]) >= Number.parseInt(tail, 10));
  const head = await fetch(`${cluster.node(1).url}/v1/stream/${encodeURIComponent(name)}`, { method: 'HEAD' });
  assert.is(head.headers.get('stream-keep'), 'true');
});

slow(test)('reads forwards and backwards over several pages', async ({ log }) => {
  const stream = log.stream<[number, string]>('long');
  await stream.append(numbers(0, 2_500).map((n) => [n, 'x'.repeat(1_200)]));
  const messages = await all(stream.read());
  assert.equal(
    messages.map(({ value }) => value[0]),
    numbers(0, 2_500),
  );
  assert.equal(await all(stream.read({ last: 1_500 })), messages.slice(-1_500));
  assert.equal(await all(stream.read({ last: 3, before: messages[10]?.offset })), messages.slice(7, 10));
  assert.equal(await all(stream.read({ last: 50, before: messages[2]?.offset })), messages.slice(0, 2));
});

test('refuses what cannot be done, and says why', async ({ log }) => {
  const stream = log.stream('refusing');
  const tail = await stream.append([1], { key: 'refusing-1', expected: '-1' });
  assert.is(await stream.append([1], { key: 'refusing-1', expected: '-1' }), tail);
  const calls: readonly (readonly [string, () => Promise<unknown>])[] = [
    ['KEY_REUSED', () => stream.append([2], { key: 'refusing-1' })],
    ['STREAM_CONFLICT', () => stream.append([new Uint8Array(1)])],
    ['PARAMETER_INVALID', () => stream.append([])],
    ['PARAMETER_INVALID', () => log.stream('refusing/*').append([1])],
    ['STREAM_NAME_INVALID', () => log.stream('refusing/*').delete()],
    ['PARAMETER_INVALID', () => all(stream.read({ after: 'soon' }))],
    ['PARAMETER_INVALID', () => all(stream.read({ after: tail, last: 1 }))],
    ['PARAMETER_INVALID', () => all(stream.read({ before: tail }))],
    ['STREAM_NOT_FOUND', () => all(log.stream('missing').follow())],
    ['STREAM_NOT_FOUND', () => log.stream('missing').delete()],
  ];
  for (const [code, call] of calls) assert.is((await failureOf(call())).code, code, String(call));
  assert.equal(await valuesOf(stream.read()), [1]);
});

test('lets exactly one writer win each ledger race, and the loser changes neither account', async ({
  log,
  cluster,
}) => {
  const writers = [1, 3].map((id) => connect(cluster.node(id).url));
  let tail = await log.stream('accounts/checking').append([200]);
  for (let round = 0; round < 20; round++) {
    const appends = [
      { stream: 'accounts/savings', values: [10] },
      { stream: 'accounts/checking', values: [-10], expected: tail },
    ];
    const results = await Promise.allSettled(writers.map((writer) => writer.appendAll(appends)));
    const won = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    const lost = results.flatMap((result) => (result.status === 'rejected' ? [{ ...result.reason }] : []));
    tail = won[0]?.[1] ?? '';
    assert.equal(
      lost.map(({ code, outcome, stream, tail }) => [code, outcome, stream, tail]),
      [['OFFSET_CONFLICT', 'not_done', 'accounts/checking', tail]],
    );
  }
  assert.equal(await valuesOf(log.stream('accounts/checking').read()), [200, ...Array(20).fill(-10)]);
  assert.equal(await valuesOf(log.stream('accounts/savings').read()), Array(20).fill(10));
});

test('tells a follower that its stream was deleted, replaced or closed', async ({ log, cluster }) => {
  const stream = log.stream('changing');
  const pastFirst = async () => {
    const follower = stream.follow()[Symbol.asyncIterator]();
    await follower.next();
    return follower;
  };
  await stream.append(['old']);
  const [deleted, replaced] = [await pastFirst(), await pastFirst()];
  await stream.delete();
  assert.is((await failureOf(deleted.next())).code, 'STREAM_NOT_FOUND');
  await stream.append(['new']);
  assert.is((await failureOf(replaced.next())).code, 'STREAM_REPLACED');
  const following = valuesOf(stream.follow());
  await fetch(`${cluster.node(1).url}/v1/stream/changing`, {
    method: 'POST',
    headers: { 'Stream-Closed': 'true' },
  });
  assert.equal(await following, ['new']);
});

test('deletes once when the answer is lost, and spares a newer stream of the same name', async ({ log, client }) => {
  const stream = log.stream('reborn');
  await stream.append(['old']);
  let deletes = 0;
  const { log: lossy } = client({
    fetch: async (url, init) => {
      const response = await fetch(url, init);
      if (init?.method !== 'DELETE' || ++deletes > 1) return response;
      await stream.append(['new']);
      throw new Error('the answer was lost');
    },
  });
  await lossy.stream('reborn').delete();
  assert.ok(deletes > 1);
  assert.equal(await valuesOf(stream.read()), ['new']);
});

test(
  'loses and doubles nothing when the leader is killed under a writer and two followers',
  async ({ cluster, client }) => {
    const { leader } = cluster;
    let isPolling = false;
    const writer = client({ first: leader });
    const reader = client({
      first: leader,
      fetch: (url, init) => {
        isPolling ||= String(url).startsWith(`${leader.url}/`) && String(url).includes('long-poll');
        return fetch(url, init);
      },
    });
    const stream = writer.log.stream<number>('killed/counter');
    let tail = await stream.append([0]);
    const seen: number[][] = [[], []];
    const following = ['killed/counter', 'killed/*'].map(async (name, i) => {
      for await (const { value } of reader.log.stream<number>(name).follow()) seen[i]?.push(value);
    });
    await untilTrue('a long poll at the leader', () => isPolling);
    for (const n of numbers(1, 20)) {
      const appending = stream.append([n], { expected: tail });
      if (n === 10) await new Promise(setImmediate).then(() => leader.kill());
      tail = await appending;
    }
    await untilTrue('the followers to see the last value', () => seen.every((values) => values.includes(19)));
    assert.equal([...seen, await valuesOf(stream.read())], Array(3).fill(numbers(0, 20)));
    await reader.log.close();
    await Promise.all(following);
  },
  {},
);

test(
  'keeps following through long polls that end empty, and sees a stream appear below its prefix',
  async ({ log, client }) => {
    let emptyPolls = 0;
    const { log: reader } = client({
      fetch: async (url, init) => {
        const response = await fetch(url, init);
        if (response.status === 204) emptyPolls++;
        return response;
      },
    });
    const next = reader.stream('quiet/*').follow({ after: 'now' })[Symbol.asyncIterator]().next();
    await untilTrue('two empty polls', () => emptyPolls >= 2);
    const offset = await log.stream('quiet/room').append(['at last']);
    const { time, ...message } = (await next).value;
    assert.equal(message, { stream: 'quiet/room', offset, value: 'at last' });
    assert.instance(time, Date);
  },
  { nodes: 1, http: { limits: { longPollMs: 20 } } },
);

const [guarded, token = ''] = tokensFor(['read:chat/', 'write:chat/']);

test(
  'works with a token for one prefix, and is refused everything else',
  async ({ client }) => {
    const { log } = client({ auth: token });
    const [room, secret] = [log.stream('chat/tea'), log.stream('secret')];
    const after = await room.append([1]);
    const live = log.stream('chat/*').follow({ after })[Symbol.asyncIterator]().next();
    await log.appendAll([{ stream: 'chat/tea', values: [2] }]);
    assert.is((await live).value.value, 2);
    const denied = [
      log.appendAll(['chat/tea', 'secret'].map((stream) => ({ stream, values: [3] }))),
      secret.delete(),
      all(secret.read()),
      all(secret.follow()),
      all(log.stream('*').read()),
    ];
    for (const { code } of await Promise.all(denied.map(failureOf))) assert.is(code, 'RIGHT_MISSING');
    assert.equal([await valuesOf(room.read()), await valuesOf(room.read({ last: 1 }))], [[1, 2], [2]]);
    await room.delete();
  },
  guarded,
);

Streams.run();
