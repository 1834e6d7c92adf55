/** Running jobs: their order, their outcomes, and their cleanup. */
import { setTimeout as pause } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PermanentFailure, RetryLater } from '../../../client/node.ts';
import { untilTrue } from '../../support/waiting.ts';
import { failureOf } from '../outcomes.ts';
import { aGate, numbers } from '../workers/workers.ts';
import { namesIn, queueTests } from './queues.ts';

const Working = suite('working on jobs');
const test = queueTests(Working);
const dayMs = 86_400_000;

test('jobs run in parallel, and any session gets their results', async (log) => {
  const queue = log.queue<{ n: number; at: Date }, { double: number; at: string } | undefined>('q');
  const all = aGate();
  let running = 0;
  queue.work(async ({ value: { n, at } }) => {
    if (++running === 10) all.open();
    await all.opened;
    return n > 0 ? { double: 2 * n, at } : undefined;
  });
  const jobs = await queue.addAll(numbers(10).map((n) => ({ n, at: new Date(0) })));
  const other = log.session().queue('q');
  const [first, second] = await Promise.all(jobs.map(({ id }) => other.job(id).result()));
  assert.equal([first, second], [undefined, { double: 2, at: '1970-01-01T00:00:00.000Z' }]);
  assert.is((await failureOf(other.job('missing').result())).code, 'JOB_NOT_FOUND');
  assert.is((await failureOf((await log.queue('idle').add(1)).result({ timeoutMs: 1 }))).code, 'TIMEOUT');
});

test('a sequence keeps its order through retries and deaths, and holds back no other job', async (log) => {
  const queue = log.queue<string>('q');
  const runs: string[] = [];
  const jobs = await Promise.all(['flaky', 'broken', 'last'].map((value) => queue.add(value, { sequence: 's' })));
  await queue.add('late', { sequence: 's', afterMs: 60_000 });
  const handle = ({ value, failures }: { value: string; failures: number }) => {
    runs.push(value);
    if (value === 'broken' || (value === 'flaky' && failures === 0)) throw new Error(`${value} failed`);
  };
  queue.work(handle, { tries: 2, backoffMs: 10_000 });
  await log.advance(0);
  await (await queue.add('free')).result();
  const [first, second] = await Promise.all(jobs.map((job) => job.status()));
  assert.equal({ ...first, until: 0 }, { state: 'retrying', until: 0, failures: 1, error: 'flaky failed' });
  assert.equal(second, { state: 'waiting', waitsFor: 'sequence' });
  await log.advance(70_000);
  assert.equal(runs, ['flaky', 'free', 'flaky', 'broken', 'broken', 'last', 'late']);
  assert.equal(await jobs[1]?.status(), { state: 'dead', failures: 2, error: 'broken failed' });
});

const steps = ['open', 'deposit', 'withdraw', 'close'];
queueTests(Working)(
  'overdue jobs in the first write to a queue join their sequence as they were added',
  async (log) => {
    const queue = log.queue<string>('q');
    const runs: string[] = [];
    const jobs = await queue.addAll(steps, (id) => ({ id, sequence: 's', at: new Date(0) }));
    queue.work(({ value }) => void runs.push(value));
    await Promise.all(jobs.map((job) => job.result()));
    assert.equal(runs, steps);
  },
);

test('a handler can add the next job of its own sequence', async (log) => {
  const queue = log.queue<number>('q');
  const runs: number[] = [];
  queue.work(({ value, attach }) => {
    if (runs.push(value) < 3) attach(queue.prepare(value + 1, { sequence: 's' }));
  });
  await queue.add(0, { sequence: 's' });
  await log.advance(0);
  assert.equal(runs, [0, 1, 2]);
});

test('a delayed job of any size starts when it is due', async (log) => {
  const queue = log.queue<string, number>('q');
  const at = new Date(Date.now() + dayMs);
  const sizes = [1, 100_000];
  const jobs = await queue.addAll(
    [...sizes, ...sizes].map((size) => 'x'.repeat(size)),
    (_, i) => ({ at, sequence: i < 2 ? undefined : 's' }),
  );
  queue.work(({ value }) => value.length);
  await log.advance(dayMs - 60_000);
  for (const job of jobs) assert.equal(await job.status(), { state: 'delayed', until: at });
  assert.is((await log.describeGroup('q')).lag, 0);
  await log.advance(120_000);
  assert.equal(await Promise.all(jobs.map((job) => job.result())), [...sizes, ...sizes]);
});

