/** Steps, events and parking over HTTP, and what a job's status says about them. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { atNodes, bearer, callAt, clusterTests, errorOf, ownerToken, tokensFor } from '../../support/nodeCalls.ts';
import { timeAt, Wall } from '../jobCalls.ts';
import { anyReceipt, bodyOf, type Json, QueueCalls } from './queueCalls.ts';

const Steps = suite('steps over HTTP');
const wall = new Wall();
const test = clusterTests(Steps, { ports: wall.ports });
const now = timeAt(0);
const hourMs = 3_600_000;

const claim = (queue: QueueCalls): Promise<Json> => queue.post('/claim', { steps: true });
const stepsOf = (queue: QueueCalls, id = 'a'): Promise<Json> => queue.get(`/steps?id=${id}&consistency=linearizable`);

/** Adds the job `a`, and returns the receipt of its first try. */
async function begin(queue: QueueCalls, options: object = {}): Promise<unknown> {
  await queue.add('a', options);
  return (await claim(queue)).receipt;
}

test('a failed try is listed apart from the steps, and retry ends its back-off', async ([one]) => {
  const queue = new QueueCalls(one, 'failing');
  const receipt = await begin(queue);
  const error = { name: 'Declined', message: 'no funds' };
  const storeTry = (lease: unknown, fields: object) =>
    queue.post('/step', { receipt: lease, name: 'pay', failed: { ...error, ...fields } });
  await storeTry(receipt, { try: 1, retry_after_ms: hourMs });
  const failing = { name: 'pay', kind: 'step', state: 'retrying', tries: 1, error, began_at: now, ended_at: now };
  const { steps, failing: listed } = await stepsOf(queue);
  assert.equal([steps, listed], [[], [{ ...failing, until: timeAt(hourMs), retry_in_ms: hourMs }]]);

  const rest = { error, tries: 0, retry_after_ms: hourMs };
  await queue.post('/fail', { receipt, ...rest });
  await queue.post('/retry', { state: 'retrying' });
  const second = await claim(queue);
  assert.equal((await stepsOf(queue)).failing, [{ ...failing, until: now, retry_in_ms: 0 }]);
  await storeTry(second.receipt, { try: 2, backoff_ms: hourMs });
  assert.ok(Number(((await stepsOf(queue)).failing as Json[])[0]?.retry_in_ms) >= 2 * hourMs);
  await queue.post('/fail', { receipt: second.receipt, ...rest, again: true });
  const { state, failures, attempts } = await queue.status('a');
  assert.equal([state, failures, (attempts as Json[]).length], ['retrying', 1, 1]);
});

test('a job stores a step, parks, and goes on when its event comes', async ([one, two]) => {
  const queue = new QueueCalls(one, 'orders');
  const receipt = await begin(queue);
  assert.equal(await stepsOf(queue), { steps: [], count: 0 });
  await queue.post('/step', { receipt, name: 'charge', result: { paid: true }, ms: 20 });
  await queue.post('/step', { receipt, name: 'review', events: ['yes', 'no'], after_ms: hourMs });
  await queue.post('/release', { receipt, park: 3 });

  const review = { name: 'review', kind: 'waitFor', events: ['yes', 'no'] };
  const until = timeAt(hourMs);
  const parked = { state: 'parked', until, has_steps: true, parked: true, awaits: [{ ...review, until }] };
  const status = { id: 'a', added_at: now, attempts: [], ...parked };
  assert.equal(await queue.status('a'), status);
  assert.equal(await queue.pages('state=parked'), [[{ ...status, value: 'a' }]]);

  await new QueueCalls(two, 'orders').post('/send', { id: 'a', event: 'yes', data: 7 });
  const { has_steps, failures, tries } = await claim(queue);
  assert.equal([has_steps, failures, typeof tries], [true, 0, 'number']);
  const done = { state: 'done', ended_at: now };
  const { offset: _offset, ...listed } = await stepsOf(queue);
  assert.equal(listed, {
    steps: [
      { name: 'charge', kind: 'step', ...done, began_at: timeAt(-20), result: { paid: true } },
      { ...review, ...done, began_at: now, result: { event: 'yes', data: 7 } },
    ],
    count: 3,
  });
});

