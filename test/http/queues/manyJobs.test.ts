/** Listing, retrying and cancelling many jobs over HTTP. */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { streamLimits } from '../../../database/schema/limits.ts';
import { callAt, clusterTests, errorOf, trimAll } from '../../support/nodeCalls.ts';
import { largeWrites } from '../../support/testCluster.ts';
import { untilTrue } from '../../support/waiting.ts';
import { QueueCalls } from './queueCalls.ts';

const Many = suite('many jobs over HTTP');
const test = clusterTests(Many, { ...largeWrites, nodes: 1 });

test('pages list each job once, with the dead ones last', async ([node]) => {
  const queue = new QueueCalls(node, 'pages');
  await queue.add('z');
  await queue.kill();
  await queue.addOneOfEach({ tenant: 'acme' });
  await queue.add('é/1', { sequence: 's' });
  const living = ['cancelled', 'delayed', 'done', 'retrying', 'running', 'waiting'];
  for (const limit of [1, 3, 100]) {
    assert.equal(await queue.ids(`limit=${limit}`), [...living, 'é/1', 'z', 'dead']);
    assert.equal(await queue.ids(`limit=${limit}&tenant=acme`), [...living, 'dead']);
    assert.ok((await queue.pages(`limit=${limit}`)).every((page) => page.length <= limit));
  }
});

test('a dead job has its status after its cleanup, for as long as it is counted', async ([node], cluster) => {
  const queue = new QueueCalls(node, 'counted');
  await queue.put({ keep_finished: { seconds: 0 } });
  for (const [id, error] of [
    ['a/1', 'older'],
    ['a/1', 'newer'],
    ['b', 'other'],
  ] as const) {
    await queue.add(id);
    await queue.run('/fail', { error, permanent: true });
    await cluster.advance(10_000);
  }
  const [older, newer] = await queue.ids('state=dead&id_prefix=a/&limit=1');
  assert.equal(
    [newer, (await queue.status(older)).error, (await queue.status(newer)).error],
    ['a/1', 'older', 'newer'],
  );
  assert.equal((await queue.post('/outcomes', { ids: ['b', 'c'] })).outcomes, [
    { id: 'b', state: 'dead', failures: 1, error: 'other' },
    { id: 'c', state: 'unknown' },
  ]);
  const status = await queue.get('/job?id=b&wait=true');
  assert.equal([status.state, status.value], ['dead', undefined]);
  assert.equal(await queue.get('/job/events?id=b&live=long-poll'), { events: [{ type: 'end', status }] });
  assert.equal(await queue.get('/steps?id=b'), { steps: [], count: 0 });
  assert.equal(await queue.post('/job/cancel', { id: 'b' }), { state: 'dead' });

  assert.is(await queue.act('/cancel', { state: 'dead', ids: [newer] }), 1);
  assert.is(errorOf(await queue.call('GET', '/job?id=a/1')), '404 JOB_NOT_FOUND');
  assert.equal(await queue.ids('state=dead&id_prefix=a'), [older]);
});

test('an error chooses the retrying and dead jobs that contain it, and no others', async ([node]) => {
  const queue = new QueueCalls(node, 'errors');
  for (const [id, error] of Object.entries({ a: 'said "é" at 1', b: 'refused', c: 'said "é" at 2', d: 'refused' }))
    for (const ending of [{ permanent: true }, { retry_after_ms: 3_600_000 }]) {
      await queue.add('permanent' in ending ? id.toUpperCase() : id);
      await queue.run('/fail', { error, ...ending });
    }
  await queue.add('delayed', { after_ms: 3_600_000 });
  await queue.add('waiting');
  assert.equal(await queue.ids(`limit=1&error=${encodeURIComponent('"é"')}`), ['a', 'c', 'A', 'C']);
  assert.equal(await queue.get('/count?state=dead&error=ref&by_error=true'), {
    count: 2,
    errors: [{ kind: 'refused', error: 'refused', count: 2, id: 'B' }],
    cursor: null,
  });
  assert.equal(await queue.ids(`state=dead&error_kind=${encodeURIComponent('said "é" at *')}`), ['A', 'C']);
  assert.is(await queue.act('/cancel', { state: 'dead', error_kind: 'said' }), 0);
  assert.is(errorOf(await queue.call('POST', '/cancel', { error: '' })), '400 PARAMETER_INVALID');
  assert.is(await queue.act('/cancel', { error: 'Refused' }), 0);
  assert.is(await queue.act('/cancel', { error: 'refused' }), 2);
  assert.is(await queue.act('/cancel', { state: 'dead', error: 'at 2' }), 1);
  assert.is(await queue.act('/retry', { error: '"é"', ids: ['A', 'B', 'delayed'] }), 1);
  assert.is(await queue.act('/retry', { error: '"é"' }), 2);
  assert.equal(
    [await queue.ids('state=waiting'), await queue.ids('state=dead')],
    [
      ['A', 'a', 'c', 'waiting'],
      ['B', 'D'],
    ],
  );
});

