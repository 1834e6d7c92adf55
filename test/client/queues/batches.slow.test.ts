/** Adds and completions travel in batches, and a program cannot tell. */
import { setImmediate } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Log } from '../../../client/node.ts';
import { untilTrue } from '../../support/waiting.ts';
import { failureOf } from '../outcomes.ts';
import { numbers } from '../workers/workers.ts';
import { countsOf, queueTests, type Request, refusal, valuesOf, withRequests } from './queues.ts';

const Batches = suite("a queue's batches");
const test = queueTests(Batches);

const routesOf = (requests: Request[]): string[] => requests.splice(0).map(({ line }) => line.split('/').at(-1) ?? '');

/** A client's first add tells it that the cluster takes batches. */
async function queueOf(log: Log<string>, requests: Request[] = []) {
  const queue = log.queue('q');
  await queue.add('first');
  await setImmediate(); // Nothing is in flight now, so the next batch takes a whole tick, however long that is.
  requests.length = 0;
  return queue;
}

test('the adds of all sessions are one request, which stores what single adds would', (kit) =>
  withRequests(kit, async (log, requests) => {
    const queue = await queueOf(log, requests);
    const session = log.session(log.bookmark);
    await session.queue('q').add('known', { id: 'known' });
    await setImmediate();
    const before = session.bookmark;
    const value = { n: 1 };
    const adding = [
      queue.add(value, { id: 'a/b', headers: { trace: 't' }, tenant: 'acme', priority: 1 }),
      session.queue('q').add(2, { id: 'known' }),
      queue.add(3, { id: 'a/b' }),
      queue.add(4),
    ];
    value.n = 2;
    const jobs = await Promise.all(adding);
    assert.equal(routesOf(requests), ['append', 'add-many']);
    assert.equal(
      jobs.map(({ isNew }) => isNew),
      [true, false, false, true],
    );
    assert.is.not(session.bookmark, before);
    assert.equal(await valuesOf(kit, 'jobs/q/a%2Fb'), [{ value: { n: 1 }, headers: { trace: 't' } }]);
  }));

test("a new client's first burst waits for the queue's declaration, and is one request", (kit) =>
  withRequests(kit, async (log, requests) => {
    await Promise.all(numbers(200).map((n) => log.queue('q').add(n)));
    assert.equal(routesOf(requests), ['q', 'add-many']);
  }));

test('an invalid job fails as it would alone, and its neighbours are added', (kit) =>
  withRequests(kit, async (log) => {
    const queue = await queueOf(log);
    for (const options of [{ id: 'x'.repeat(300) }, { priority: 99 }, { tenant: '' }]) {
      const alone = await failureOf(queue.add(0, options));
      const [, among] = await Promise.all([queue.add(1), failureOf(queue.add(0, options)), queue.add(2)]);
      assert.equal([among.code, among.message, among.outcome], [alone.code, alone.message, 'not_done']);
    }
    assert.equal(await countsOf(queue), { waiting: 7 });
  }));

test('a job that goes another way does not overtake the batch before it', async (kit) => {
  const queue = await queueOf(kit);
  const large = 'x'.repeat(20_000);
  await Promise.all([queue.add(1), queue.add(2), queue.add(3, { unique: 'k' }), queue.add(4), queue.add(large)]);
  const seen: unknown[] = [];
  queue.work(({ value }) => void seen.push(value), { concurrency: 1 });
  await kit.advance(0);
  assert.equal(seen, ['first', 1, 2, 3, 4, large]);
});

test('an abort takes a job out of an open batch, and leaves its outcome unknown in one that was sent', (kit) => {
  const early = new AbortController();
  const late = new AbortController();
  return withRequests(
    kit,
    async (log) => {
      const queue = await queueOf(log);
      const failures = [early, late].map(({ signal }) => failureOf(queue.add(0, { signal })));
      const neighbour = queue.add(1);
      early.abort();
      await neighbour;
      assert.equal(
        (await Promise.all(failures)).map(({ code, outcome }) => `${code} ${outcome}`),
        ['ABORTED not_done', 'ABORTED unknown'],
      );
      assert.equal(await countsOf(queue), { waiting: 3 });
    },
    ({ line }) => void (line.endsWith('/add-many') && late.abort()),
  );
});

test('close() waits for a batch that is still open', async (kit) => {
  const log = connect(kit.url);
  const queue = await queueOf(log);
  const adding = Promise.all([queue.add(1), queue.add(2)]);
  await log.close();
  assert.equal(await countsOf(kit.queue('q')), { waiting: 3 });
  await adding;
});

test('the results of a claim are one request, and a cancelled job among them keeps its outcome', (kit) =>
  withRequests(kit, async (log, requests) => {
    const jobs = await kit.queue('q').addAll(numbers(5));
    const done: unknown[] = [];
    const gates: (() => void)[] = [];
    log.queue('q').work(({ value }) => new Promise((resolve) => gates.push(() => resolve(value))), {
      onDone: (_, result) => void done.push(result),
    });
    await untilTrue('all handlers run', () => gates.length === 5);
    await jobs[2]?.cancel();
    requests.length = 0;
    for (const open of gates) open();
    await untilTrue('all are settled', () => done.length === 4 && requests.some(({ line }) => line.endsWith('/ack')));
    assert.equal(
      routesOf(requests).filter((route) => route !== 'claim'),
      ['complete-many', 'ack'],
    );
    assert.equal(await countsOf(kit.queue('q')), { done: 4, cancelled: 1 });
    assert.is(await jobs[4]?.result(), numbers(5)[4]);
  }));

test('behind a proxy that refuses the routes of batches, jobs go alone', (kit) =>
  withRequests(
    kit,
    async (log, requests) => {
      const queue = await queueOf(log, requests);
      for (const _ of numbers(2)) await Promise.all([queue.add(1), queue.add(2)]);
      assert.equal(routesOf(requests), ['add-many', 'append', 'append', 'append', 'append']);
      queue.work(() => {});
      await untilTrue('all are done', async () => (await queue.counts()).done === 5);
    },
    ({ line }) => (line.endsWith('-many') ? refusal(403, 'RIGHT_MISSING') : undefined),
  ));

Batches.run();