test('`after` lists only the steps that have changed, unless it is from another job', async ([one]) => {
  const queue = new QueueCalls(one, 'changes');
  const changesAfter = async ({ offset }: Json): Promise<unknown[]> => {
    const { steps, is_partial } = await queue.get(`/steps?id=a&consistency=linearizable&after=${offset}`);
    return [is_partial, ...(steps as Json[]).map(({ name, state }) => `${name} ${state}`)];
  };
  const receipt = await begin(queue);
  await queue.post('/step', { receipt, name: 'review', events: ['yes'] });
  await queue.post('/step', { receipt, name: 'charge', result: 1 });
  const known = await stepsOf(queue);
  assert.equal(await changesAfter(known), [true]);
  await queue.post('/step', { receipt, name: 'ship', result: 2 });
  await queue.post('/send', { id: 'a', event: 'yes' });
  assert.equal(await changesAfter(known), [true, 'review done', 'ship done']);

  const other = new QueueCalls(one, 'others');
  await other.post('/step', { receipt: await begin(other), name: 'charge', result: 1 });
  assert.equal(await changesAfter(await stepsOf(other)), [undefined, 'review done', 'charge done', 'ship done']);
});

test('parking removes the timeout of a wait whose event has come', async ([one]) => {
  const queue = new QueueCalls(one, 'spent');
  const receipt = await begin(queue);
  await queue.post('/send', { id: 'a', event: 'early' });
  await queue.post('/step', { receipt, name: 'wait', events: ['early'], after_ms: hourMs });
  await queue.post('/step', { receipt, name: 'nap', at: timeAt(2 * hourMs) });
  await queue.post('/release', { receipt, park: 4 });
  const { until, awaits } = await queue.status('a');
  assert.equal([until, awaits], [timeAt(2 * hourMs), [{ name: 'nap', kind: 'sleep', until }]]);
});

test('a child names its parent, also when it is dead, and the parent gets its outcome', async ([one]) => {
  const parents = new QueueCalls(one, 'parents');
  const children = new QueueCalls(one, 'children');
  const receipt = await begin(parents);
  const call = { receipt, name: 'label', job: { queue: 'children', id: 'x/y', value: 1 } };
  await parents.post('/step', call);
  assert.is(errorOf(await parents.call('POST', '/step', { ...call, name: 'again' })), '409 OFFSET_CONFLICT');
  await parents.post('/release', { receipt, park: 2 });
  assert.equal((await parents.status('a')).awaits, [{ name: 'label', kind: 'call', queue: 'children' }]);

  const parent = { queue: 'parents', id: 'a' };
  assert.equal((await children.status('x/y')).parent, parent);
  await children.kill();
  assert.equal((await children.pages('state=dead'))[0]?.[0]?.parent, parent);
  const next = await claim(parents);
  const error = { name: 'JobDead', message: 'no' };
  const times = { began_at: now, ended_at: now };
  const failed = { name: 'label', kind: 'call', queue: 'children', jobs: ['x/y'], state: 'failed', error, ...times };
  assert.equal((await stepsOf(parents)).steps, [failed]);
  await parents.post('/step', { receipt: next.receipt, name: 'label', error });
  assert.equal((await stepsOf(parents)).steps, [{ ...failed, is_final: true }]);
});

test('a job that only names a parent in its message has none', async ([one]) => {
  const queue = new QueueCalls(one, 'pretenders');
  await queue.put();
  const appends = [{ stream: 'jobs/pretenders/a', values: [{ value: 1, parent: 'jobs/pretenders/b' }] }];
  bodyOf(await callAt(one, '/v1/append', { body: JSON.stringify({ appends }) }));
  assert.is((await queue.status('a')).parent, undefined);
});