test('a page is bounded in its bytes, and in the jobs that it examines', async ([node]) => {
  const queue = new QueueCalls(node, 'bounds');
  for (const id of 'abcd') await queue.add(id, { value: 'x'.repeat(600_000), tenant: 'acme' });
  await queue.fill(2_100);
  const pages = await queue.pages('state=waiting&tenant=acme');
  assert.equal(
    pages.map((page) => page.length),
    [0, 2, 2],
  );
});

test(
  'a dead job is listed and retried with its options after its cleanup and a trim',
  async ([node], cluster) => {
    const queue = new QueueCalls(node, 'gone');
    await queue.put({ keep_finished: { seconds: 0 } });
    await queue.add('a', { tenant: 'acme', priority: 1, sequence: 's', headers: { h: '1' } });
    await queue.kill();
    await queue.ids('state=dead');
    const status = await queue.get('/job?id=a&value=true');
    await cluster.advance(10_000);
    await trimAll(node);
    const cleaned = { ...status, cleaned_up: true };
    assert.equal([await queue.get('/job?id=a&value=true'), await queue.pages('state=dead')], [cleaned, [[cleaned]]]);
    assert.is(await queue.act('/retry', { state: 'dead', tenant: 'acme' }), 1);
    const again = await queue.status('a');
    for (const name of ['tenant', 'priority', 'sequence', 'headers', 'added_at'])
      assert.equal(again[name], status[name], name);
    assert.is(await queue.run('/complete'), 'a');
  },
  { nodes: 1 },
);

test('retry makes dead, retrying and delayed jobs wait', async ([node]) => {
  const queue = new QueueCalls(node, 'retry');
  await queue.addOneOfEach();
  assert.is(await queue.act('/retry', { ids: [] }), 0);
  assert.is(await queue.act('/retry', { state: 'dead', tenant: 'nobody' }), 0);
  assert.is(await queue.act('/retry', { state: 'retrying' }), 1);
  assert.is(await queue.act('/retry', { ids: ['dead', 'delayed', 'done', 'missing'] }), 2);
  assert.equal(await queue.ids('state=waiting'), ['dead', 'delayed', 'retrying', 'waiting']);
});

test('a search finds dead letters by their error in any case, and not by their other fields', async ([node]) => {
  const queue = new QueueCalls(node, 'search');
  for (const [id, error] of Object.entries({ a: 'The "Worker" is down', b: 'no' })) {
    await queue.add(id);
    await queue.run('/fail', { error, permanent: true });
  }
  for (const text of ['worker', '"WORKER"']) {
    const { body } = await callAt(node, `/v1/groups/search/dead?contains=${encodeURIComponent(text)}`);
    assert.is(JSON.parse(`${body}`).stream, 'jobs/search/a');
  }
  await queue.add('c', { value: String.raw`{"name":"Mu\u00f1oz"}` });
  await queue.run('/fail', { error: 'no', permanent: true });
  const { body } = await callAt(node, `/v1/groups/search/dead?contains=${encodeURIComponent('"muñoz"')}`);
  assert.is(JSON.parse(`${body}`).stream, 'jobs/search/c');
});

test('cancel discards dead jobs only if it names their state', async ([node]) => {
  const queue = new QueueCalls(node, 'cancel');
  await queue.addOneOfEach({ tenant: 'acme' });
  assert.is(await queue.act('/cancel', { tenant: 'acme' }), 4);
  for (const id of ['done', 'dead', 'cancelled']) assert.equal(await queue.post('/job/cancel', { id }), { state: id });
  assert.is(errorOf(await queue.call('POST', '/job/cancel', { id: 'missing' })), '404 JOB_NOT_FOUND');
  assert.equal(await queue.counts(), { done: 1, dead: 1, cancelled: 5 });
  assert.is(await queue.act('/cancel', { state: 'dead' }), 1);
  const { state, letter } = await queue.status('dead');
  assert.equal([state, letter, await queue.ids('state=dead')], ['dead', undefined, []]);
  assert.equal(await queue.counts(), { done: 1, cancelled: 5 });
});

