/** Declaring, changing and restoring queues over HTTP, with the rights that queues need. */
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { generatedId, hasGeneratedId } from '../../../database/schema/jobNames.ts';
import { floorFormat } from '../../../protocol/formats/logFormats.ts';
import { bearer, callAt, clusterTests, errorOf, ownerToken, tokensFor } from '../../support/nodeCalls.ts';
import { get, post, put } from '../jobCalls.ts';
import { anyReceipt, bodyOf, type Json, QueueCalls } from './queueCalls.ts';

const Queues = suite('queues over HTTP');
const test = clusterTests(Queues, { nodes: 1 });

test('a queue keeps its settings, and declaring it again writes nothing', async ([node]) => {
  const queue = new QueueCalls(node, 'set');
  const own = { ready: true, keep_finished: { seconds: 60, count: 100_000 } };
  await queue.put({ keep_finished: { seconds: 60 }, tries: 3 });
  const { headers } = await queue.call('PUT', '', { lease_ms: 5_000 });
  const again = await queue.call('PUT', '', '');
  assert.equal(
    [again.json, again.headers['lamport-time']],
    [{ queue: 'set', paused: false, ...own }, headers['lamport-time']],
  );
  for (const bad of [
    { keep_finished: { seconds: -1 } },
    { keep_finished: { count: null } },
    { keep_finished: {}, tries: 101 },
    { streams: 'x' },
  ])
    assert.is(errorOf(await queue.call('PUT', '', bad)), '400 PARAMETER_INVALID');
  const group = bodyOf(await queue.call('GET', '', undefined, 'groups'));
  assert.equal([group.queue, group.tries, group.lease_ms], [own, 3, 5_000]);
  assert.is(errorOf(await new QueueCalls(node, 'x'.repeat(60)).call('PUT', '', {})), '400 PARAMETER_INVALID');
});

test('keep_at_least holds up the limits until it is removed, and repeating it writes nothing', async ([node]) => {
  const queue = new QueueCalls(node, 'least');
  const limitsAfter = async (body: object) => {
    const { keep_finished, count_is_set, keep_at_least } = await queue.put(body);
    return [keep_finished, count_is_set, keep_at_least];
  };
  const set = { seconds: 5, count: 100_000 };
  const raised = [{ seconds: 60, count: 100_000 }, undefined, { seconds: 60 }];
  assert.equal(await limitsAfter({ keep_finished: set }), [set, true, undefined]);
  assert.equal(await limitsAfter({ keep_at_least: { seconds: 60 } }), raised);
  assert.equal(await limitsAfter({ keep_at_least: { seconds: 1, count: 1 } }), raised);
  assert.equal(await limitsAfter({ keep_finished: set }), raised);
  const repeat = async () => (await queue.call('PUT', '', { keep_at_least: { seconds: 60 } })).headers['lamport-time'];
  assert.is(await repeat(), await repeat());
  assert.equal(await limitsAfter({ keep_finished: set, keep_at_least: null }), [set, true, undefined]);
});

test("the id that a node generates has the form that tells it from a caller's own", async ([node]) => {
  for (const headers of [{}, { 'Idempotency-Key': 'generated' }]) {
    const { id } = bodyOf(await new QueueCalls(node, 'ids', headers).call('POST', '/jobs', { value: 1 }));
    assert.ok(hasGeneratedId(`jobs/ids/${id}`), `${id}`);
  }
  for (const id of ['customer-123456789012', '507f1f77bcf86cd799439011', `x${generatedId('1', '2')}`])
    assert.not(hasGeneratedId(`jobs/ids/${id}`), id);
});