test('results and the data of events keep all their digits', async ([one]) => {
  const queue = new QueueCalls(one, 'digits');
  const receipt = await begin(queue);
  await queue.post('/step', `{"receipt":"${receipt}","name":"own","result":[\n 9007199254740993]}`);
  await queue.post('/send', '{"id":"a","event":"e","data":9007199254740995}');
  await queue.post('/step', { receipt, name: 'wait', events: ['e'] });
  await queue.post('/step', { receipt, name: 'child', job: { queue: 'digits', value: 1 } });
  await queue.post('/complete', `{"receipt":"${(await claim(queue)).receipt}","result":9007199254740997}`);
  const { body } = await queue.call('GET', '/steps?id=a');
  assert.equal(`${body}`.match(/9007\d+/g), ['9007199254740993', '9007199254740995', '9007199254740997']);
});

test('a repeated call adds its child once, and a repeated event is stored once', async ([one, two]) => {
  const queue = new QueueCalls(one, 'repeats');
  const receipt = await begin(queue);
  for (const node of [one, two]) {
    const calls = new QueueCalls(node, 'repeats');
    await calls.withKey('call').post('/step', { receipt, name: 'child', job: { queue: 'repeats', value: 1 } });
    await calls.withKey('event').post('/send', { id: 'a', event: 'e' });
  }
  assert.is((await stepsOf(queue)).count, 2);
  assert.equal(await queue.counts(), { running: 1, waiting: 1 });
});

test("a step resets the job's failures, and its own tries replace the queue's", async ([one]) => {
  const queue = new QueueCalls(one, 'tries');
  await queue.put({ tries: 1 });
  await queue.post('/fail', { receipt: await begin(queue), error: 'no', retry_after_ms: 0, tries: 2 });
  const { receipt, failures, tries } = await claim(queue);
  assert.equal([failures, tries], [1, 1]);
  await queue.post('/step', { receipt, name: 'first' });
  assert.is((await queue.status('a')).failures, 0);
});

test('a try that has lost its job stores nothing', async ([one]) => {
  const queue = new QueueCalls(one, 'lost');
  const receipt = await begin(queue, { sequence: 'line' });
  assert.is(errorOf(await queue.call('POST', '/step', { receipt: anyReceipt, name: 'late' })), '409 LEASE_LOST');
  await queue.post('/job/cancel', { id: 'a' });
  assert.is((await queue.post('/step', { receipt, name: 'late' })).cancelled, true);
  await queue.add('b', { sequence: 'line' });
  await queue.post('/release', { receipt, park: 1 });
  assert.is((await claim(queue)).id, 'b');
  assert.equal(await stepsOf(queue), { steps: [], count: 0 });
});

test('an event for a job that cannot take it is refused', async ([one]) => {
  const queue = new QueueCalls(one, 'refusals');
  const send = async (id: string): Promise<string> => errorOf(await queue.call('POST', '/send', { id, event: 'e' }));
  assert.is(await send('a'), '404 QUEUE_NOT_FOUND');
  await queue.post('/complete', { receipt: await begin(queue) });
  assert.is(await send('a'), '409 JOB_FINISHED');
  for (const id of ['b', 'b'.repeat(300)]) {
    assert.is(await send(id), '404 JOB_NOT_FOUND');
    assert.is(errorOf(await queue.call('GET', `/steps?id=${id}`)), '404 JOB_NOT_FOUND');
  }
});

test('a step is only one thing', async ([one]) => {
  const queue = new QueueCalls(one, 'invalid');
  const job = { queue: 'invalid', value: 1 };
  const mixtures = [
    { result: 1, after_ms: 1 },
    { result: null, events: ['e'] },
    { job, events: ['e'] },
    { job, ms: 1 },
  ];
  for (const fields of [...mixtures, { events: [] }, { kind: 'call' }, { job: { ...job, unique: 'key' } }]) {
    const answer = await queue.call('POST', '/step', { receipt: anyReceipt, name: 'step', ...fields });
    assert.is(errorOf(answer), '400 PARAMETER_INVALID', JSON.stringify(fields));
  }
});