test('a new job of a sequence waits for the replay of a job whose sequence had been cleaned up', async (log) => {
  const queue = log.queue<string>('q');
  const replay = aGate();
  const steps: string[] = [];
  let isFixed = false;
  queue.work(
    async ({ value }) => {
      if (!isFixed) throw new PermanentFailure('not yet');
      steps.push(`${value} begins`);
      if (value === 'dead') await replay.opened;
      steps.push(`${value} ends`);
    },
    { tries: 1 },
  );
  await queue.add('dead', { sequence: 's' });
  await log.advance(60_000);
  await untilTrue('the cleanup', async () => (await namesIn(log, 'jobs/q/sequences/')).length === 0);

  isFixed = true;
  await log.group('q').replay();
  await untilTrue('the replay', () => steps.length > 0);
  const job = await queue.add('new', { sequence: 's' });
  await pause(500); // The job is delivered several times meanwhile, and that must use no try.
  replay.open();
  await job.result();
  assert.equal(steps, ['dead begins', 'dead ends', 'new begins', 'new ends']);
});

test('an urgent job does not take the only slot from the replay that it waits for', async (log) => {
  const queue = log.queue<string>('q');
  const handled: string[] = [];
  let isFixed = false;
  queue.work(({ value }) => (isFixed ? void handled.push(value) : Promise.reject(new PermanentFailure('not yet'))), {
    limit: { concurrency: 1 },
  });
  await queue.add('dead', { sequence: 's' });
  await log.advance(60_000);
  await untilTrue('the cleanup', async () => (await namesIn(log, 'jobs/q/sequences/')).length === 0);

  isFixed = true;
  await log.group('q').pause();
  await log.group('q').replay();
  await queue.add('urgent', { sequence: 's', priority: 1 });
  await log.group('q').resume();
  await untilTrue('both jobs', () => handled.length === 2);
  assert.equal(handled, ['dead', 'urgent']);
});

for (const sequence of [undefined, 's']) {
  const kind = sequence ? 'in a sequence' : 'by itself';

  test(`a dead job ${kind} is a dead letter, and a replay gives it a result, also after its cleanup`, async (log) => {
    const queue = log.queue<string, string>('q');
    let isFixed = false;
    queue.work(({ value }) => (isFixed ? value : Promise.reject(new PermanentFailure('no such user'))));
    const old = await queue.add('old', { sequence });
    await log.advance(2 * dayMs);
    await untilTrue('the cleanup', async () => (await log.listStreams({ prefix: `jobs/q/${old.id}` })).length === 0);
    assert.is((await old.status()).state, 'dead');
    const job = await queue.add('new', { sequence });
    const { code, message } = await failureOf(job.result());
    assert.equal([code, message], ['JOB_DEAD', `jobs/q/${job.id} has failed: no such user`]);
    assert.not(await job.cancel());

    isFixed = true;
    await log.group('q').pause();
    assert.is(await log.group('q').replay(), 2);
    assert.equal(await job.status(), { state: 'waiting', waitsFor: 'pause' });
    const result = job.result();
    await log.group('q').resume();
    await log.advance(0);
    assert.equal([await result, await old.result()], ['new', 'old']);
  });

  test(`a cancelled job ${kind} does not start, even if the first worker comes later`, async (log) => {
    const queue = log.queue<string>('q');
    const jobs = [await queue.add('now', { sequence }), await queue.add('later', { sequence, afterMs: 1_000 })];
    const kept = await queue.add('kept', { sequence });
    const waiting = failureOf(jobs[0]?.result() as Promise<unknown>);
    for (const job of jobs) assert.equal([await job.cancel(), await job.status()], [true, { state: 'cancelled' }]);
    assert.is((await waiting).code, 'JOB_CANCELLED');
    const runs: string[] = [];
    queue.work(({ value }) => runs.push(value));
    await log.advance(2_000);
    assert.equal([runs, await kept.cancel()], [['kept'], false]);
  });

  test(`a running job ${kind} shows its progress, and writes nothing once it is cancelled`, async (log) => {
    const queue = log.queue<string>('q');
    const started = { heeds: aGate(), ignores: aGate() };
    const cancelled = aGate();
    const reasons: string[] = [];
    queue.work(
      async (job) => {
        job.attach({ stream: 'effects', values: [1] });
        void job.progress(1);
        await job.progress({ percent: 50 });
        started[job.id as 'heeds'].open();
        if (job.id === 'ignores') return cancelled.opened;
        await new Promise((resolve) => job.signal.addEventListener('abort', resolve));
        reasons.push(job.signal.reason.code);
        throw job.signal.reason;
      },
      { worker: 'w', tries: 1 },
    );
    for (const id of ['heeds', 'ignores'] as const) {
      const job = await queue.add('x', { id, sequence });
      await started[id].opened;
      assert.equal(await job.status(), { state: 'running', worker: 'w', failures: 0, progress: { percent: 50 } });
      assert.ok(await job.cancel());
    }
    cancelled.open();
    await untilTrue('the abort', () => reasons.length > 0);
    await log.advance(0);
    const { lag, dead } = await log.describeGroup('q');
    assert.equal([reasons, lag, dead, await namesIn(log, 'effects')], [['JOB_CANCELLED'], 0, 0, []]);
    assert.equal(await queue.job('ignores').status(), { state: 'cancelled' });
    assert.equal(await queue.job('ignores').progress(), { percent: 50 });
  });
}

