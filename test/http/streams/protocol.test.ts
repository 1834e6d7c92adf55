/** Rules of the Durable Streams protocol that its conformance suite does not check. */
import { DurableStream, IdempotentProducer } from '@durable-streams/client';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { streamLimits } from '../../../database/schema/limits.ts';
import type { TestNode } from '../../../testing/cluster.ts';
import { RawClient, until } from '../../support/httpWorld.ts';
import { callAt, clusterTests, errorOf } from '../../support/nodeCalls.ts';

const Protocol = suite('the Durable Streams protocol, beyond its suite');
const test = clusterTests(Protocol, { nodes: 1 });

const text = { 'Content-Type': 'text/plain' };
const at = (node: TestNode, method: string, path: string, headers = {}, body: string | Buffer = '') =>
  callAt(node, `/v1/stream/${path}`, { method, headers, body });
const listen = (node: TestNode, path: string): RawClient =>
  new RawClient(node.port).say(`GET /v1/stream/${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
const textIn = (events: string): string =>
  [...events.matchAll(/event: data\n((?:data:.*\n)+)/g)]
    .map(([, lines = '']) => lines.replace(/^data:/gm, '').slice(0, -1))
    .join('');

test('a waiting reader keeps renewing the time to live', async ([node]) => {
  for (const live of ['sse', 'long-poll']) await at(node, 'PUT', live, { 'Stream-TTL': '2' });
  const readers = ['sse', 'long-poll'].map((live) => listen(node, `${live}?offset=now&live=${live}`));
  const { streams } = node.parts.facade;
  const { write } = streams;
  const touched: number[] = [];
  streams.write = (steps, options) => {
    for (const { head } of steps) if (head.kind === 'touch') touched.push(head.id);
    return write(steps, options);
  };
  await until(
    () => new Set(touched.filter((id, i) => touched.indexOf(id) < i)).size === 2,
    'a second touch of each stream',
  );
  streams.write = write;
  for (const reader of readers) reader.hangUp();
});

test('SSE joins a character or a line break that is split over appends, wherever the reader resumes', async ([
  node,
]) => {
  await at(node, 'PUT', 'split', text);
  const live = (await fetch(`${node.url}/v1/stream/split?offset=-1&live=sse`)).text();
  const offsets: unknown[] = [];
  for (const hex of ['61e2', '82', 'ac0d', '0a62'])
    offsets.push((await at(node, 'POST', 'split', text, Buffer.from(hex, 'hex'))).headers['stream-next-offset']);
  await at(node, 'POST', 'split', { 'Stream-Closed': 'true' });
  assert.is(textIn(await live), 'a€\nb');
  const resumed = await Promise.all(offsets.map((offset) => at(node, 'GET', `split?offset=${offset}&live=sse`)));
  assert.equal(
    resumed.map(({ body }) => textIn(String(body))),
    ['€\nb', '€\nb', 'b', ''],
  );
});

test('reads have an ETag, which If-None-Match may name weakly or in a list', async ([node]) => {
  await at(node, 'PUT', 'tagged', {}, '1');
  for (const path of ['tagged', 'tagged?offset=-1&live=long-poll', 'tagged?envelope=true']) {
    const { etag } = (await at(node, 'GET', path)).headers;
    assert.type(etag, 'string', path);
    for (const given of [etag, `W/${etag}`, `"other", ${etag}`, '*'])
      assert.is((await at(node, 'GET', path, { 'If-None-Match': given })).status, 304, `${path} ${given}`);
    await at(node, 'POST', 'tagged', {}, '2');
    assert.is((await at(node, 'GET', path, { 'If-None-Match': etag })).status, 200);
  }
});

test('SSE from the end of a closed stream has the closure headers', async ([node]) => {
  const created = await at(node, 'PUT', 'closed', { 'Stream-Closed': 'true' }, '1');
  const { headers } = await at(node, 'GET', 'closed?offset=now&live=sse');
  assert.equal(
    [headers['stream-closed'], headers['stream-up-to-date'], headers['stream-next-offset']],
    ['true', 'true', created.headers['stream-next-offset']],
  );
});

test('a wrong content type is reported before a malformed body', async ([node]) => {
  await at(node, 'PUT', 'text', text);
  await at(node, 'PUT', 'json', { 'Content-Type': 'application/json' });
  assert.is(errorOf(await at(node, 'POST', 'text', {}, 'not JSON')), '409 STREAM_CONFLICT');
  assert.is(errorOf(await at(node, 'POST', 'json', {}, 'not JSON')), '400 MALFORMED_JSON');
});

test('a forgotten producer gets a final error, but a new one whose requests overtake each other does not', async ([
  node,
]) => {
  await at(node, 'PUT', 'crowded', text);
  const produce = (id: string, seq: number) =>
    at(node, 'POST', 'crowded', { ...text, 'Producer-Id': id, 'Producer-Epoch': '0', 'Producer-Seq': `${seq}` }, 'x');
  assert.is(errorOf(await produce('early', 1)), '409 SEQUENCE_CONFLICT');
  const errors: Error[] = [];
  let requests = 0;
  const stream = new DurableStream({ url: `${node.url}/v1/stream/crowded?timeout=500`, contentType: 'text/plain' });
  const official = new IdempotentProducer(stream, 'old', {
    onError: (error) => errors.push(error),
    fetch: (...given) => (++requests > 2 ? Promise.reject(new Error('a retry')) : fetch(...given)),
  });
  official.append('first');
  await official.flush();
  const { facade } = node.parts;
  const append = { kind: 'append', name: 'crowded', contentType: null, ifMissing: null, close: false } as const;
  await Promise.all(
    Array.from({ length: streamLimits.producersInStream }, (_, i) => {
      const head = { ...append, seq: null, expected: null, producer: { id: `p${i}`, epoch: 0, sequence: 0 } };
      return facade.streams.write([{ head, messages: [Buffer.from('x')] }], { timeoutMs: 60_000 });
    }),
  );
  official.append('second');
  await official.flush();
  assert.match(JSON.stringify(errors.map((error) => ({ ...error }))), 'PRODUCER_UNKNOWN');

  const before = facade.status().commitIndex;
  const overtaking = produce('new', 1);
  await until(() => facade.status().commitIndex > before, 'the logged refusal');
  assert.is((await produce('new', 0)).status, 200);
  const answer = await overtaking;
  assert.equal([errorOf(answer), answer.headers['producer-expected-seq']], ['409 SEQUENCE_CONFLICT', '0']);
});

Protocol.run();
