/** `deleteQueue()`, and what it means for the workers and clients of the queue. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, deleteQueue, type Log, PermanentFailure } from '../../../client/node.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import type { TestLog } from '../../../testing/index.ts';
import { libraryOf } from '../../../tools/harness/releases.ts';
import { all, failureOf } from '../outcomes.ts';
import { aGate, numbers } from '../workers/workers.ts';
import { countsOf, namesIn, queueTests, refusal, withRequests } from './queues.ts';

const Deleting = suite('deleting a queue');
const test = queueTests(Deleting);
const hourMs = 3_600_000;
const quiet = { notice: () => {} };

async function assertNothingLeft(log: TestLog): Promise<void> {
  assert.equal([await namesIn(log, ''), await log.listGroups()], [[], []]);
}

/** Deletes the queue of a client whose worker is running a job, and lets that client use the name again. */
async function deleteWhileWorking(log: TestLog, user: Log<string>): Promise<void> {
  const queue = user.queue<string>('q');
  const started = aGate();
  const died = aGate();
  const worker = queue.work(
    async ({ value, signal, progress }) => {
      if (value === 'dead') throw new PermanentFailure('no use');
      await progress(1);
      started.open();
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
    },
    { concurrency: 1, leaseMs: 3_000, onDead: () => died.open() },
  );
  await failureOf((await queue.add('dead', { id: 'a' })).result());
  await died.opened;
  await queue.add('running');
  await started.opened;
  await queue.add('waiting', { sequence: 's' });
  await queue.schedule('hourly', 'run', { everyMs: hourMs });
  const waiting = failureOf((await queue.add('delayed', { afterMs: hourMs })).result());

  const { jobs, deadLetters, schedules, groups } = await deleteQueue(log, 'q');
  assert.equal([jobs, deadLetters, schedules, groups], [4, 1, 1, 2]);
  assert.match((await failureOf(worker.done)).message, /the queue "?q"? (has been|is being) deleted/);
  assert.match((await waiting).code, /^(JOB_NOT_FOUND|QUEUE_DELETING)$/);
  await assertNothingLeft(log);

  const job = await queue.add('new', { id: 'a' });
  queue.work(({ value }) => value);
  assert.equal([job.isNew, await job.result()], [true, 'new']);
}

for (const release of [undefined, '0.13.0'])
  test(`a worker of ${release ?? 'today'} stops, and its client can use the name again`, async (log) => {
    const user = (release ? (await libraryOf(release)).connect : connect)(log.url, quiet);
    await deleteWhileWorking(log, user).finally(() => user.close({ timeoutMs: 0 }));
  });

test('a producer that has not seen the deletion keeps its unique keys', async (log) => {
  const queue = log.queue('q');
  await queue.add(1, { unique: 'key' });
  await withRequests(log, async (other) => void (await deleteQueue(other, 'q')));
  const added = [await queue.add(2, { unique: 'key' }), await queue.add(3, { unique: 'key' })];
  assert.equal([added.map(({ isNew }) => isNew), await countsOf(queue)], [[true, false], { waiting: 1 }]);
});

test('the next job of a producer that has not seen the deletion declares the queue again', async (log) => {
  const queue = log.queue('q');
  await queue.add(1);
  await withRequests(log, async (other) => void (await deleteQueue(other, 'q')));
  await queue.add(2);
  await log.advance(0);
  const { counts } = asRecord(await (await fetch(`${log.url}/v1/queues/q`)).json());
  assert.is(asRecord(counts).waiting, 1);
});

test('after an interruption, workers say so, and a repeat finishes', async (log) => {
  await log.queue('q').addAll(numbers(2_500));
  let requests = 0;
  await withRequests(
    log,
    async (other) => {
      const error = await failureOf(deleteQueue(other, 'q'));
      assert.equal(
        [error.outcome, error.hint],
        ['unknown', 'The queue may be partly deleted. Repeat the call to finish.'],
      );
    },
    () => (++requests > 2 ? refusal(403, 'RIGHT_MISSING') : undefined),
  );
  const user = connect(log.url, quiet);
  try {
    const { code, hint } = await failureOf(user.queue('q').work(() => assert.unreachable()).done);
    assert.is(code, 'QUEUE_DELETING');
    assert.match(`${hint}`, 'distributed-log jobs q --delete');
  } finally {
    await user.close();
  }
  const left: number[] = [];
  assert.is((await deleteQueue(log, 'q', { progress: ({ jobs }) => left.push(jobs) })).jobs, 1_500);
  assert.equal(left, [500, 0]);
  await assertNothingLeft(log);
});