test('cancelling a job that backs off lets its sequence go on at once', async (log) => {
  const queue = log.queue<string>('q');
  queue.work(({ value }) => (value === 'stuck' ? Promise.reject(new RetryLater({ afterMs: dayMs })) : value));
  const [stuck, next] = await queue.addAll(['stuck', 'next'], { sequence: 's' });
  await log.advance(0);
  await stuck?.cancel();
  assert.is(await next?.result(), 'next');
});

test('a result that JSON would damage, and a message that is no job, are dead at once', async (log) => {
  const queue = log.queue('q');
  let runs = 0;
  queue.work(() => new Map([[++runs, 1]]));
  assert.match((await failureOf((await queue.add(1)).result())).message, 'its result is of the type Map');
  await log.stream('jobs/q/raw').append([{ to: 'ann' }]);
  assert.match((await failureOf(queue.job('raw').result())).message, 'it has no "value"');
  assert.is(runs, 1);
});

test('a schedule skips the runs that are due while its last is unfinished, and outlives a dead one', async (log) => {
  const queue = log.queue<string>('q');
  const minutes: number[] = [];
  const at = new Date(Date.now() + 60_000);
  const set = () => queue.schedule('poll', 'prices', { everyMs: 60_000, at, headers: { by: 'cron' } });
  await set();
  await log.advance(3.5 * 60_000);
  queue.work(
    ({ due, failures, value, headers }) => {
      assert.equal([value, headers], ['prices', { by: 'cron' }]);
      const minute = (Number(due) - +at) / 60_000;
      if (failures === 0) minutes.push(minute);
      if ((minute === 4 && failures === 0) || minute === 7) throw new RetryLater({ afterMs: 150_000 });
    },
    { tries: 2 },
  );
  await set();
  await log.advance(9 * 60_000);
  assert.equal(minutes, [0, 3, 4, 7, 10, 11]);
  assert.equal([await queue.unschedule('poll'), await queue.unschedule('poll')], [true, false]);
  await log.advance(2 * dayMs);
  assert.equal([minutes.length, (await log.describeGroup('q')).dead], [6, 1]);
  await untilTrue('the cleanup', async () => (await namesIn(log, 'jobs/')).length === 0);
});

test('finished jobs go by count and by age, and unfinished ones stay', async (log) => {
  const queue = log.queue<number>('q', { keepFinished: { count: 3, seconds: 3_600 } });
  await queue.addAll(numbers(20), (n) => ({ id: `${n}`, sequence: 's' }));
  await queue.add(-1, { id: 'delayed', afterMs: 400 * dayMs });
  await log.advance(100 * dayMs);
  assert.is(await log.deleteStreams({ prefix: 'jobs/q/1', idleMs: 1_000 }), 0);
  queue.work(() => {});
  await log.advance(10_000);
  const left = async () => (await namesIn(log, 'jobs/')).map((name) => name.slice('jobs/q/'.length)).join();
  await untilTrue('the cleanup by count', async () => (await left()) === '17,18,19,delayed');
  await log.advance(3_600_000);
  await untilTrue('the cleanup by age', async () => (await left()) === 'delayed');
  assert.ok((await queue.add(0, { id: '0' })).isNew);
});

test('a sequence is cleaned up if its last job has attached a known one', async (log) => {
  const queue = log.queue<string>('q');
  queue.work(({ id, attach }) => id === 'last' && attach(queue.prepare('again', { id: 'known', sequence: 's' })));
  await queue.add('x', { id: 'known' });
  await (await queue.add('x', { id: 'last', sequence: 's' })).result();
  await log.advance(10_000);
  await untilTrue('the cleanup', async () => (await namesIn(log, 'jobs/q/sequences/')).length === 0);
});

test("the replay of a schedule's dead run has a due time", async (log) => {
  const queue = log.queue<null>('q');
  const dues: unknown[] = [];
  queue.work(({ due }) => dues.push(due) === 1 && Promise.reject(new PermanentFailure('not yet')));
  await queue.schedule('daily', null, { everyMs: dayMs, at: new Date(Date.now() + 1_000) });
  await log.advance(5_000);
  await log.group('q').replay();
  await log.advance(0);
  assert.equal(
    dues.map((due) => due instanceof Date),
    [true, true],
  );
});

Working.run();