test('an action leaves later jobs alone, and a repeated step gets the same answer', async ([node]) => {
  const queue = new QueueCalls(node, 'steps');
  await queue.put();
  await queue.fill(1_200);
  const first = await queue.withKey('step').post('/cancel', { state: 'waiting' });
  assert.ok(first.cursor);
  await queue.add('later');
  assert.equal(await queue.withKey('step').post('/cancel', { state: 'waiting' }), first);
  assert.is(await queue.act('/cancel', { state: 'waiting', cursor: first.cursor }), 1_200 - Number(first.count));
  assert.equal(await queue.ids('state=waiting'), ['later']);
});

test('a bad filter is refused, and changes nothing', async ([node]) => {
  const queue = new QueueCalls(node, 'filters');
  await queue.add('a', { after_ms: 3_600_000 });
  await queue.add('b', { after_ms: 3_600_000 });
  const { cursor } = await queue.get('/jobs?limit=1');
  for (const query of [
    'state=failed',
    'state=dying',
    'state=',
    'tenant=',
    'limit=0',
    'cursor=x',
    `cursor=${cursor}&state=dead`,
  ]) {
    const answer = await queue.call('GET', `/jobs?${query}`);
    assert.is(errorOf(answer), '400 PARAMETER_INVALID', query);
    assert.match(`${answer.json.detail}`, query.split('=')[0] as string);
  }
  assert.is(errorOf(await queue.call('GET', '/jobs?status=dead')), '400 UNKNOWN_PARAMETER');
  const state = 'delayed';
  const filters = [
    {},
    { state: 'failed' },
    { state: 'done' },
    { status: state },
    { state, tenant: null },
    { state, tenant: '' },
    { state, ids: null },
    { ids: 'a' },
    { ids: ['a', 1] },
    { state, cursor: 'x' },
  ];
  for (const filter of filters)
    for (const action of ['/retry', '/cancel'])
      assert.is(errorOf(await queue.call('POST', action, filter)), '400 PARAMETER_INVALID', JSON.stringify(filter));
  assert.equal(await queue.counts(), { delayed: 2 });
});

test('an id that is too long to exist is not found, and a huge one is refused in a few words', async ([node]) => {
  const queue = new QueueCalls(node, 'long-ids');
  await queue.add('a');
  const long = '%'.repeat(8 * 1024);
  assert.is(errorOf(await queue.call('POST', '/job/cancel', { id: long })), '404 JOB_NOT_FOUND');
  assert.equal((await queue.call('POST', '/outcomes', { ids: [long] })).json, {
    outcomes: [{ id: long, state: 'unknown' }],
  });
  assert.equal((await queue.call('POST', '/cancel', { ids: [long] })).json, { count: 0, cursor: null });

  const huge = '%'.repeat(4_000_000);
  for (const [path, body] of [
    ['/jobs', { value: 1, id: huge }],
    ['/job/cancel', { id: huge }],
    ['/outcomes', { ids: [huge] }],
    ['/cancel', { ids: [huge] }],
    ['/retry', { tenant: huge }],
    ['/retry', { state: 'dead', cursor: huge }],
  ] as const) {
    const answer = await queue.call('POST', path, body);
    assert.is(answer.status, 400, path);
    assert.ok(answer.body.length < 500, path);
  }
});

test(
  'a dead job whose id has been used again is listed under an id that means only itself',
  async ([node], cluster) => {
    const queue = new QueueCalls(node, 'reused');
    await queue.put({ keep_finished: { seconds: 0 } });
    await queue.add('a', { value: 'old' });
    await queue.kill();
    await cluster.advance(6_000);
    await queue.add('a', { value: 'new' });
    await queue.kill();
    const [old, recent] = await queue.ids('state=dead');
    assert.equal([/^a~\d+$/.test(`${old}`), recent], [true, 'a']);
    assert.is(await queue.act('/cancel', { state: 'dead', ids: [old] }), 1);
    assert.equal(
      (await queue.pages('state=dead')).flat().map(({ value }) => value),
      ['new'],
    );
  },
  { nodes: 1 },
);