/** Leaves the queue `q` marked, with some of its jobs. */
async function interruptDeletion(log: TestLog): Promise<void> {
  await log.queue('q').addAll(numbers(1_100));
  const stop = new AbortController();
  await failureOf(deleteQueue(log, 'q', { signal: stop.signal, progress: () => stop.abort() }));
}

for (const release of [undefined, '0.13.0']) {
  const userTest = (title: string, run: (log: TestLog, user: Log<string>) => Promise<void>): void =>
    test(`${title}, with the library of ${release ?? 'today'}`, async (log) => {
      const user = (release ? (await libraryOf(release)).connect : connect)(log.url, quiet);
      await run(log, user).finally(() => user.close({ timeoutMs: 0 }));
    });

  userTest('every way of adding fails during a deletion', async (log, user) => {
    await interruptDeletion(log);
    const left = await deleteQueue(log, 'q', { dryRun: true });
    const queue = user.queue<number>('q');
    for (const add of [
      () => queue.add(1),
      () => queue.add(1, { afterMs: hourMs }),
      () => queue.add(1, { sequence: 's' }),
      () => queue.add(1, { unique: 'key' }),
      () => queue.addAll(numbers(3)),
      () => Promise.all(numbers(50).map((value) => queue.add(value))),
      () => queue.schedule('hourly', 1, { everyMs: hourMs }),
      () => user.appendAll([queue.prepare(1)]),
      () => user.stream('jobs/q/raw').append(['1']),
    ]) {
      const { code, outcome, hint } = await failureOf(add());
      assert.equal([code, outcome], ['QUEUE_DELETING', 'not_done'], `${add}`);
      assert.match(`${hint}`, '--delete');
    }
    assert.equal(await deleteQueue(log, 'q', { dryRun: true }), left);
  });

  userTest('an attachment during a deletion fails only its try', async (log, user) => {
    await interruptDeletion(log);
    const source = user.queue<string>('source');
    const failed = aGate();
    const errors: string[] = [];
    const onFailed = (_: unknown, { message }: Error): void => {
      errors.push(message);
      failed.open();
    };
    source.work(({ attach }) => attach(user.queue('q').prepare(1)), {
      backoffMs: hourMs,
      maxBackoffMs: hourMs,
      onFailed,
    });
    const job = await source.add('a');
    await failed.opened;
    assert.match(errors.join(), 'the queue "q" is being deleted');
    await deleteQueue(log, 'q');
    await source.retry({ state: 'retrying' });
    await job.result();
    assert.is((await deleteQueue(log, 'q', { dryRun: true })).jobs, 1);
  });

  userTest('progress brings back nothing of a deleted job', async (log, user) => {
    const queue = user.queue<string>('q');
    const started = aGate();
    const gone = aGate();
    const reported = aGate();
    const worker = queue.work(async ({ progress }) => {
      await progress(1);
      started.open();
      await gone.opened;
      await progress(2);
      reported.open();
    });
    worker.done.catch(() => {});
    await queue.add('running', { id: 'a' });
    await started.opened;
    await log.stream('jobs/q/a').delete();
    gone.open();
    await reported.opened;
    assert.equal(await namesIn(log, ''), []);
  });
}

test('the signal of a running job aborts long before its next renewal', async (log) => {
  const user = connect(log.url, quiet);
  try {
    const started = aGate();
    const aborted = aGate();
    const worker = user.queue('q').work(
      ({ signal }) => {
        signal.addEventListener('abort', () => aborted.open());
        started.open();
        return aborted.opened;
      },
      { concurrency: 1, leaseMs: 600_000 },
    );
    await user.queue('q').add(1);
    await started.opened;
    await deleteQueue(log, 'q');
    await aborted.opened;
    assert.match((await failureOf(worker.done)).code, /^(QUEUE_DELETING|GROUP_NOT_FOUND)$/);
  } finally {
    await user.close({ timeoutMs: 0 });
  }
});

test('a dead job that has been cleaned up answers all calls until it is discarded', async (log) => {
  const queue = log.queue('q');
  queue.work(() => Promise.reject(new PermanentFailure('no use')));
  const job = await queue.add(1);
  await log.advance(48 * hourMs);
  assert.equal(await log.listStreams({ prefix: 'jobs/q/' }), []);
  const dead = { state: 'dead', failures: 1, error: 'no use' };
  assert.equal([await job.status(), await job.cancel(), await job.progress()], [dead, false, undefined]);
  assert.is((await failureOf(job.result())).code, 'JOB_DEAD');
  assert.equal(await all(queue.jobs({ state: 'dead' })), [await job.describe()]);
  assert.equal(await all(job.follow()), [{ type: 'end', status: dead }]);
  await queue.cancel({ state: 'dead' });
  assert.equal([(await failureOf(job.result())).code, await job.status()], ['JOB_NOT_FOUND', { state: 'unknown' }]);
});

Deleting.run();
