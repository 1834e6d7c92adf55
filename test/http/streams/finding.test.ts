/** Finding streams by a part of their name, reading a prefix from its end, and counting the messages of streams. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Log, type StreamReadOptions } from '../../../client/node.ts';
import { PrefixReader } from '../../../http/streams/prefixReader.ts';
import { prefixMessagesBefore } from '../../../http/streams/scrollback.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { callAt, errorOf, trimAll } from '../../support/nodeCalls.ts';
import { heavy } from '../../support/seeds.ts';
import { largeWrites, withTestCluster } from '../../support/testCluster.ts';
import { append, get } from '../jobCalls.ts';

const Finding = suite('finding streams and their newest messages');

async function read(log: Log<string>, name: string, options: StreamReadOptions = {}): Promise<string[]> {
  const offsets: string[] = [];
  for await (const { offset } of log.stream(name).read(options)) offsets.push(offset);
  return offsets;
}

Finding('a listing finds a part of a name, in any case, a page at a time', () =>
  withTestCluster({ nodes: 1 }, async ({ leader: node }) => {
    await append(node, ...['a/É12', 'b/1', 'b/12', 'b/312x'].map((stream) => ({ stream, values: [1] })));
    const names = async (query: string) => `${(await get(node, `streams?${query}`)).map(({ stream }) => stream)}`;
    assert.is(await names('contains=12&limit=2'), 'a/É12,b/12');
    assert.is(await names('contains=12&after=b/12'), 'b/312x');
    assert.is(await names('contains=%C3%A91'), 'a/É12');
    assert.is(await names('contains=a&prefix=b/'), '');
    const appends = [{ stream: 'b/312x', values: [], timers: { t: { after_ms: 600_000, value: 1 } } }];
    await callAt(node, '/v1/append', { body: JSON.stringify({ appends }) });
    assert.is(await names('has_timers=true'), 'b/312x');
    assert.is((await callAt(node, '/v1/streams?contains=1&delimiter=/')).status, 400);
  }),
);

Finding('a prefix read in either direction lets the event loop run while it scans batches that are in memory', () =>
  withTestCluster({ nodes: 1, ...largeWrites }, async ({ leader: node }) => {
    await append(node, { stream: 'few/1', values: [1] });
    for (let i = 0; i < 20; i++) await append(node, { stream: 'other', values: ['x'.repeat(60_000)] });
    await append(node, { stream: 'few/1', values: [2] });
    const { streams } = node.parts.facade;
    const view = streams.view();
    if (view.kind === 'trouble') throw new Error('the node has no view of its streams');
    const reads = {
      forwards: () => new PrefixReader(streams, view, 'none/', view.table.named('other')!.first).next(),
      backwards: () => prefixMessagesBefore(streams, view, 'few/', Number.POSITIVE_INFINITY, 2),
    };
    for (const [direction, scan] of Object.entries(reads)) {
      const both = [nextTurn('another turn'), scan()];
      assert.is(await Promise.race(both), 'another turn', direction);
      await Promise.all(both);
    }
  }),
);

heavy(Finding)('a prefix read from its end gives what a read from its start gives', () =>
  withTestCluster({ nodes: 1, ...largeWrites }, async (cluster) => {
    const log = connect(cluster.urls);
    for (let round = 0; round < 12; round++) {
      await log.appendAll(Array.from({ length: 100 }, (_, i) => ({ stream: `many/${round}-${i}`, values: [i] })));
      await log.stream(`few/${round % 3}`).append([1, 2, 'x'.repeat(round * 30_000)]);
      // One gap is longer than a single request scans.
      for (let i = 0; i < (round === 5 ? 70 : 1); i++) await log.append('y'.repeat(140_000));
    }
    await log.stream('few/1').delete();
    for (const name of ['few/*', 'many/*', '*', 'none/*']) {
      const all = await read(log, name);
      for (const last of [7, 5_000])
        for (const end of [0, 13, 5_000])
          assert.equal(
            await read(log, name, { last, before: all[end] }),
            all.slice(0, end).slice(-last),
            `${name} ${last} ${end}`,
          );
    }
    await log.close();
  }),
);

Finding('reading a prefix backwards ends at a trim with an error', () =>
  withTestCluster({ nodes: 1 }, async ({ leader: node }) => {
    await append(node, { stream: 'a/1', values: ['old'] });
    await trimAll(node);
    await append(node, { stream: 'a/1', values: ['new'] });
    const { json, headers } = await callAt(node, '/v1/stream/a/*?last=5');
    assert.equal(
      Object.values(json).map((message) => asRecord(message).value),
      ['new'],
    );
    const older = await callAt(node, `/v1/stream/a/*?last=5&before=${headers['stream-previous-offset']}`);
    assert.match(`${errorOf(older)}`, 'OFFSET_GONE');
  }),
);

Finding('the metrics count the messages of streams apart from plain ones', () =>
  withTestCluster({}, async (cluster) => {
    await append(cluster.node(1), { stream: 'a', values: [1, 2] }, { stream: 'b', values: [3] });
    await cluster.settle();
    const [one, two] = await Promise.all([1, 2].map(async (id) => (await callAt(cluster.node(id), '/metrics')).json));
    assert.equal([one?.stream_messages_sent, one?.stream_messages_received, one?.messages_sent], [3, 0, 0]);
    assert.equal([two?.stream_messages_sent, two?.stream_messages_received, two?.throughput_msg_per_sec], [0, 3, 0]);
    assert.ok(Number(two?.stream_throughput_msg_per_sec) > 0);
  }),
);

Finding.run();
