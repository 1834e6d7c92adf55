/** Many children and a step's attachments over HTTP. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { digestValues } from '../../../database/schema/stepEntries.ts';
import { floorFormat } from '../../../protocol/formats/logFormats.ts';
import { clusterTests, errorOf } from '../../support/nodeCalls.ts';
import { untilTrue } from '../../support/waiting.ts';
import { type Json, QueueCalls } from './queueCalls.ts';

const Families = suite('families over HTTP');
const test = clusterTests(Families);

async function begin(queue: QueueCalls, options: object = {}): Promise<unknown> {
  await queue.add('a', options);
  return (await queue.post('/claim', { steps: true })).receipt;
}
const stepsOf = async (queue: QueueCalls): Promise<Json[]> =>
  (await queue.get('/steps?id=a&consistency=linearizable')).steps as Json[];

test("children inherit their parent's headers and tenant, and a call of many lists each outcome", async ([one]) => {
  const parents = new QueueCalls(one, 'parents');
  const children = new QueueCalls(one, 'children');
  const receipt = await begin(parents, { headers: { trace: 'ab' }, tenant: 'acme' });
  const all = { queue: 'children', of: 3, fail_fast: true };
  const jobs = [
    { value: null, id: null },
    { value: 2, headers: { own: '' } },
  ];
  await parents.withKey('first').post('/step', { receipt, name: 'all', all: { ...all, jobs } });
  const last = { ...all, from: 2, jobs: [{ value: 3, id: 'last', after_ms: 3_600_000 }] };
  await parents.post('/step', { receipt, name: 'all', all: last });
  assert.is((await stepsOf(parents))[0]?.missing, 3);
  await parents.post('/release', { receipt, park: 2 + 3 });

  const claims = [await children.post('/claim', {}), await children.post('/claim', {})] as [Json, Json];
  assert.equal(
    claims.map(({ value, headers, tenant }) => [value, headers, tenant]),
    [
      [null, { trace: 'ab' }, 'acme'],
      [2, { trace: 'ab', own: '' }, 'acme'],
    ],
  );
  await children.post('/complete', { receipt: claims[0].receipt, result: 7 });
  await children.post('/fail', { receipt: claims[1].receipt, error: 'no', permanent: true });
  const next = await parents.post('/claim?timeout=10000', { steps: true });
  const outcomes = (await stepsOf(parents))[0]?.outcomes as { result?: unknown; error?: Json }[];
  assert.equal(
    outcomes.map(({ result, error }) => result ?? error?.name),
    [7, 'JobDead', 'JobCancelled'],
  );

  await parents.post('/step', { receipt: next.receipt, name: 'one', job: { queue: 'children', value: 4 } });
  assert.equal((await children.post('/claim', {})).headers, { trace: 'ab' });
});

test('a step is stored together with its attachments, or not at all', async ([one]) => {
  const queue = new QueueCalls(one, 'attaching');
  const receipt = await begin(queue);
  const attaching = (name: string, stream: string) =>
    queue.call('POST', '/step', { receipt, name, result: 1, appends: [{ stream, job: { value: 1 } }] });
  assert.is((await attaching('first', 'jobs/attaching/b')).status, 200);
  assert.is(errorOf(await attaching('second', 'jobs/attaching/b')), '409 OFFSET_CONFLICT');
  const own = { receipt, name: 'third', appends: [{ stream: 'jobs/attaching/steps/a', values: [{ step: 'x' }] }] };
  assert.is(errorOf(await queue.call('POST', '/step', own)), '400 PARAMETER_INVALID');
  assert.equal(
    [(await stepsOf(queue)).map(({ name }) => name), await queue.counts()],
    [['first'], { running: 1, waiting: 1 }],
  );
});

test(
  'failing fast needs the newest log format, but a call of many does not',
  async ([one]) => {
    const queue = new QueueCalls(one, 'early');
    const receipt = await begin(queue);
    const all = { queue: 'early', jobs: [{ value: 1 }], of: 1 };
    const refused = await queue.call('POST', '/step', { receipt, name: 'all', all: { ...all, fail_fast: true } });
    assert.match(errorOf(refused), 'FORMAT_TOO_OLD');
    await queue.post('/step', { receipt, name: 'all', all });
    assert.equal(await queue.counts(), { running: 1, waiting: 1 });
  },
  { nodes: 1, node: { foundingFormat: floorFormat } },
);

test("a whole list gets the library's digest, and a failure stays as it was read", async ([one]) => {
  const queue = new QueueCalls(one, 'replayed');
  const receipt = await begin(queue);
  const all = { queue: 'replayed', jobs: [{ id: 'b', value: { n: 1 } }], of: 1 };
  await queue.post('/step', { receipt, name: 'all', all });
  const child = await queue.post('/claim', { steps: true });
  await queue.post('/fail', { receipt: child.receipt, error: 'no', permanent: true });
  const { count } = await queue.get('/steps?id=a&consistency=linearizable');
  await queue.post('/retry', { ids: ['b'] });
  const error = { name: 'JobDead', message: 'no' };
  await queue.post('/step', { receipt, name: 'all', error, count });
  const [{ digest, outcomes }] = (await stepsOf(queue)) as [Json];
  assert.equal([digest, outcomes], [digestValues([{ n: 1 }]), [{ error }]]);
});

test('the relatives that a discard or a deletion would end are counted, each once', async ([one]) => {
  const [top, middle, leaves] = ['top', 'middle', 'leaves'].map((name) => new QueueCalls(one, name)) as [
    QueueCalls,
    QueueCalls,
    QueueCalls,
  ];
  const callAll = (queue: QueueCalls, receipt: unknown, name: string, of: number) =>
    queue.post('/step', { receipt, name: 'all', all: { queue: name, of, jobs: Array(of).fill({ value: 1 }) } });
  await callAll(top, await begin(top), 'middle', 4);
  for (const [children, error] of [
    [1, 'early'],
    [2, 'late'],
    [4, undefined],
  ] as const) {
    const { receipt } = await middle.post('/claim', { steps: true });
    await callAll(middle, receipt, 'leaves', children);
    if (error) await middle.post('/fail', { receipt, error, permanent: true });
  }
  await middle.ids('state=dead');
  assert.equal(await top.post('/relatives'), { descendants: 2 + 7, parents: 0 });
  assert.equal(await middle.post('/relatives', { state: 'running' }), { descendants: 4, parents: 1 });
  assert.equal(await middle.post('/relatives', { state: 'dead', tenant: 'acme' }), { descendants: 0, parents: 0 });

  const late = { state: 'dead', error: 'late' };
  assert.equal(await middle.post('/relatives', late), { descendants: 2, parents: 0 });
  await middle.act('/cancel', late);
  await untilTrue('two leaves are cancelled', async () => (await leaves.counts()).cancelled === 2);
  assert.equal(await middle.post('/relatives'), { descendants: 5, parents: 1 });
  await middle.post('/delete');
  await untilTrue('all leaves are cancelled', async () => (await leaves.counts()).cancelled === 7);
});

Families.run();
