/** Named streams through the client, at a real cluster of three nodes and at nodes of older releases. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Envelope, type Log, type Options } from '../../client/node.ts';
import { makeToken } from '../../http/auth/tokenFile.ts';
import {
  longTimeouts,
  printNote,
  type RealCluster,
  type RealNode,
  untilTrue,
  withCluster,
} from '../support/realCluster.ts';
import { SharedCluster } from '../support/sharedCluster.ts';
import { all, failureOf } from './outcomes.ts';

const Streams = suite('client: named streams at real nodes');
/** Long polls end quickly at this node only. */
const impatientId = 2;
const shared = new SharedCluster(Streams, {
  cables: true,
  env: longTimeouts,
  envOf: (id) => (id === impatientId ? { LONG_POLL_MS: '1000' } : {}),
});

const urlOf = ({ port }: RealNode): string => `http://127.0.0.1:${port}`;
const valuesOf = async <V>(messages: AsyncIterable<Envelope<V>>): Promise<V[]> =>
  (await all(messages)).map(({ value }) => value);
const numbers = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);

const inCluster = (test: (log: Log<string>, cluster: RealCluster) => Promise<void>) => (): Promise<void> =>
  shared.use(async (cluster) => {
    const log = connect(cluster.nodes.map(urlOf));
    await test(log, cluster).finally(() => log.close());
  });

/** A client that starts at `first`, because the health of the other nodes is hidden until it has sent a request. */
function clientAt(cluster: RealCluster, first: RealNode, options: Options = {}) {
  const asked: string[] = [];
  const log = connect(cluster.nodes.map(urlOf), {
    ...options,
    fetch: (url, init) => {
      if (!String(url).endsWith('/health')) asked.push(String(url));
      const isHidden = asked.length === 0 && !String(url).startsWith(`${urlOf(first)}/`);
      return isHidden ? Promise.reject(new Error('hidden')) : fetch(url, init);
    },
  });
  return { log, isPolling: () => asked.some((url) => url.startsWith(`${urlOf(first)}/`) && url.includes('long-poll')) };
}

Streams(
  'appends and reads JSON and bytes, alone and by prefix',
  inCluster(async (log, cluster) => {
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
    const elsewhere = connect(urlOf(cluster.node(1)), { bookmark: log.bookmark });
    assert.equal(await valuesOf(elsewhere.stream('mixed/*').read()), [...values, ...bytes]);
    assert.ok(Number(log.bookmark.split('@')[1]) >= Number.parseInt(tail, 10));
    const head = await fetch(`${urlOf(cluster.node(1))}/v1/stream/${encodeURIComponent(name)}`, { method: 'HEAD' });
    assert.is(head.headers.get('stream-keep'), 'true');
  }),
);

Streams(
  'reads forwards and backwards over several pages',
  inCluster(async (log) => {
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
  }),
);

Streams(
  'refuses what cannot be done, and says why',
  inCluster(async (log) => {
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
  }),
);

Streams(
  'lets exactly one writer win each ledger race, and the loser changes neither account',
  inCluster(async (log, cluster) => {
    const writers = [1, 3].map((id) => connect(urlOf(cluster.node(id))));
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
  }),
);

Streams(
  'tells a follower that its stream was deleted, replaced or closed',
  inCluster(async (log, cluster) => {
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
    await fetch(`${urlOf(cluster.node(1))}/v1/stream/changing`, {
      method: 'POST',
      headers: { 'Stream-Closed': 'true' },
    });
    assert.equal(await following, ['new']);
  }),
);