for (const sequence of [undefined, 's'])
  test(
    `dead jobs that had the same id keep their listed ids after their cleanup${sequence ? ', in a sequence' : ''}`,
    async ([node], cluster) => {
      const queue = new QueueCalls(node, 'twins');
      await queue.put({ keep_finished: { seconds: 0 } });
      for (const value of ['first', 'second', 'third']) {
        await queue.add('a', { value, sequence });
        await queue.kill();
        await cluster.advance(6_000);
      }
      const listed = async (filter = '') =>
        (await queue.pages(`state=dead&limit=1${filter}`)).flat().map(({ id, value }) => [id, value]);
      const [first, second, third] = await queue.ids('state=dead');
      assert.match(`${first} ${second} ${third}`, /^(a~\d+) (?!\1 )a~\d+ a$/);
      assert.equal(await listed('&id=a'), [['a', 'third']]);
      assert.equal(await listed(`&id=${second}`), [[second, 'second']]);

      // The id does not pass to an older job, whether the newest is discarded or the older one is replayed.
      for (const count of [1, 0]) assert.is(await queue.act('/cancel', { state: 'dead', ids: ['a'] }), count);
      assert.is(await queue.act('/retry', { ids: [second] }), 1);
      assert.equal(await queue.ids('state=waiting'), [second]);
      const { id, record, value, receipt } = await queue.claim();
      assert.equal([id, record, value], ['a', second, 'second']);
      assert.equal(await listed(), [[first, 'first']]);
      await queue.post('/complete', { receipt });
      await callAt(node, '/v1/groups/twins/replay', { method: 'POST' });
      assert.equal(await queue.ids('state=waiting'), [first]);

      // The node first reads this letter of `b` when it is spent.
      await queue.run('/complete');
      for (const value of ['older', 'discarded']) {
        await queue.add('b', { value, sequence });
        await queue.kill();
        if (value === 'discarded') await queue.act('/cancel', { state: 'dead', ids: ['b'] });
        await cluster.advance(6_000);
      }
      assert.match(`${await listed()}`, /^b~\d+,older$/);
    },
    { nodes: 1 },
  );

test(
  'stacks do not use up the room for dead letters',
  async ([node]) => {
    const queue = new QueueCalls(node, 'stacks');
    const ids = await queue.fill(20);
    for (const _ of ids)
      await queue.run('/fail', { error: { message: 'no', stack: 'x'.repeat(3_000) }, permanent: true });
    assert.equal(await queue.ids('state=dead'), ids);
    assert.is(((await queue.status(ids.at(-1))).attempts as unknown[]).length, 1);
  },
  { nodes: 1, node: { streamLimits: { ...streamLimits, keptBytes: 20_000 } } },
);

test(
  '/health warns before dead letters reach their limit, and discarding or replaying them makes room',
  async ([node]) => {
    const queue = new QueueCalls(node, 'private');
    const health = async () => `${(await callAt(node, '/health')).body}`;
    const untilRoom = () =>
      untilTrue('the warning ends', async () => !(await health()).includes('LIMIT_NEARLY_REACHED'));
    const fillWith = async (id: string) => {
      await queue.add(id, { value: 'x'.repeat(17_000) });
      await queue.kill();
      assert.match(
        await health(),
        /LIMIT_NEARLY_REACHED.*dead jobs of one queue take \d+ bytes.*--cancel --state dead/,
      );
      assert.not.match(await health(), 'private');
    };
    await fillWith('discarded');
    await queue.act('/cancel', { state: 'dead' });
    await untilRoom();
    await fillWith('replayed');
    await queue.act('/retry', { state: 'dead' });
    await queue.run('/complete');
    await untilRoom();
    await fillWith('open');
    await fillWith('refused');
    assert.is((await queue.call('POST', '/claim', { worker: 'w' })).status, 403);
    assert.equal(await queue.counts(), { done: 1, dead: 2 });
  },
  { nodes: 1, node: { streamLimits: { ...streamLimits, keptBytes: 20_000 } } },
);

test('a listing has a job once if it dies meanwhile, and leaves out those that are added meanwhile', async ([node]) => {
  const queue = new QueueCalls(node, 'moving');
  for (const id of 'abcd') await queue.add(id);
  const { jobs, cursor } = await queue.get('/jobs?limit=2');
  for (const _ of 'abc') await queue.kill();
  await queue.add('e');
  const rest = await queue.get(`/jobs?cursor=${cursor}`);
  const listed = [jobs, rest.jobs].flat() as { id: string; state: string }[];
  assert.equal(
    [listed.map(({ id, state }) => `${id} ${state}`), rest.cursor],
    [['a waiting', 'b waiting', 'c dead', 'd waiting'], null],
  );
});

Many.run();