test('a queue is not ready during its restore, and then counts the restored jobs', async ([node]) => {
  const queue = new QueueCalls(node, 'back');
  const begin = { queue: 'back', keep_finished: { seconds: 5, count: 6 }, restoring: true };
  for (const bad of [{ queues: [begin], resume: ['x'] }, { queues: [begin, begin] }, { queues: [{ queue: 'back' }] }])
    assert.is(errorOf(await post(node, 'restore', bad)), '400 PARAMETER_INVALID');
  bodyOf(await post(node, 'restore', { queues: [begin] }));
  await queue.fill(3);
  const listed = { queue: 'back', paused: false, ready: false, keep_finished: begin.keep_finished };
  assert.equal([await queue.put(), (await get(node, 'queues'))[0]], [listed, listed]);
  const answers = await Promise.all([queue.call('GET', '/jobs'), queue.call('POST', '/claim', {})]);
  for (const answer of answers) assert.is(errorOf(answer), '503 QUEUE_NOT_READY');
  bodyOf(await post(node, 'restore', { queues: [{ queue: 'back', restoring: false }] }));
  assert.equal(await queue.counts(), { waiting: 3 });
  assert.equal((await queue.get('')).keep_finished, begin.keep_finished);
});

test("the listed settings of a queue's group can be sent back, and change nothing", async ([node]) => {
  const queue = new QueueCalls(node, 'listed');
  const settings = await queue.put({ keep_finished: { count: 7 } });
  const groups = (await get(node, 'streams?groups=true')).flatMap((line) => (line.groups ?? []) as Json[]);
  const saved = { streams: 'jobs/listed/*', queue: groups.find(({ group }) => group === 'listed')?.queue };
  bodyOf(await put(node, 'groups/listed', saved));
  assert.equal(await queue.put(), settings);
});

/** Too deep for `JSON.stringify`, and for anything else that recurses. */
const deep = `${'{"cause":'.repeat(100_000)}1${'}'.repeat(100_000)}`;

test('deeply nested settings and long names in a restore get a short refusal', async ([node]) => {
  const queue = new QueueCalls(node, 'deep');
  for (const name of ['keep_finished', 'other']) {
    const body = `{"queues":[{"queue":"deep","restoring":true,"${name}":${deep}}]}`;
    const answer = await callAt(node, '/v1/restore', { body });
    assert.equal([errorOf(answer), answer.body.length < 1_000], ['400 PARAMETER_INVALID', true]);
  }
  assert.is(errorOf(await queue.call('GET', '', undefined, 'groups')), '404 GROUP_NOT_FOUND');
  const answer = await post(node, 'restore', { resume: ['x'.repeat(1_000_000)] });
  assert.equal([errorOf(answer), answer.body.length < 3_000], ['404 GROUP_NOT_FOUND', true]);
});

test('an error keeps its first five causes, however many it has', async ([node]) => {
  const queue = new QueueCalls(node, 'causes');
  await queue.add('a');
  const { receipt } = bodyOf(await queue.call('POST', '/claim', {}));
  bodyOf(await queue.call('POST', '/fail', `{"receipt":"${receipt}","error":{"message":"no","cause":${deep}}}`));
  assert.is(JSON.stringify((await queue.status('a')).attempts).match(/"cause"/g)?.length, 5);
});

const roles = {
  stranger: ['read:jobs/p/', 'write:jobs/p/'],
  producer: ['write:jobs/q/'],
  follower: ['read=jobs/q/a'],
  reader: ['read:jobs/q/'],
  canceller: ['read:jobs/q/', 'write:jobs/q/'],
  worker: ['read:jobs/q/', 'write:jobs/q/', 'read=dead/q', 'write=dead/q'],
} as const;
const [guarded, ...tokens] = tokensFor(...Object.values(roles));
const tokenOf = (role: string): Record<string, string> => bearer(tokens[Object.keys(roles).indexOf(role)]);

/** Each call, with the roles that may make it besides a worker. */
const calls: readonly (readonly [method: string, path: string, body: object | undefined, roles: string])[] = [
  ['PUT', '', {}, 'producer canceller'],
  ['PUT', '', { tries: 3 }, ''],
  ['PUT', '', { keep_finished: {} }, ''],
  ['POST', '/jobs', { id: 'a', value: 1 }, 'producer canceller'],
  ['GET', '', undefined, 'reader canceller'],
  ['GET', '/job?id=a', undefined, 'follower reader canceller'],
  ['GET', '/jobs?state=done', undefined, 'reader canceller'],
  ['GET', '/jobs?state=dead', undefined, ''],
  ['GET', '/jobs', undefined, ''],
  ['GET', '/count?state=done', undefined, 'reader canceller'],
  ['GET', '/count?state=dead', undefined, 'reader canceller'],
  ['GET', '/activity', undefined, 'reader canceller'],
  ['POST', '/job/cancel', { id: 'a' }, 'canceller'],
  ['POST', '/outcomes', { ids: ['a'] }, 'follower reader canceller'],
  ['POST', '/outcomes', { ids: ['a', 'b'] }, 'reader canceller'],
  ['POST', '/retry', { state: 'dead' }, ''],
  ['POST', '/cancel', { state: 'dead' }, ''],
  ['POST', '/pause', {}, ''],
  ['POST', '/resume', {}, ''],
  ['POST', '/claim?timeout=0', {}, ''],
];
const reports = {
  '/renew': {},
  '/progress': { progress: 1 },
  '/complete': {},
  '/fail': { error: 'no' },
  '/release': {},
};

