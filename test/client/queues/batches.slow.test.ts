/** Adds and completions travel in batches, and a program cannot tell. */
import { setImmediate } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Log } from '../../../client/node.ts';
import { untilTrue } from '../../support/waiting.ts';
import { failureOf } from '../outcomes.ts';
import { numbers } from '../workers/workers.ts';
import { countsOf, namesIn, queueTests, type Request, refusal, valuesOf, withRequests } from './queues.ts';

const Batches = suite("a queue's batches");
const test = queueTests(Batches);

const routesOf = (requests: Request[]): string[] => requests.splice(0).map(({ line }) => line.split('/').at(-1) ?? '');

/** A client's first add also declares the queue. */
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
    assert.equal(routesOf(requests), ['add-many', 'add-many']);
    assert.equal(
      jobs.map(({ isNew }) => isNew),
      [true, false, false, true],
    );
    assert.is.not(session.bookmark, before);
    assert.equal(await valuesOf(kit, 'jobs/q/a%2Fb'), [{ value: { n: 1 }, headers: { trace: 't' } }]);
  }));

test("a new client's first burst is one request", (kit) =>
  withRequests(kit, async (log, requests) => {
    await Promise.all(numbers(200).map((n) => log.queue('q').add(n)));
    assert.equal(routesOf(requests), ['add-many']);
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

test("a job never gets its neighbour's refusal, however little time is left", async (kit) => {
  const queue = await queueOf(kit);
  const codeOf = (priority: number): Promise<string> =>
    queue.add(0, { priority, afterMs: 1_000, timeoutMs: 100 }).then(
      () => 'added',
      ({ code }) => code,
    );
  const [valid] = await Promise.all([codeOf(1), codeOf(99)]);
  assert.is.not(valid, 'PARAMETER_INVALID');
});

test('jobs with different options keep their order', async (kit) => {
  const queue = await queueOf(kit);
  const large = 'x'.repeat(20_000);
  await Promise.all([queue.add(1), queue.add(2), queue.add(3, { unique: 'k' }), queue.add(4), queue.add(large)]);
  const seen: unknown[] = [];
  queue.work(({ value }) => void seen.push(value), { concurrency: 1 });
  await kit.advance(0);
  assert.equal(seen, ['first', 1, 2, 3, 4, large]);
});

test("a session's other writes do not overtake its jobs", (kit) =>
  withRequests(kit, async (log, requests) => {
    const queue = await queueOf(log, requests);
    const writes = [() => log.appendAll([{ stream: 's', values: [1] }]), () => log.append('text'), () => queue.pause()];
    for (const write of writes) await Promise.all([queue.add(1), queue.add(2), write()]);
    assert.equal(routesOf(requests), ['add-many', 'append', 'add-many', 'messages', 'add-many', 'pause']);
  }));

test('300 concurrent adds to one sequence are one request, and keep their order', (kit) =>
  withRequests(kit, async (log, requests) => {
    const queue = await queueOf(log, requests);
    await Promise.all(numbers(300).map((n) => queue.add(n, { sequence: 's' })));
    assert.equal(routesOf(requests), ['add-many']);
    const copies = (await valuesOf(kit, 'jobs/q/sequences/s')) as { value: number }[];
    assert.equal(
      copies.map(({ value }) => value),
      numbers(300),
    );
  }));

test('a delayed job keeps the time that it had at its call', async (kit) => {
  const queue = await queueOf(kit);
  const at = new Date('2100-01-01');
  const adding = queue.add(1, { id: 'a', at });
  at.setFullYear(2200);
  await adding;
  assert.equal(await valuesOf(kit, 'jobs/q/a'), [{ value: 1, at: '2100-01-01T00:00:00.000Z' }]);
});

test('addAll sends 1,000 jobs in each request, whatever their options', (kit) =>
  withRequests(kit, async (log, requests) => {
    const queue = await queueOf(log, requests);
    const addDelayed = () => queue.addAll(numbers(200), (n) => ({ id: `${n}`, afterMs: 60_000 }));
    assert.ok((await addDelayed()).every(({ isNew }) => isNew));
    assert.not((await addDelayed()).some(({ isNew }) => isNew));
    await queue.addAll(numbers(2_000));
    assert.equal(routesOf(requests), Array(4).fill('add-many'));
  }));

test("a job is added although another caller's job before it in its sequence is refused", async (kit) => {
  const queue = await queueOf(kit);
  const add = (value: number, tenant: string) => queue.add(value, { sequence: 's', tenant });
  const [, refused] = await Promise.all([add(0, 'a'), failureOf(add(1, 'b')), add(2, 'a'), add(3, 'a')]);
  assert.equal([refused.code, refused.outcome], ['STREAM_CONFLICT', 'not_done']);
  const copies = (await valuesOf(kit, 'jobs/q/sequences/s')) as { value: number }[];
  assert.equal(
    copies.map(({ value }) => value),
    [0, 2, 3],
  );
});

test('if the nodes refuse one job of a long list, the error tells of the others', async (kit) => {
  const queue = await queueOf(kit);
  // The library leaves an option that is an object to the nodes.
  const priority = { toJSON: () => 99 } as never;
  const error = await failureOf(queue.addAll(numbers(500), (n) => (n === 250 ? { priority } : {})));
  assert.equal([error.code, error.outcome], ['PARAMETER_INVALID', 'unknown']);
  assert.match(error.message, 'at least 499 of the 500 jobs have been added');
  assert.not.match(error.hint ?? '', 'Nothing was changed');
  assert.equal(await countsOf(queue), { waiting: 500 });
});

test("a flood of adds waits in the client, before the session's appends but not before its workers", async (kit) => {
  const { promise: gate, resolve: open } = Promise.withResolvers<void>();
  let isHolding = false;
  let heldJobs = 0;
  const holding: typeof fetch = async (address, init) => {
    if (isHolding && `${address}`.includes('/add-many')) {
      heldJobs += JSON.parse(`${init?.body}`).jobs.length;
      await gate;
    }
    return fetch(address, init);
  };
  const log = connect(kit.url, { fetch: holding });
  try {
    const queue = await queueOf(log);
    const work = await log.queue<number, number>('other').add(21);
    isHolding = true;
    const flood = Promise.all(numbers(9_000).map((n) => queue.add(n)));
    const stop = new AbortController();
    const unsent = [{ signal: stop.signal }, { timeoutMs: 50 }].map((options) => failureOf(queue.add(0, options)));
    const appending = log.stream('s').append([1]);
    log.queue<number, number>('other').work(({ value }) => 2 * value);
    assert.is(await work.result(), 42);
    stop.abort();
    assert.equal(
      (await Promise.all(unsent)).map(({ code, outcome }) => `${code} ${outcome}`),
      ['ABORTED not_done', 'TIMEOUT not_done'],
    );
    assert.ok(heldJobs > 0 && heldJobs < 8_000, `${heldJobs} jobs are in flight`);
    assert.equal(await namesIn(kit, 's'), []);
    open();
    await Promise.all([flood, appending]);
    assert.equal(await countsOf(queue), { waiting: 9_001 });
  } finally {
    open();
    await log.close();
  }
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
    ({ body }) => void (body.jobs?.[1] && late.abort()),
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
    // The worker asks why it has lost the cancelled job, for its notice.
    await untilTrue('all are settled', () => done.length === 4 && requests.some(({ line }) => line.endsWith('/job')));
    assert.equal(
      routesOf(requests).filter((route) => route !== 'claim'),
      ['complete-many', 'ack', 'job'],
    );
    assert.equal(await countsOf(kit.queue('q')), { done: 4, cancelled: 1 });
    assert.is(await jobs[4]?.result(), numbers(5)[4]);
  }));

test('behind a proxy that refuses complete-many, results go alone', (kit) =>
  withRequests(
    kit,
    async (log) => {
      const queue = log.queue('q');
      await queue.addAll(numbers(5));
      queue.work(() => {});
      await untilTrue('all are done', async () => (await queue.counts()).done === 5);
    },
    ({ line }) => (line.endsWith('/complete-many') ? refusal(403, 'RIGHT_MISSING') : undefined),
  ));

Batches.run();
