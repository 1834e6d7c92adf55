/** Deleting a queue over HTTP: what goes, what stays, and what an interrupted deletion leaves. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { StreamsView } from '../../../actors/facade.ts';
import { streamSizes } from '../../../database/schema/limits.ts';
import type { TestNode } from '../../../testing/cluster.ts';
import { callAt, clusterTests, errorOf } from '../../support/nodeCalls.ts';
import { bodyOf, type Json, QueueCalls } from './queueCalls.ts';

const Deleting = suite('deleting a queue over HTTP');
const streamsInStep = 4;
const audited: unknown[] = [];
const options = {
  nodes: 1,
  node: { streamSizes: { ...streamSizes, sweepRows: streamsInStep } },
  ports: {
    log: { write: (_: string, event: string, __: string, fields?: Json) => event === 'deed' && audited.push(fields) },
  },
};
const test = clusterTests(Deleting, options);
const nothing = { jobs: 0, dead_letters: 0, schedules: 0, streams: 0, groups: 0 };

const tableAt = (node: TestNode): StreamsView['table'] => (node.parts.facade.streams.view() as StreamsView).table;
function usageAt(node: TestNode): readonly number[] {
  const { size, groups, timers, keptBytes, jobs } = tableAt(node);
  return [size, groups.size, timers.size, keptBytes, jobs.stats.size];
}

const append = async (node: TestNode, stream: string, fields: object = { values: [1] }): Promise<Json> =>
  bodyOf(await callAt(node, '/v1/append', { body: JSON.stringify({ appends: [{ stream, keep: true, ...fields }] }) }));
const putGroup = async (node: TestNode, name: string, settings: object): Promise<Json> =>
  bodyOf(await new QueueCalls(node, name).call('PUT', '', settings, 'groups'));

async function deleteAll(queue: QueueCalls, cursor?: unknown): Promise<void> {
  const step = await queue.post('/delete', { cursor });
  if (step.cursor === null) assert.equal(step.left, nothing);
  else await deleteAll(queue, step.cursor);
}

test('it frees all that the queue has, spares similar names, and leaves the name to an empty queue', async ([node]) => {
  const neighbours = ['mail2', 'mai', 'mail.x'].map((name) => new QueueCalls(node, name));
  for (const neighbour of neighbours) await neighbour.addOneOfEach();
  for (const stream of ['jobs/mail', 'dead/mail/x', 'mail']) await append(node, stream);
  await putGroup(node, 'watcher', { streams: 'jobs/mail/*' });
  const before = usageAt(node);

  const queue = new QueueCalls(node, 'mail');
  await queue.put({ tries: 3, keep_finished: { seconds: 600 }, limit: { concurrency: 5 } });
  await queue.addOneOfEach();
  await queue.add('ordered', { sequence: 's', after_ms: 60_000 });
  await queue.post('/jobs', { value: 1, unique: 'key' });
  await append(node, 'jobs/mail/schedules/daily', { timers: { run: { every_ms: 86_400_000, value: { value: 1 } } } });
  await putGroup(node, 'mail.dead', { streams: 'dead/mail' });
  await putGroup(node, 'mail.died', { streams: 'dead/mail', tries: 0 });
  const full = usageAt(node);
  assert.equal(await queue.post('/delete', { dry_run: true }), {
    left: { jobs: 9, dead_letters: 1, schedules: 1, streams: Number(full[0]) - Number(before[0]), groups: 3 },
    cursor: null,
  });
  assert.equal([usageAt(node), audited], [full, []]);

  await deleteAll(queue);
  assert.equal(usageAt(node), before);
  assert.equal(
    (audited as Json[]).map(({ what, outcome }) => `${what}: ${outcome}`),
    ['POST /v1/queues/mail/delete: begun', 'POST /v1/queues/mail/delete: done'],
  );
  for (const neighbour of neighbours) assert.is((await neighbour.ids()).length, 7);
  assert.equal(await queue.post('/delete'), { left: nothing, cursor: null });

  const settings = { queue: 'mail', paused: false, ready: true, keep_finished: { seconds: 86_400, count: 100_000 } };
  assert.equal([await queue.put(), await queue.counts()], [settings, {}]);
  const group = bodyOf(await queue.call('GET', '', undefined, 'groups'));
  assert.equal([group.tries, group.limit], [10, undefined]);
  assert.is((await queue.add('done')).is_new, true);
  assert.is((await queue.post('/jobs', { value: 1, unique: 'key' })).is_new, true);
  tableAt(node).check();
});

test('it spares the groups and dead letters of others that have its names', async ([node]) => {
  await putGroup(node, 'taken', { streams: 'orders/*' });
  await putGroup(node, 'taken.died', { streams: 'dead/taken' });
  await append(node, 'dead/taken');
  await new QueueCalls(node, 'free.dead').add('a');
  const before = usageAt(node);
  for (const queue of [new QueueCalls(node, 'taken'), new QueueCalls(node, 'free')]) {
    await queue.fill(2 * streamsInStep);
    await deleteAll(queue);
  }
  assert.equal(usageAt(node), before);
});

test('it deletes forks together with their source', async ([node]) => {
  const before = usageAt(node);
  await append(node, 'jobs/forked/a');
  const headers = { 'Stream-Forked-From': '/v1/stream/jobs/forked/a' };
  for (const fork of ['b', 'c'])
    assert.is((await callAt(node, `/v1/stream/jobs/forked/${fork}`, { method: 'PUT', headers })).status, 201);
  await deleteAll(new QueueCalls(node, 'forked'));
  assert.equal(usageAt(node), before);
});

for (const isDeclared of [true, false])
  test(`an interrupted deletion of ${isDeclared ? 'a declared' : 'an undeclared'} queue lets no job run`, async ([
    node,
  ]) => {
    const queue = new QueueCalls(node, `half-${isDeclared}`);
    if (isDeclared) await queue.put();
    await queue.fill(10);
    assert.is(((await queue.post('/delete')).left as Json).jobs, 10 - streamsInStep);
    for (const [method, path, body, collection] of [
      ['POST', '/claim', {}],
      ['POST', '/claim', {}, 'groups'],
      ['POST', '/resume', {}],
      ['POST', '/resume', {}, 'groups'],
      ['POST', '/jobs', { value: 1 }],
      ['POST', '/add-many', { jobs: [{ id: 'new', value: 1 }] }],
      ['PUT', '', { keep_finished: {} }],
      ['GET', ''],
    ] as const)
      assert.is(errorOf(await queue.call(method, path, body, collection)), '409 QUEUE_DELETING', `${method} ${path}`);
    assert.is(bodyOf(await queue.call('GET', '', undefined, 'groups')).paused, true);
    await deleteAll(queue);
  });

test('a request that arrives after the end spares a new queue of that name', async ([node]) => {
  const queue = new QueueCalls(node, 'late');
  await queue.fill(10);
  const { cursor } = await queue.withKey('first').post('/delete');
  await deleteAll(queue, cursor);
  assert.equal(await queue.post('/delete', { cursor }), { left: nothing, cursor: null });
  await queue.add('new');
  assert.is(errorOf(await queue.call('POST', '/delete', { cursor })), '409 QUEUE_IN_USE');
  assert.is(errorOf(await queue.withKey('first').call('POST', '/delete', {})), '409 QUEUE_IN_USE');
  assert.is((await queue.claim()).id, 'new');
});

test('it gives up while a producer keeps up with it, if the queue cannot be marked', async ([node]) => {
  await putGroup(node, 'busy', { streams: 'orders/*' });
  const queue = new QueueCalls(node, 'busy');
  await queue.fill(10);
  let step = await queue.call('POST', '/delete', {});
  for (let round = 0; step.status === 200 && round < 20; round++) {
    for (let i = 0; i < streamsInStep; i++) await append(node, `jobs/busy/${round}-${i}`, { values: [{ value: i }] });
    step = await queue.call('POST', '/delete', { cursor: step.json.cursor });
  }
  assert.is(errorOf(step), '409 QUEUE_IN_USE');
  await deleteAll(queue);
});

test('a claim that may not declare its queue says that it has been deleted', async ([node]) => {
  const queue = new QueueCalls(node, 'gone');
  await queue.add('a');
  assert.is((await queue.post('/claim', { declare: false })).id, 'a');
  await deleteAll(queue);
  const answer = await queue.call('POST', '/claim', { declare: false });
  assert.equal([errorOf(answer), answer.json.detail], ['404 GROUP_NOT_FOUND', 'the queue gone has been deleted']);
  assert.equal((await queue.post('/delete', { dry_run: true })).left, nothing);
});

test(
  'its cursor holds at another node after a failover',
  async ([node], cluster) => {
    await new QueueCalls(node, 'q').fill(10);
    const { cursor } = await new QueueCalls(cluster.leader, 'q').post('/delete');
    await cluster.leader.kill();
    await cluster.settle();
    await deleteAll(new QueueCalls(node, 'q'), cursor);
    assert.equal(usageAt(node), [0, 0, 0, 0, 0]);
  },
  { ...options, nodes: 3 },
);

Deleting.run();
