/** What a queue says about its recent past, and how it counts and finds jobs for an operator. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { clusterTests, errorOf } from '../../support/nodeCalls.ts';
import { bodyOf, type Json, QueueCalls } from './queueCalls.ts';

const Activity = suite("a queue's activity");
const test = clusterTests(Activity, { nodes: 1 });

const sumOf = (counts: unknown): number => (counts as number[]).reduce((sum, each) => sum + each);
const totalsOf = ({ done, failed, dead }: Json): number[] => [done, failed, dead].map(sumOf);
const failuresOf = ({ failures }: Json): string[] => (failures as Json[]).map(({ id, message }) => `${id}: ${message}`);

test(
  'is the same at every node, and survives the loss of the leader',
  async ([one, two, three], cluster) => {
    await new QueueCalls(three, 'q').addOneOfEach();
    await three.kill();
    await cluster.settle();
    for (const node of [one, two]) {
      const activity = await new QueueCalls(node, 'q').get('/activity');
      assert.equal(
        [totalsOf(activity), failuresOf(activity).sort()],
        [
          [1, 2, 1],
          ['dead: no', 'retrying: later'],
        ],
      );
    }
  },
  { nodes: 3 },
);

test('measures waiting from the due time, and drops what is older than the range', async ([node], cluster) => {
  const queue = new QueueCalls(node, 'timed');
  await queue.add('a', { after_ms: 600_000 });
  cluster.jump(600_000);
  await cluster.advance(5_000);
  const { receipt } = await queue.claim();
  await cluster.advance(2_000);
  await queue.post('/complete', { receipt });
  const { waiting, running } = (await queue.get('/activity')) as Record<string, Json>;
  assert.ok(Number(waiting?.mean_ms) >= 4_000 && Number(waiting?.mean_ms) < 600_000, JSON.stringify(waiting));
  const [attempt] = (await queue.status('a')).attempts as Json[];
  const tookMs = Date.parse(`${attempt?.ended_at}`) - Date.parse(`${attempt?.started_at}`);
  assert.equal(running, { jobs: 1, mean_ms: tookMs, max_ms: tookMs });
  cluster.jump(3_600_000);
  assert.equal(totalsOf(await queue.get('/activity')), [0, 0, 0]);
  assert.equal(totalsOf(await queue.get('/activity?range=day')), [1, 0, 0]);
  assert.is(errorOf(await queue.call('GET', '/activity?range=week')), '400 PARAMETER_INVALID');
});

test('has dead jobs after their cleanup, newest first, and does not count a replayed try again', async ([
  node,
], cluster) => {
  const queue = new QueueCalls(node, 'cleaned');
  await queue.put({ keep_finished: { seconds: 0 } });
  for (const id of ['a', 'b']) {
    await queue.add(id);
    await queue.kill();
    await cluster.advance(10_000);
  }
  assert.is((await queue.status('b')).cleaned_up, true);
  assert.equal(await queue.ids('state=dead&id=b'), ['b']);
  assert.is(errorOf(await queue.call('GET', '/jobs?id=b')), '400 PARAMETER_INVALID');
  assert.equal(failuresOf(await queue.get('/activity')), ['b: no', 'a: no']);
  await queue.act('/retry', { ids: ['a'] });
  assert.equal(totalsOf(await queue.get('/activity')), [0, 2, 2]);
});

test("counts a tenant's jobs in bounded steps", async ([node]) => {
  const queue = new QueueCalls(node, 'counted');
  await queue.addOneOfEach({ tenant: 'acme' });
  await queue.fill(2_100);
  const first = await queue.get('/count?state=waiting&tenant=acme');
  const second = await queue.get(`/count?state=waiting&tenant=acme&cursor=${first.cursor}`);
  assert.equal([first.count, second], [0, { count: 1, cursor: null }]);
  assert.equal(await queue.get('/count?state=dead&tenant=acme'), { count: 1, cursor: null });
  assert.equal(await queue.get('/count?state=dead&tenant=globex'), { count: 0, cursor: null });
});

test("names a tenant's hold if that outlasts the queue's spent rate", async ([node]) => {
  const queue = new QueueCalls(node, 'held');
  await queue.put({ limit: { rate: { max: 1, per_ms: 600_000 } } });
  await queue.add('a', { tenant: 'acme' });
  const { receipt } = await queue.claim();
  bodyOf(await queue.call('POST', '/fail', { receipt, hold: 'tenant', retry_after_ms: 3_600_000 }, 'groups'));
  await queue.add('b', { tenant: 'globex' });
  assert.equal([(await queue.status('a')).limit, (await queue.status('b')).limit], ['tenant_hold', 'rate']);
});

Activity.run();
