/** Waiting for jobs over HTTP, and reading a job while it changes. */

import { once } from 'node:events';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { WebSocket } from 'ws';
import type { TestNode } from '../../../testing/cluster.ts';
import { requestError } from '../../support/faultyFacade.ts';
import { metricsAt } from '../../support/httpWorld.ts';
import { callAt, clusterTests, errorOf, trimAll } from '../../support/nodeCalls.ts';
import { largeWrites } from '../../support/testCluster.ts';
import { until } from '../../support/waiting.ts';
import { type Json, QueueCalls } from './queueCalls.ts';

const Waiting = suite('waiting for jobs over HTTP');
const test = clusterTests(Waiting, largeWrites);

const waitingAt = ({ url }: TestNode, count: number): Promise<unknown> =>
  until(
    `${count} waiting calls`,
    async () => (await metricsAt(url)).includes(`dlog_http_open_tails ${count}\n`) || undefined,
  );

test('a call answers with the jobs that have finished, or with none after its timeout', async ([one]) => {
  const queue = new QueueCalls(one, 'some');
  await queue.addOneOfEach();
  const open = ['delayed', 'waiting', 'running', 'retrying'];
  assert.equal(
    (await queue.post('/outcomes', { ids: [...open, 'done', 'dead', 'cancelled', 'missing', 'done'] })).outcomes,
    [
      { id: 'done', state: 'done', result: 7 },
      { id: 'dead', state: 'dead', error: 'no', failures: 1 },
      { id: 'cancelled', state: 'cancelled' },
      { id: 'missing', state: 'unknown' },
    ],
  );
  await queue.act('/retry', { state: 'dead' });
  assert.equal(await queue.post('/outcomes?timeout=20', { ids: [...open, 'dead'] }), { outcomes: [] });
  assert.is((await queue.get('/job?id=running&wait=true&timeout=0')).state, 'running');
  for (const bad of [{}, { ids: [1] }, { ids: [''] }, { ids: Array(1_001).fill('a') }])
    assert.is(errorOf(await queue.call('POST', '/outcomes', bad)), '400 PARAMETER_INVALID');
});

test('each way to end wakes the calls at another node', async ([one, two]) => {
  const queue = new QueueCalls(two, 'wake');
  const endings = {
    done: () => queue.run('/complete'),
    dead: () => queue.kill(),
    cancelled: () => queue.act('/cancel', { state: 'waiting' }),
    unknown: () => callAt(two, '/v1/stream/jobs/wake/unknown', { method: 'DELETE' }),
  };
  for (const [id, end] of Object.entries(endings)) {
    await queue.add(id, { sequence: id });
    const outcomes = new QueueCalls(one, 'wake').post('/outcomes?timeout=60000', { ids: [id] });
    const status = new QueueCalls(one, 'wake').call('GET', `/job?id=${id}&wait=true&timeout=60000`);
    await waitingAt(one, 2);
    await end();
    assert.is(((await outcomes).outcomes as Json[])[0]?.state, id);
    assert.is((await status).json.state ?? (await status).json.code, id === 'unknown' ? 'JOB_NOT_FOUND' : id);
  }
});

test('an answer ends at about a megabyte, and a status reads a larger record', async ([one]) => {
  const queue = new QueueCalls(one, 'large');
  const ids = ['a', 'b', 'c'];
  const large = 'x'.repeat(600_000);
  for (const id of ids) {
    await queue.add(id, id === 'c' ? { value: large } : {});
    await queue.run('/complete', { result: large });
  }
  assert.is(((await queue.post('/outcomes', { ids })).outcomes as Json[]).length, 2);
  const { value, result } = await queue.get('/job?id=c&value=true');
  assert.ok(value === large && result === large);
});

test(
  'waiting calls have their own limit, hold up nothing on their socket, and end with it',
  async ([node]) => {
    const queue = new QueueCalls(node, 'room');
    await queue.add('a', { after_ms: 3_600_000 });
    const socket = new WebSocket(`ws://127.0.0.1:${node.port}/v1/socket`);
    await once(socket, 'open');
    const ask = (id: number, path: string): void => socket.send(`${JSON.stringify({ id, method: 'GET', path })}\n`);
    for (let id = 1; id <= 20; id++) ask(id, '/v1/queues/room/job?id=a&wait=true&timeout=60000');
    ask(21, '/v1/queues');
    assert.match(`${await once(socket, 'message')}`, '"id":21,"status":200');
    await waitingAt(node, 20);
    assert.is(errorOf(await queue.call('POST', '/outcomes', { ids: ['a'] })), '503 TOO_MANY_TAILS');
    await queue.add('b');
    await queue.run('/complete');
    assert.equal((await queue.post('/outcomes', { ids: ['a', 'b'] })).outcomes, [{ id: 'b', state: 'done' }]);
    socket.terminate();
    await waitingAt(node, 0);
  },
  { nodes: 1, http: { limits: { maxJobWaits: 20, maxLiveReaders: 1 } } },
);

test(
  'a node that is behind does not take a job or a queue for missing',
  async ([one]) => {
    await new QueueCalls(one, 'known').add('a');
    const { facade } = one.parts;
    const { readPoint } = facade;
    facade.readPoint = async (request) =>
      request.linearizable ? requestError('NOT_LINEARIZABLE') : readPoint(request);
    const ask = (name: string, id: string) =>
      new QueueCalls(one, name).call('GET', `/job?id=${id}&consistency=session`);
    assert.is((await ask('known', 'a')).status, 200);
    const wait = await new QueueCalls(one, 'known').call('POST', '/outcomes?consistency=session&timeout=0', {
      ids: ['a'],
    });
    assert.is(wait.status, 200);
    const outcomes = await new QueueCalls(one, 'known').call('POST', '/outcomes?consistency=session', { ids: ['b'] });
    for (const answer of [await ask('known', 'b'), await ask('new', 'a'), outcomes])
      assert.is(errorOf(answer), '503 NOT_LINEARIZABLE');
  },
  { nodes: 1 },
);

/** Holds the node's reads of messages back, from the next one until `change` is done. */
function duringNextRead({ parts }: TestNode, change: () => Promise<unknown>): void {
  const { streams } = parts.facade;
  const { read } = streams;
  let changed: Promise<unknown> | undefined;
  streams.read = async (range) => {
    changed ??= change();
    await changed;
    streams.read = read;
    return read(range);
  };
}

test(
  'a status describes one commit, although the job changes or goes during the read',
  async ([one, two]) => {
    const queue = new QueueCalls(two, 'race');
    const reader = new QueueCalls(one, 'race');
    await queue.add('a');
    await queue.run('/fail', { error: 'first', retry_after_ms: 0 });
    const before = await reader.status('a');
    duringNextRead(one, () => queue.kill().then(() => reader.counts()));
    assert.equal(await reader.status('a'), before);

    duringNextRead(one, async () => {
      await callAt(two, '/v1/stream/jobs/race/a', { method: 'DELETE' });
      await trimAll(one);
      await reader.add('a', { value: 'new' });
    });
    const { state, value, attempts } = await reader.get('/job?id=a&value=true');
    assert.match(`${state} ${value} ${(attempts as Json[]).length}`, /^(dead a 2|waiting new 0)$/);
  },
  {},
);

Waiting.run();