Streams(
  'deletes once when the answer is lost, and spares a newer stream of the same name',
  inCluster(async (log, cluster) => {
    const stream = log.stream('reborn');
    await stream.append(['old']);
    let deletes = 0;
    const lossy = connect(cluster.nodes.map(urlOf), {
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
  }),
);

Streams(
  'loses and doubles nothing when the leader is killed under a writer and two followers',
  inCluster(async (_, cluster) => {
    const leader = await cluster.leader();
    const [writer, reader] = [clientAt(cluster, leader), clientAt(cluster, leader)];
    const stream = writer.log.stream<number>('killed/counter');
    let tail = await stream.append([0]);
    const seen: number[][] = [[], []];
    const following = ['killed/counter', 'killed/*'].map(async (name, i) => {
      for await (const { value } of reader.log.stream<number>(name).follow()) seen[i]?.push(value);
    });
    await untilTrue('a long poll at the leader', reader.isPolling);
    for (const n of numbers(1, 60)) {
      const appending = stream.append([n], { expected: tail });
      if (n === 30) await new Promise(setImmediate).then(() => cluster.kill(leader.id, 'SIGKILL'));
      tail = await appending;
    }
    await untilTrue('the followers to see the last value', () => seen.every((values) => values.includes(59)), 30_000);
    assert.equal([...seen, await valuesOf(stream.read())], Array(3).fill(numbers(0, 60)));
    await reader.log.close();
    await Promise.all(following);
  }),
);

Streams(
  'keeps following through long polls that end empty, and sees a stream appear below its prefix',
  inCluster(async (log, cluster) => {
    let emptyPolls = 0;
    const reader = connect(urlOf(cluster.node(impatientId)), {
      fetch: async (url, init) => {
        const response = await fetch(url, init);
        if (response.status === 204) emptyPolls++;
        return response;
      },
    });
    const next = reader.stream('quiet/*').follow({ after: 'now' })[Symbol.asyncIterator]().next();
    await untilTrue('two empty polls', () => emptyPolls >= 2);
    const offset = await log.stream('quiet/room').append(['at last']);
    assert.equal((await next).value, { stream: 'quiet/room', offset, value: 'at last' });
    await reader.close();
  }),
);

for (const fault of ['dropAll', 'pause'] as const)
  Streams(
    `moves a waiting follower away from a node that stops delivering (${fault})`,
    inCluster(async (_, cluster) => {
      const notices: string[] = [];
      const { log, isPolling } = clientAt(cluster, cluster.node(1), { notice: (text) => notices.push(text) });
      const stream = connect(urlOf(cluster.node(3))).stream(fault);
      await stream.append(['before']);
      const next = log.stream(fault).follow({ after: 'now' })[Symbol.asyncIterator]().next();
      await untilTrue('a long poll', isPolling);
      const beganAt = Date.now();
      cluster[fault](1);
      await stream.append(['after']);
      assert.is((await next).value.value, 'after');
      printNote(`${fault}: ${Date.now() - beganAt} ms, ${notices.at(-1)}`);
      assert.match(notices.join(), 'switching to');
      await log.close();
    }),
  );

Streams('works with a token for one prefix, and is refused everything else', () =>
  withCluster(
    { nodes: 1, env: { ...longTimeouts, API_TOKEN: 'the-token-of-the-owner-of-this-log', API_TOKEN_FOR: 'all' } },
    async (cluster) => {
      const { token, line } = makeToken('chat', ['read:chat/', 'write:chat/']);
      writeFileSync(join(cluster.folder, 'tokens'), line);
      Object.assign(cluster.node(1).env, { TOKENS_FILE: join(cluster.folder, 'tokens') });
      cluster.start();
      await cluster.ready();
      const log = connect(urlOf(cluster.node(1)), { auth: token });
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
      await log.close();
    },
  ),
);

for (const release of ['0.1.0', '0.7.1'])
  Streams(`says that a node of release ${release} has no streams`, () =>
    withCluster({ nodes: 1 }, async (cluster) => {
      cluster.node(1).release = release;
      cluster.start();
      await cluster.ready();
      const stream = connect(urlOf(cluster.node(1))).stream('chat/tea');
      const calls = [stream.append([1]), stream.delete(), all(stream.read()), all(stream.follow())];
      const errors = await Promise.all(calls.map(failureOf));
      for (const { code, message } of errors) assert.match(`${code}: ${message}`, /^FORMAT_TOO_OLD: .*has no streams/);
      assert.is(errors[0]?.outcome, 'not_done');
    }),
  );

Streams.run();