test(
  'each call needs its rights',
  async ([node]) => {
    for (const role of Object.keys(roles)) {
      const queue = new QueueCalls(node, 'q', tokenOf(role));
      for (const [method, path, body, allowed] of calls) {
        const answer = await queue.call(method, path, body);
        if (role === 'worker' || allowed.includes(role)) bodyOf(answer);
        else assert.is(errorOf(answer), '403 RIGHT_MISSING', `${role} ${method} ${path}`);
        if (role === 'producer' && path === '/jobs')
          await post(node, 'queues/q/job/cancel', { id: 'a' }, bearer(ownerToken));
      }
      for (const path of Object.keys(reports))
        assert.is((await queue.call('POST', path, {})).status, role === 'worker' ? 400 : 403);
      const restored = await post(node, 'restore', { queues: [{ queue: 'q', restoring: false }] }, tokenOf(role));
      assert.is(restored.status, role === 'worker' ? 204 : 403);
      const { body } = await callAt(node, '/v1/queues', { headers: tokenOf(role) });
      assert.is(body.length > 0, /reader|canceller|worker/.test(role));
    }
  },
  guarded,
);

test(
  'the right to read one record does not show the failed tries',
  async ([node]) => {
    const queue = new QueueCalls(node, 'q', tokenOf('worker'));
    await queue.add('a');
    await queue.kill();
    assert.equal((await new QueueCalls(node, 'q', tokenOf('follower')).status('a')).attempts, []);
  },
  guarded,
);

test(
  'if only writes need a token, anyone may wait for jobs',
  async ([node]) => {
    const owner = new QueueCalls(node, 'q', bearer(ownerToken));
    for (const [method, path, body] of calls) {
      bodyOf(await owner.call(method, path, body));
      const { status } = await new QueueCalls(node, 'q').call(method, path, body);
      assert.is(status, method === 'GET' || path === '/outcomes' ? 200 : 401, path);
    }
  },
  { nodes: 1, http: { apiToken: ownerToken, tokenFor: 'writes' } },
);

test(
  'calls to queues are sent to another node while the log is below the floor format, but its streams and groups can be read',
  async ([node]) => {
    const queue = new QueueCalls(node, 'q');
    await queue.add('a');
    const { streams } = node.parts.facade;
    const view = streams.view.bind(streams);
    const oldView = mock.method(streams, 'view', () => ({ ...view(), format: floorFormat - 1 }));
    const answers = [await callAt(node, '/v1/queues')];
    for (const [method, path, body] of calls) answers.push(await queue.call(method, path, body));
    for (const [path, fields] of Object.entries(reports))
      answers.push(await queue.call('POST', path, { receipt: anyReceipt, ...fields }));
    assert.equal(
      answers.map(errorOf),
      answers.map(() => '503 STARTING'),
    );
    assert.equal([(await get(node, 'groups')).length, (await get(node, 'stream/jobs/q/a')).length], [1, 1]);
    oldView.mock.restore();
    assert.equal(await queue.counts(), { waiting: 1 });
  },
  { nodes: 1 },
);

test('the group QUEUE.dead is refused with its reason', async ([node]) => {
  await new QueueCalls(node, 'retired').add('a');
  const answer = await put(node, 'groups/retired.dead', { streams: 'dead/retired', tries: 0, max_backoff_ms: 5_000 });
  assert.is(errorOf(answer), '409 GROUP_DIFFERS');
  assert.match(`${answer.json.detail}`, 'queues no longer have');
});

Queues.run();
