/** `workAll`. The library's simulation checks it under faults and limits. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, PermanentFailure, type RunningJob } from '../../../client/node.ts';
import { testLog } from '../../../testing/index.ts';
import { pause, untilTrue } from '../../support/waiting.ts';
import { failureOf } from '../outcomes.ts';
import { printingTests } from '../workers/printing.ts';
import { aGate, numbers } from '../workers/workers.ts';

const Batches = suite('workAll');
const test = printingTests(Batches);
const hour = 3_600_000;
const valuesOf = <T>(jobs: readonly RunningJob<T>[]): T[] => jobs.map(({ value }) => value);

test('gives each job its own outcome, tries and attachments', async ({ log }) => {
  const queue = log.queue<string, string>('q');
  const [good, flaky, bad] = await queue.addAll(['good', 'flaky', 'bad']);
  const batches: string[][] = [];
  queue.workAll(
    (jobs) => {
      batches.push(valuesOf(jobs));
      return jobs.map(({ value, failures, attach }) => {
        attach({ stream: 'effects', values: [value] });
        if (value === 'bad') return new PermanentFailure('no use');
        return value === 'flaky' && failures === 0 ? new Error('not yet') : Promise.resolve(`${value} ${failures}`);
      });
    },
    { backoffMs: 0 },
  );
  assert.equal([await good?.result(), await flaky?.result()], ['good 0', 'flaky 1']);
  assert.match((await failureOf(bad?.result() as Promise<unknown>)).message, 'no use');
  assert.equal(batches, [['good', 'flaky', 'bad'], ['flaky']]);
  assert.equal(await Array.fromAsync(log.stream('effects').read(), ({ value }) => value), ['good', 'flaky']);
});

test('fails each job once if the handler throws, times out, or returns results that match no jobs', async ({ log }) => {
  const queue = log.queue<number>('q');
  const added = await queue.addAll([1, 2]);
  const tries: ((jobs: readonly unknown[]) => unknown)[] = [
    () => Promise.reject(new Error('the database is down')),
    (jobs) => new Promise((resolve) => (jobs[1] as RunningJob<number>).signal.addEventListener('abort', resolve)),
    () => [1],
    (jobs) => (jobs as unknown[]).reverse(),
    () => undefined,
  ];
  const options = { max: 2, waitMs: hour, backoffMs: 0, handlerMs: 500 };
  queue.workAll((jobs) => tries[jobs[0]?.failures ?? 0]?.(jobs) as undefined, options);
  for (const job of added) {
    await job.result();
    assert.match(
      (await job.status()).attempts.map(({ error }) => error?.message).join('\n'),
      /^the database is down\n.* more than 500 ms\n.* batch of 2, but has returned a list of 1.*\n.*read only.*\n$/,
    );
  }
});

test('leaves further jobs to other workers while its batch runs', async ({ log, connect }) => {
  const queue = log.queue<number, string>('q');
  const started = aGate();
  const gate = aGate();
  queue.workAll(async (jobs) => {
    started.open();
    await gate.opened;
    return jobs.map(() => 'busy');
  });
  const first = await queue.add(0);
  await started.opened;
  const others = await queue.addAll(numbers(20));
  connect()
    .queue<number, string>('q')
    .workAll((jobs) => jobs.map(() => 'free'));
  for (const job of others) assert.is(await job.result(), 'free');
  gate.open();
  assert.is(await first.result(), 'busy');
});

test('drops a waiting job that is cancelled, and releases the others when it stops', async ({ log }) => {
  const queue = log.queue<string>('q');
  const batches: string[][] = [];
  const worker = queue.workAll((jobs) => void batches.push(valuesOf(jobs)), { max: 2, waitMs: hour, handlerMs: 1_000 });
  // The next job of a sequence starts only once the worker has let go of the cancelled one.
  const [cancelled, next] = await queue.addAll(['cancelled', 'next'], { sequence: 's' });
  await untilTrue('the first job is taken', async () => (await cancelled?.status())?.state === 'running');
  await cancelled?.cancel();
  await untilTrue('the next job is taken', async () => (await next?.status())?.state === 'running');
  await (await queue.add('second')).result();
  const left = await queue.add('left', { unique: 'key' });
  await untilTrue('the last job is taken', async () => (await left.status()).state === 'running');
  await worker.stop();
  const { state, attempts } = await left.status();
  assert.equal([batches, state, attempts], [[['next', 'second']], 'waiting', []]);
  assert.is((await queue.add('again', { unique: 'key' })).id, left.id);
});

test("does not wait for more jobs than the queue's limit allows", async ({ log }) => {
  for (const [name, limit] of Object.entries({ q: { concurrency: 3 }, r: { rate: { max: 3, perMs: 50 } } })) {
    const queue = log.queue<number, number>(name);
    const added = await queue.addAll(numbers(7));
    queue.workAll((jobs) => jobs.map(() => jobs.length), { waitMs: hour, limit });
    for (const job of added.slice(0, 6)) assert.is(await job.result(), 3);
  }
});

test("does not wait for jobs that a tenant's limit, a cost or another worker's batch holds back", async ({
  log,
  connect,
}) => {
  const rate = { max: 7, perMs: 50 };
  const cases = {
    shared: { limit: { rate } },
    tenants: { tenantLimit: { concurrency: 3 } },
    own: {},
  };
  for (const [name, limits] of Object.entries(cases)) {
    const queue = log.queue<number>(name);
    const added = await queue.addAll(numbers(30), { tenant: 'a', cost: 2 });
    if (name === 'own') {
      await queue.pause();
      await queue.tenant('a').setLimit({ rate });
      await queue.resume();
    }
    for (const client of [log, connect()]) client.queue(name).workAll(() => {}, { waitMs: hour, ...limits });
    await added[20]?.result();
  }
});

test('waits under a limit that is not reached', async ({ log }) => {
  const queue = log.queue<number, number>('q');
  queue.workAll((jobs) => jobs.map(() => jobs.length), { max: 2, waitMs: hour, limit: { concurrency: 5 } });
  const first = await queue.add(1);
  await untilTrue('the job to wait', async () => (await first.status()).state === 'running');
  await pause(100);
  await queue.add(2);
  assert.is(await first.result(), 2);
});

test('leaves room for other calls while it has a million free slots', async ({ log }) => {
  const queue = log.queue<number, number>('q');
  queue.workAll((jobs) => jobs.map(({ value }) => value), { max: 1000, concurrency: 1000 });
  for (const value of numbers(3)) assert.is(await (await queue.add(value)).result(), value);
});

test("runs each job's middleware, whose context the batch does not inherit", async ({ url }) => {
  const context = new AsyncLocalStorage<string>();
  const endings: string[] = [];
  await using log = connect(url, {
    middleware: [
      {
        async run({ id }, next) {
          const ending = await context.run(id, next);
          endings.push(`${id} ${ending.state}`);
          return ending;
        },
      },
    ],
  });
  const queue = log.queue<string, string>('q');
  const [good] = await queue.addAll(['good', 'bad'], (id) => ({ id }));
  queue.workAll(() => [context.getStore() ?? 'none', new Error('no use')], {
    max: 2,
    waitMs: hour,
    onFailed: () => {},
  });
  assert.is(await good?.result(), 'none');
  await untilTrue('both hooks', () => endings.length === 2);
  assert.equal(endings.toSorted(), ['bad failed', 'good done']);
});

test('refuses invalid options', async ({ log }) => {
  for (const options of [{ max: 0 }, { max: 1_001 }, { waitMs: -1 }, { waitMs: Number.NaN }, { concurrency: 0.5 }])
    assert.throws(
      () => log.queue('q').workAll(() => {}, options),
      new RegExp(`option ${Object.keys(options)} must be`),
    );
});

Batches('advance() of the test kit lets waitMs pass', async () => {
  const log = await testLog();
  try {
    const queue = log.queue<number>('q');
    const batches: number[][] = [];
    queue.workAll((jobs) => void batches.push(valuesOf(jobs)), { waitMs: hour });
    await queue.add(1);
    await queue.add(2, { afterMs: hour / 4 });
    await log.advance(hour / 2);
    assert.equal(batches, []);
    await log.advance(hour / 2);
    assert.equal([batches, (await queue.counts()).done], [[[1, 2]], 2]);
  } finally {
    await log.close();
  }
});

Batches.run();
