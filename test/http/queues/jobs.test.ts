/** Adding and running jobs over HTTP, and what their status says. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { callAt, clusterTests, errorOf } from '../../support/nodeCalls.ts';
import { append, get, hasMetrics, post, put, timeAt, Wall } from '../jobCalls.ts';
import { anyReceipt, bodyOf, type Json, QueueCalls } from './queueCalls.ts';

const Jobs = suite('jobs over HTTP');
const test = clusterTests(Jobs, { ports: new Wall().ports });
const now = timeAt(0);
const attempt = { worker: 'w', started_at: now, ended_at: now };

test('each state has its status, its count, its listing and its metric', async ([one, two], cluster) => {
  await new QueueCalls(two, 'states').addOneOfEach();
  const queue = new QueueCalls(one, 'states');
  const [{ letter } = {}] = await get(one, 'groups/states/dead');
  const failed = (message: string): Json => ({
    failures: 1,
    error: message,
    attempts: [{ ...attempt, error: { name: 'Error', message } }],
  });
  const expected = {
    delayed: { until: timeAt(7_200_000) },
    waiting: { waits_for: 'worker' },
    running: { worker: 'w', started_at: now, failures: 0 },
    retrying: { until: timeAt(3_600_000), ...failed('later') },
    done: { result: 7, attempts: [attempt] },
    dead: { letter, ...failed('no') },
    cancelled: {},
  };
  for (const [state, details] of Object.entries(expected)) {
    const status = { id: state, state, added_at: now, attempts: [], ...details };
    assert.equal(await queue.status(state), status);
    assert.equal((await queue.pages(`state=${state}`)).flat(), [{ ...status, value: state }]);
    assert.is((await queue.counts())[state], 1);
    await hasMetrics(one, `queue_jobs{queue="states",state="${state}"} 1`);
  }
  await hasMetrics(
    cluster.leader,
    ...['done', 'dead', 'cancelled'].map((outcome) => `queue_outcomes_total{queue="states",outcome="${outcome}"} 1`),
    'queue_waiting_seconds_count{queue="states"} 4',
    'queue_running_seconds_count{queue="states"} 3',
  );
});

test('a waiting job says what holds it back, and a sequence runs in order', async ([one]) => {
  const queue = new QueueCalls(one, 'reasons');
  await queue.post('/pause');
  await queue.put({ limit: { concurrency: 1 } });
  await queue.add('b', { sequence: 'x/y' });
  await queue.add('a', { sequence: 'x/y' });
  assert.is((await queue.status('b')).waits_for, 'pause');
  assert.is((await queue.call('POST', '/claim?timeout=0', {})).status, 204);
  await queue.post('/resume');
  const { id, receipt } = await queue.claim();
  await queue.add('c');
  const { waits_for, limit } = await queue.status('c');
  assert.equal([id, (await queue.status('a')).waits_for, waits_for, limit], ['b', 'sequence', 'limit', 'concurrency']);
  await queue.post('/job/cancel', { id: 'c' });
  await queue.post('/complete', { receipt });
  assert.is(await queue.run('/complete'), 'a');
});

const wall = new Wall();
test(
  'progress that arrives when its job is gone is not kept',
  async ([one], cluster) => {
    await new QueueCalls(one, 'late').post('/jobs', { id: 'here', value: 1 });
    for (const id of ['here', 'gone'])
      await append(one, { stream: `jobs/late/progress/${id}`, values: [1], finish: {} });
    wall.ms += 6000;
    await cluster.advance(6000);
    const statusOf = async (id: string) => (await callAt(one, `/v1/stream/jobs/late/progress/${id}`)).status;
    assert.equal([await statusOf('here'), await statusOf('gone')], [200, 404]);
  },
  { ports: wall.ports },
);

test('outside a queue, a stream with the name of progress is an ordinary one', async ([one]) => {
  const stream = 'jobs/plain/progress/17';
  await append(one, { stream, values: [1], keep: false, finish: { keep_seconds: 60, keep_streams: 10 } });
  assert.is((await callAt(one, `/v1/stream/${stream}`)).status, 200);
});

test('the nodes delete progress that belongs to no job when they take over a queue', async ([one], cluster) => {
  const report = (id: string) =>
    append(one, { stream: `jobs/older/progress/${id}`, values: [1], finish: { keep_seconds: 3600 } });
  for (const id of ['gone', 'reused']) await report(id);
  for (const id of ['here', 'reused']) await append(one, { stream: `jobs/older/${id}`, values: [{ value: 1 }] });
  await report('here');
  await new QueueCalls(one, 'older').post('/jobs', { value: 1 });
  await cluster.advance(1000);
  const statusOf = async (id: string) => (await callAt(one, `/v1/stream/jobs/older/progress/${id}`)).status;
  assert.equal(await Promise.all(['here', 'gone', 'reused'].map(statusOf)), [200, 404, 404]);
});

test('a job keeps its options, and numbers keep all their digits', async ([one]) => {
  const queue = new QueueCalls(one, 'exact');
  const big = '[12345678901234567890123,1.0]';
  const options = { id: 'a/b%*', tenant: 'acme', priority: 2, sequence: 's', headers: { trace: 't' } };
  await queue.post('/jobs', `{"value":${big},${JSON.stringify(options).slice(1)}`);
  const claim = await queue.call('POST', '/claim', {});
  assert.match(`${claim.body}`, `"value":${big}`);
  assert.equal([claim.json.id, claim.json.tenant, claim.json.headers], [options.id, 'acme', options.headers]);
  await append(one, { stream: 'jobs/exact/progress/a%2Fb%25%2A', values: [10, 50], finish: {} });
  const status = await queue.status(options.id);
  assert.equal(status, { ...status, ...options, progress: 50 });
  await queue.post('/complete', `{"receipt":"${claim.json.receipt}","result":${big}}`);
  for (const path of ['/jobs', '/job?id=a/b%25*&value=true'])
    for (const name of ['value', 'result']) assert.match(`${(await queue.call('GET', path)).body}`, `"${name}":${big}`);
  assert.match(`${(await queue.call('POST', '/outcomes', { ids: [options.id] })).body}`, `"result":${big}`);
});

test('null is a value and a result', async ([one]) => {
  const queue = new QueueCalls(one, 'null');
  const { id } = await queue.post('/jobs', { value: null });
  await queue.run('/complete', { result: null });
  const { value, result } = await queue.get(`/job?id=${id}&value=true`);
  assert.equal([value, result], [null, null]);
});

test(
  'a delayed job runs when it is due, also with a sequence or a large value',
  async ([one], cluster) => {
    const queue = new QueueCalls(one, 'delays');
    for (const sequence of [undefined, 's'])
      for (const value of ['small', 'x'.repeat(5_000)]) {
        const { id } = await queue.post('/jobs', { value, sequence, after_ms: 5_000 });
        assert.is((await queue.status(id)).state, 'delayed');
        await cluster.advance(5_100);
        const job = await queue.claim();
        assert.equal([job.id, job.value], [id, value]);
        await queue.post('/complete', { receipt: job.receipt });
      }
  },
  { nodes: 1 },
);

test('an id, an idempotency key or a unique key adds a job once', async ([one]) => {
  const queue = new QueueCalls(one, 'once');
  await queue.add('a');
  assert.equal(await queue.add('a', { sequence: 's' }), { id: 'a', is_new: false });
  const job = { value: 1, unique: 'page' };
  const first = await queue.withKey('first').post('/jobs', job);
  assert.equal(await queue.withKey('first').post('/jobs', job), { id: first.id, is_new: true });
  assert.is(errorOf(await queue.withKey('first').call('POST', '/jobs', { value: 2 })), '422 KEY_REUSED');
  for (let i = 0; i < 2; i++)
    assert.equal(await queue.withKey('second').post('/jobs', job), { id: first.id, is_new: false });
  assert.is((await queue.post('/jobs', { ...job, replace: true })).is_new, true);
  assert.equal(await queue.counts(), { waiting: 2, cancelled: 1 });
});

test('a job shows its last five tries, across a death and a retry', async ([one]) => {
  const queue = new QueueCalls(one, 'tries');
  await queue.put({ tries: 6, backoff_ms: 0 });
  await queue.add('a');
  const errors = [1, 2, 3, 4, 5, 6].map((n) => ({ name: 'KeyError', message: `try ${n}`, stack: 'at main' }));
  for (const error of errors) await queue.run('/fail', { error });
  const tries = errors.map((error) => ({ ...attempt, error }));
  const { state, attempts, error } = await queue.status('a');
  assert.equal([state, error, attempts], ['dead', 'try 6', tries.slice(1)]);
  await queue.act('/retry', { state: 'dead' });
  await queue.run('/complete');
  assert.equal((await queue.status('a')).attempts, [...tries.slice(2), attempt]);
});

test('the worker of a cancelled job has lost its lease', async ([one]) => {
  const queue = new QueueCalls(one, 'lost');
  await queue.add('a');
  const { receipt } = await queue.claim();
  assert.is((await queue.post('/renew', { receipt })).lease_ms, 30_000);
  assert.equal(await queue.post('/job/cancel', { id: 'a' }), { state: 'cancelled' });
  const reports = { '/renew': {}, '/progress': { progress: 1 }, '/complete': {}, '/fail': { error: 'x' } };
  for (const [path, more] of Object.entries(reports))
    assert.is(errorOf(await queue.call('POST', path, { receipt, ...more })), '409 LEASE_LOST', path);
});

test('a renewal says that a job of a sequence is cancelled, and the next one waits for its release', async ([one]) => {
  const queue = new QueueCalls(one, 'cancelled-in-line');
  for (const id of ['a', 'b']) await queue.add(id, { sequence: 's' });
  const { receipt } = await queue.claim();
  const renewed = { offsets: [], lease_ms: 30_000 };
  assert.equal(await queue.post('/renew', { receipt }), renewed);
  await queue.post('/job/cancel', { id: 'a' });
  assert.equal(await queue.post('/renew', { receipt }), { ...renewed, cancelled: true });
  assert.equal(await queue.post('/progress', { receipt, progress: 1 }), { ...renewed, cancelled: true });
  for (const id of ['a', 'b']) assert.is((await queue.status(id)).progress, undefined);
  assert.is((await queue.call('POST', '/claim?timeout=0', {})).status, 204);
  await queue.post('/release', { receipt });
  assert.is(await queue.run('/complete'), 'b');
});

test('only the current try can report progress, at any node and for any kind of job', async ([one, two]) => {
  const queue = new QueueCalls(one, 'progress');
  const elsewhere = new QueueCalls(two, 'progress');
  for (const [id, options] of Object.entries({ 'a/b': {}, inLine: { sequence: 's' }, delayed: { after_ms: 0 } })) {
    await queue.add(id, options);
    const old = await queue.claim();
    await queue.post('/fail', { receipt: old.receipt, error: 'no', permanent: true });
    await queue.act('/retry', { ids: [id] });
    const { receipt } = await queue.claim();
    const report = `{"receipt":"${receipt}","progress":[\n1790000000000000123]}`;
    assert.equal(await elsewhere.post('/progress', report), { offsets: [], lease_ms: 30_000 });
    assert.is(errorOf(await queue.call('POST', '/progress', { receipt: old.receipt, progress: 0 })), '409 LEASE_LOST');
    assert.match(`${(await queue.call('GET', `/job?id=${id}`)).body}`, '"progress":[1790000000000000123]');
    await queue.post('/complete', { receipt });
  }
});

test('a hold stops the tenant or the whole queue, and uses no try', async ([one]) => {
  const queue = new QueueCalls(one, 'held');
  await queue.put({ tries: 1 });
  const hold = { error: 'too many requests', retry_after_ms: 3_600_000 };
  await queue.add('a1', { tenant: 'a' });
  await queue.run('/fail', { ...hold, hold: 'tenant' });
  await queue.add('a2', { tenant: 'a' });
  for (const id of ['b1', 'b2']) await queue.add(id, { tenant: 'b' });
  assert.is(await queue.run('/fail', { ...hold, hold: 'group' }), 'b1');
  assert.is((await queue.call('POST', '/claim?timeout=0', {})).status, 204);
  assert.equal(await queue.counts(), { waiting: 4 });
});

test('a job that is given back keeps its place, and its sequence waits while it still runs', async ([one]) => {
  const queue = new QueueCalls(one, 'released');
  const release = async (fields: object = {}): Promise<unknown> => {
    const { id, receipt, failures } = await queue.claim();
    assert.is(failures, 0);
    for (let i = 0; i < 2; i++) await queue.post('/release', { receipt, ...fields });
    return id;
  };
  for (const id of ['a', 'b']) await queue.add(id);
  assert.equal([await release(), await release({ still_running: true })], ['a', 'a']);
  assert.equal([await queue.run('/complete'), await queue.run('/complete')], ['a', 'b']);

  for (const id of ['c', 'd']) await queue.add(id, { sequence: 's' });
  assert.is(await release(), 'c');
  assert.is(await release({ still_running: true }), 'c');
  assert.is((await queue.call('POST', '/claim?timeout=0', {})).status, 204);
});

test('a job that is given back unstarted regains its unique key, unless a newer job has it', async ([one]) => {
  for (const options of [{}, { sequence: 's' }]) {
    const queue = new QueueCalls(one, `unstarted${Object.keys(options)}`);
    const holder = async (): Promise<unknown> => (await queue.post('/jobs', { value: 1, unique: 'k', ...options })).id;
    const release = ({ receipt }: Json, unstarted: boolean) => queue.post('/release', { receipt, unstarted });
    const first = await holder();
    for (let i = 0; i < 2; i++) await release(await queue.claim(), true);
    assert.is(await holder(), first);

    const lease = await queue.claim();
    const second = await holder();
    await release(lease, true);
    assert.is.not(second, first);
    assert.is(await holder(), second);
    assert.is(await queue.run('/complete'), first);

    // Once a handler may have begun, no later lease returns the key.
    await release(await queue.claim(), false);
    await release(await queue.claim(), true);
    assert.is.not(await holder(), second);
  }
});

test('of two jobs that are given back unstarted, the newer one has the unique key', async ([one]) => {
  const queue = new QueueCalls(one, 'both-unstarted');
  const holder = async (): Promise<unknown> => (await queue.post('/jobs', { value: 1, unique: 'k' })).id;
  await holder();
  const older = await queue.claim();
  await holder();
  const newer = await queue.claim();
  for (const { receipt } of [older, newer]) await queue.post('/release', { receipt, unstarted: true });
  assert.is(await holder(), newer.id);
});

test("the group's routes name the job, and take its outcome", async ([one]) => {
  const queue = new QueueCalls(one, 'grouped');
  await queue.add('a');
  const endWith = async (path: string, fields: object): Promise<void> => {
    const [{ receipt, job } = {}] = bodyOf(await queue.call('POST', '/claim', {}, 'groups')).messages as Json[];
    assert.is((job as Json).id, 'a');
    bodyOf(await queue.call('POST', path, { receipt, ...fields }, 'groups'));
  };
  await endWith('/fail', { error: 'x', thrown: { name: 'E', message: 'x' }, permanent: true });
  assert.equal(await queue.ids('state=dead'), ['a']);
  assert.match(`${(await queue.call('GET', '/dead', undefined, 'groups')).body}`, '"job":{"id":"a"');
  await post(one, 'groups/grouped/replay');
  await endWith('/ack', { outcome: { result: 1 } });
  assert.is((await queue.status('a')).result, 1);
});

test('a bad job is refused, and declares no queue', async ([one]) => {
  const queue = new QueueCalls(one, 'bad');
  for (const [options, detail] of [
    [{ value: undefined }, '"value" is missing'],
    [{ delay: 5 }, 'unknown field "delay"'],
    [{ id: '' }, '1 to 255 bytes'],
    [{ id: 17 }, '"id" must be Unicode text'],
    [{ id: 'x'.repeat(240) }, '"id" is too long by 3 bytes'],
    [{ sequence: '\ud800' }, 'Unicode'],
    [{ id: 'a', unique: 'b' }, 'only one of'],
    [{ replace: true }, '"replace" only with "unique"'],
    [{ headers: { n: 1 } }, '"headers.n" must be a string'],
    [{ at: 'tomorrow' }, '"at" must be'],
    [{ at: now, after_ms: 1 }, 'only one of'],
    [{ priority: 0 }, '"priority" must be'],
  ] as const) {
    const answer = await queue.call('POST', '/jobs', { value: 1, ...options });
    assert.is(errorOf(answer), '400 JOB_INVALID');
    assert.match(`${answer.json.detail}`, detail);
  }
  assert.is(
    errorOf(await queue.call('POST', '/jobs', { value: 'x'.repeat(2_200_000), sequence: 's' })),
    '413 BODY_TOO_LARGE',
  );
  assert.is(errorOf(await queue.call('GET', '')), '404 QUEUE_NOT_FOUND');
});

test('a bad report leaves the job running', async ([one]) => {
  const queue = new QueueCalls(one, 'reports');
  await queue.add('a');
  const { receipt } = await queue.claim();
  for (const [path, body] of [
    ['/complete', {}],
    ['/complete', { receipt, value: 1 }],
    ['/renew', { receipt, alone: true }],
    ['/progress', { receipt }],
    ['/fail', { receipt }],
    ['/fail', { receipt, error: 'x', hold: 'group' }],
    ['/fail', { receipt, error: 5 }],
    ['/fail', { receipt, error: { message: 5 } }],
    ['/fail', { receipt, error: 'x', permanent: true, retry_after_ms: 1 }],
  ] as const)
    assert.is(errorOf(await queue.call('POST', path, body)), '400 PARAMETER_INVALID', JSON.stringify(body));
  assert.equal(await queue.counts(), { running: 1 });
});

test("a group with other streams is not taken for a queue's", async ([one]) => {
  await put(one, 'groups/other', { streams: 'other/*' });
  const queue = new QueueCalls(one, 'other');
  for (const [path, body] of [
    ['/jobs', { value: 1 }],
    ['/claim', {}],
    ['/pause', {}],
  ] as const)
    assert.is(errorOf(await queue.call('POST', path, body)), '409 GROUP_DIFFERS');
  assert.is(errorOf(await queue.call('POST', '/resume', {})), '404 QUEUE_NOT_FOUND');
  assert.is(errorOf(await queue.call('POST', '/complete', { receipt: anyReceipt })), '404 QUEUE_NOT_FOUND');
});

Jobs.run();
