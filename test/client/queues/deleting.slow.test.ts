/** `deleteQueue()`, and what it means for the workers and clients of the queue. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, deleteQueue, type Log, PermanentFailure } from '../../../client/node.ts';
import type { TestLog } from '../../../testing/index.ts';
import { libraryOf } from '../../support/releases.ts';
import { all, failureOf } from '../outcomes.ts';
import { aGate, numbers } from '../workers/workers.ts';
import { format7Tests } from './format7.ts';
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
  assert.equal([jobs, deadLetters, schedules, groups], [4, 1, 1, 3]);
  assert.match((await failureOf(worker.done)).message, /the queue "?q"? (has been|is being) deleted/);
  assert.match((await waiting).code, /^(JOB_NOT_FOUND|QUEUE_DELETING)$/);
  await assertNothingLeft(log);

  const job = await queue.add('new', { id: 'a' });
  queue.work(({ value }) => value);
  assert.equal([job.isNew, await job.result()], [true, 'new']);
}

for (const release of [undefined, '0.12.0'])
  test(`a worker of ${release ?? 'today'} stops, and its client can use the name again`, async (log) => {
    const user = (release ? (await libraryOf(release)).connect : connect)(log.url, quiet);
    await deleteWhileWorking(log, user).finally(() => user.close({ timeoutMs: 0 }));
  });

format7Tests(Deleting)('it stops a worker too', async (log) => {
  const user = connect(log.url, quiet);
  await deleteWhileWorking(log, user).finally(() => user.close({ timeoutMs: 0 }));
});

test('a producer that has not seen the deletion keeps its unique keys', async (log) => {
  const queue = log.queue('q');
  await queue.add(1, { unique: 'key' });
  await withRequests(log, async (other) => void (await deleteQueue(other, 'q')));
  const added = [await queue.add(2, { unique: 'key' }), await queue.add(3, { unique: 'key' })];
  assert.equal([added.map(({ isNew }) => isNew), await countsOf(queue)], [[true, false], { waiting: 1 }]);
});

test('after an interruption, workers and producers say so, and a repeat finishes', async (log) => {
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
  const notices: string[] = [];
  const user = connect(log.url, { notice: (text) => notices.push(text) });
  try {
    await user.queue('q').add(1);
    assert.match(notices.join(), 'is being deleted, so its new jobs will not run');
    const { code, hint } = await failureOf(user.queue('q').work(() => assert.unreachable()).done);
    assert.is(code, 'QUEUE_DELETING');
    assert.match(`${hint}`, 'distributed-log jobs q --delete');
  } finally {
    await user.close();
  }
  const left: number[] = [];
  assert.is((await deleteQueue(log, 'q', { progress: ({ jobs }) => left.push(jobs) })).jobs, 1_501);
  assert.equal(left, [501, 0]);
  await assertNothingLeft(log);
});

test('the error for a dead job that has been cleaned up says where it is', async (log) => {
  const queue = log.queue('q');
  queue.work(() => Promise.reject(new PermanentFailure('no use')));
  const job = await queue.add(1);
  await log.advance(48 * hourMs);
  const { code, hint } = await failureOf(job.result());
  assert.equal([code, await job.status()], ['JOB_NOT_FOUND', { state: 'unknown' }]);
  assert.match(`${hint}`, "jobs({ state: 'dead' }), or: distributed-log jobs q --list --state dead");
  assert.equal(
    (await all(queue.jobs({ state: 'dead' }))).map(({ id }) => id),
    [job.id],
  );
});

Deleting.run();
