/** Thousands of live readers at a node with default limits, and readers that take nothing. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { RawClient } from '../support/httpWorld.ts';
import { type RealNode, untilTrue } from '../support/realCluster.ts';
import { SharedCluster } from '../support/sharedCluster.ts';

const Readers = suite('live readers of streams');
const shared = new SharedCluster(Readers, { nodes: 1 });

type Open = (path: string) => RawClient;
const test = (name: string, run: (node: RealNode, open: Open) => Promise<void>): void =>
  Readers(name, () =>
    shared.use(async (cluster) => {
      const node = cluster.node(1);
      const clients: RawClient[] = [];
      const open: Open = (path) => {
        const client = new RawClient(node.port);
        clients.push(client);
        return client.say(`GET ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: text/event-stream\r\n\r\n`);
      };
      await run(node, open).finally(() => {
        for (const client of clients) client.hangUp();
      });
    }),
  );

test('clients that take nothing are disconnected, so that another reader gets its message', async (node, open) => {
  const body = Buffer.alloc(4 * 2 ** 20);
  const headers = { 'Content-Type': 'image/png' };
  for (const method of ['PUT', 'POST', 'POST']) await node.call('/v1/stream/large', { method, headers, body });
  await node.call('/v1/stream/small', { method: 'PUT', body: '"hello"' });
  const stalled = Array.from({ length: 30 }, () => open('/v1/stream/large?offset=-1&live=sse'));
  for (const { socket } of stalled) socket.once('data', () => socket.pause());
  for (const client of stalled) await client.hears(/^HTTP\/1.1 200 /);
  await untilTrue('a stalled client to be disconnected', async () => {
    await open('/v1/stream/small?offset=-1&live=long-poll').hears(/\["hello"]/);
    return Number(/^dlog_http_open_tails\S* (\d+)/m.exec(await metricsOf(node))?.[1]) < stalled.length;
  });
});

const metricsOf = async (node: RealNode): Promise<string> =>
  String((await node.call('/metrics', { headers: { Accept: 'text/plain' } })).body);

test('a node serves 7,000 readers, refuses one more, and still serves writers and tails', async (node, open) => {
  await node.call('/v1/stream/room', { method: 'PUT', body: '' });
  const path = '/v1/stream/room?offset=now&live=sse';
  const readers: RawClient[] = [];
  while (readers.length < 7_000) {
    const more = Array.from({ length: 500 }, () => open(path));
    for (const reader of more) assert.match(await reader.hears(/upToDate|"code"/), 'upToDate');
    readers.push(...more);
  }
  for (const live of ['sse', 'long-poll'])
    await open(`/v1/stream/room?offset=now&live=${live}`).hears(/^HTTP\/1.1 503 .*TOO_MANY_TAILS.*at most 7000 live/s);
  await open('/messages').hears(/^HTTP\/1.1 200 /);
  assert.is((await node.call('/v1/stream/room', { body: '"to all"' })).status, 204);
  for (const reader of readers) await reader.hears(/data:\["to all"]/);
  readers[0]?.hangUp();
  await untilTrue('room for one more', async () => (await open(path).hears(/upToDate|"code"/)).includes('upToDate'));
});

Readers.run();
