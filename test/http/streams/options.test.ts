/** A request is never half ignored: each of our headers, parameters and fields is honoured, refused, or answered with a notice. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { TestNode } from '../../../testing/cluster.ts';
import { callAt, clusterTests, errorOf } from '../../support/nodeCalls.ts';

const Options = suite('the options of a request');
const test = clusterTests(Options);

const send = (node: TestNode, asked: string, headers: Record<string, string> = {}, body = '') => {
  const [method = '', path = ''] = asked.split(' ');
  return callAt(node, path, { method, headers: { ...headers, 'Content-Length': `${body.length}` }, body });
};
const appends = (...list: object[]): string => JSON.stringify({ appends: list });

test('a write refuses every header that it would drop, and changes nothing', async ([node]) => {
  await send(node, 'PUT /v1/stream/h', {}, '1');
  await send(node, 'PUT /v1/groups/h', {}, '{"streams":"h"}');
  const batch = appends({ stream: 'h', values: [2] });
  const before = node.parts.facade.status().lastIndex;
  for (const [asked, name, value, body] of [
    ['POST /v1/append', 'Stream-TTL', '60', batch],
    ['POST /V1/append/', 'Stream-Keep', 'true', batch],
    ['POST /v1/append', 'Stream-Expected-Offset', '-1', batch],
    ['POST /v1/append', 'Producer-Id', 'p', batch],
    ['DELETE /v1/stream/h', 'Stream-Expected-Offset', '-1'],
    ['DELETE /v1/stream/h', 'Producer-Epoch', '0'],
    ['PUT /v1/stream/new', 'Stream-Seq', '1'],
    ['PUT /v1/stream/new', 'Idempotency-Key', 'k'],
    ['POST /', 'Stream-Expected-Offset', '-1', '"a"'],
    ['POST /messages', 'Stream-TTL', '60', '["a"]'],
    ['POST /v1/groups/h/claim', 'Idempotency-Key', 'k'],
    ['POST /v1/groups/h/ack', 'Stream-Closed', 'true'],
    ['DELETE /v1/groups/h', 'Idempotency-Key', 'k'],
    ['PATCH /cluster', 'Key-Since', '1', '{"first_id":1}'],
  ] as const) {
    const answer = await send(node, asked, { [name]: value }, body);
    assert.is(errorOf(answer), '400 HEADER_INVALID', `${asked} ${name}`);
    assert.match(String(answer.json.detail), name);
  }
  assert.is(node.parts.facade.status().lastIndex, before);
});

test('parameters and bodies that would be dropped are refused', async ([node]) => {
  await send(node, 'PUT /v1/stream/q', {}, '1');
  for (const [asked, expected, body] of [
    ['POST /v1/append?ttl=60', '400 UNKNOWN_PARAMETER', appends({ stream: 'q', values: [2] })],
    ['POST /v1/groups/q/claim?max=1', '400 UNKNOWN_PARAMETER'],
    ['PATCH /cluster?dry_run=true', '400 UNKNOWN_PARAMETER', '{"first_id":1}'],
    ['DELETE /v1/stream/q?before=1', '400 UNKNOWN_PARAMETER'],
    ['POST /v1/stream/q?offset=-1', '400 UNKNOWN_PARAMETER', '2'],
    ['DELETE /v1/stream/q', '400 PARAMETER_INVALID', '{"expected":"-1"}'],
    ['DELETE /v1/groups/q', '400 PARAMETER_INVALID', '{"streams":"q"}'],
    ['GET /leader?consistency=linearizable', '400 UNKNOWN_PARAMETER'],
    ['GET /v1/stream/q/*?touch=true', '400 PARAMETER_INVALID'],
  ] as const)
    assert.is(errorOf(await send(node, asked, {}, body)), expected, asked);
  assert.is(errorOf(await send(node, 'PATCH /cluster', { 'Log-Id': 'other' }, '{"first_id":1}')), '412 LOG_REPLACED');
  // The protocol wants parameters that are not ours to be ignored.
  assert.is((await send(node, 'POST /v1/stream/q?tenant=a', {}, '2')).status, 204);
  assert.equal((await send(node, 'GET /v1/stream/q')).json, [1, 2]);
});

test('settings on a later write must be those of the stream, as the official client repeats them', async ([a, b]) => {
  await send(a, 'PUT /v1/stream/plain');
  for (const [name, value] of [
    ['Stream-Keep', 'true'],
    ['Stream-TTL', '600'],
    ['Stream-Expires-At', '2999-01-01T00:00:00Z'],
    ['Stream-Forked-From', '/v1/stream/plain'],
  ] as const) {
    const headers = { [name]: value };
    assert.is((await send(a, `PUT /v1/stream/${name}`, headers)).status, 201);
    for (const [method, body] of [['POST', '1'], ['DELETE']]) {
      assert.is(errorOf(await send(b, `${method} /v1/stream/plain`, headers, body)), '409 STREAM_CONFLICT', name);
      assert.is((await send(b, `${method} /v1/stream/${name}`, headers, body)).status, 204, name);
    }
  }
  const fork = { 'Stream-Forked-From': '/v1/stream/plain', 'Stream-Keep': 'true' };
  assert.is(errorOf(await send(a, 'PUT /v1/stream/fork', fork)), '409 STREAM_CONFLICT');
});

test('closing honours its key and its expected offset', async ([a, b]) => {
  const empty = String((await send(a, 'PUT /v1/stream/c')).headers['stream-next-offset']);
  const tail = String((await send(a, 'POST /v1/stream/c', {}, '1')).headers['stream-next-offset']);
  const close = (node: TestNode, more: Record<string, string>) =>
    send(node, 'POST /v1/stream/c', { 'Stream-Closed': 'true', ...more });
  for (const node of [a, b])
    assert.is((await close(node, { 'Idempotency-Key': 'close' })).headers['stream-next-offset'], tail);
  for (const stale of [empty, '-1'])
    assert.is(errorOf(await close(b, { 'Stream-Expected-Offset': stale })), '409 OFFSET_CONFLICT');
  assert.is((await close(b, { 'Stream-Expected-Offset': tail })).status, 204);
  await send(a, 'DELETE /v1/stream/c');
  await send(a, 'PUT /v1/stream/c');
  assert.is((await close(b, { 'Idempotency-Key': 'close' })).status, 204);
  assert.is((await send(a, 'POST /v1/stream/c', {}, '1')).status, 204);
});

Options.run();