test('the status leaves out the waits of a job with large steps, which are still listed', async ([one]) => {
  const queue = new QueueCalls(one, 'large');
  const receipt = await begin(queue);
  const result = 'x'.repeat(100_000);
  for (let i = 0; i < 12; i++) await queue.post('/step', { receipt, name: `part ${i}`, result });
  await queue.post('/step', { receipt, name: 'wait', events: ['e'] });
  await queue.post('/release', { receipt, park: 14 });
  const { parked, awaits } = await queue.status('a');
  assert.equal([parked, awaits], [true, undefined]);
  const results = ((await stepsOf(queue)).steps as Json[]).map((step) => step.result);
  assert.equal(results, [...Array(12).fill(result), undefined]);
});

const [guarded, sender, follower] = tokensFor(['write=jobs/q/steps/a'], ['read=jobs/q/a']);

Steps(
  'the right to send events allows nothing else, and the right to a record does not show the waits',
  atNodes(async ([node]) => {
    const queue = new QueueCalls(node, 'q', bearer(ownerToken));
    const receipt = await begin(queue);
    await queue.post('/step', { receipt, name: 'wait', events: ['never'] });
    await queue.post('/release', { receipt, park: 9 });
    const { parked, awaits } = await new QueueCalls(node, 'q', bearer(follower)).status('a');
    assert.equal([parked, awaits], [true, undefined]);

    const headers = bearer(sender);
    const append = (fields: object) => {
      const appends = [{ stream: 'jobs/q/steps/a', keep: true, values: [{ event: 'e' }], ...fields }];
      return callAt(node, '/v1/append', { headers, body: JSON.stringify({ appends }) });
    };
    bodyOf(await append({}));
    const timers = { wait: { after_ms: 0, value: { step: 'wait' } } };
    for (const fields of [{ values: [{ value: 1 }] }, { timers }, { finish: { keep_seconds: 0 } }, { ttl_seconds: 1 }])
      assert.is(errorOf(await append(fields)), '403 RIGHT_MISSING', JSON.stringify(fields));
    assert.is(
      errorOf(await callAt(node, '/v1/stream/jobs/q/steps/a', { method: 'DELETE', headers })),
      '403 RIGHT_MISSING',
    );
    assert.is((await stepsOf(queue)).count, 2);
  }, guarded),
);

Steps(
  'that right cannot add a job under its name, but can delete one that has that name',
  atNodes(async ([node]) => {
    const queue = new QueueCalls(node, 'q', bearer(ownerToken));
    await queue.post('/jobs', { id: 'a', value: 1 });
    const headers = bearer(sender);
    const body = JSON.stringify({ appends: [{ stream: 'jobs/q/steps/a', keep: true, values: [{ value: 2 }] }] });
    const add = (as = headers) => callAt(node, '/v1/append', { headers: as, body });
    assert.is(errorOf(await add()), '403 RIGHT_MISSING');
    bodyOf(await add(bearer(ownerToken)));
    assert.equal(await queue.counts(), { waiting: 2 });

    assert.is((await callAt(node, '/v1/stream/jobs/q/steps/a', { method: 'DELETE', headers })).status, 204);
    await callAt(node, '/v1/stream/jobs/q/a', { method: 'DELETE', headers: bearer(ownerToken) });
    assert.is(errorOf(await add()), '403 RIGHT_MISSING', 'also when the job is gone');
  }, guarded),
);

// This is the last test, because it moves the clock.
test('a wait that begins after its time takes no event that came later', async ([one]) => {
  const queue = new QueueCalls(one, 'late');
  const receipt = await begin(queue);
  await queue.post('/send', { id: 'a', event: 'paid', data: 1 });
  wall.ms = 2_000;
  await queue.post('/send', { id: 'a', event: 'paid', data: 2 });
  for (const name of ['first', 'second'])
    await queue.post('/step', { receipt, name, events: ['paid'], at: timeAt(1_000) });
  const steps = (await stepsOf(queue)).steps as Json[];
  assert.equal(
    steps.map(({ kind, state, result }) => [kind, state, result]),
    [
      ['waitFor', 'done', { event: 'paid', data: 1 }],
      ['waitFor', 'done', undefined],
    ],
  );
});

Steps.run();
