/** Queues before and during the upgrade to log format 8. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PermanentFailure, RetryLater, type RunningJob } from '../../../client/node.ts';
import { libraryOf } from '../../support/releases.ts';
import { untilTrue } from '../../support/waiting.ts';
import { failureOf } from '../outcomes.ts';
import { aGate } from '../workers/workers.ts';
import { format7Tests } from './format7.ts';
import { assertTooOld, countsOf } from './queues.ts';

const Upgrade = suite('upgrading a queue');
const test = format7Tests(Upgrade);
const hourMs = 3_600_000;

test('the new calls fail with FORMAT_TOO_OLD', assertTooOld);

test('workers of 0.10.0 and of today share jobs in every state, and go on through the upgrade', async (log, upgrade) => {
  const released = (await libraryOf('0.10.0')).connect(log.url, { notice: () => {} });
  const queue = log.queue<string>('q', { keepFinished: { seconds: 7_200 } });
  const oldQueue = released.queue<string>('q');
  const gate = aGate();
  const successes: string[] = [];
  let running = 0;
  let isFixed = false;
  const handle = async ({ id, value }: RunningJob<string>): Promise<string> => {
    if (value === 'doomed' || (value === 'dead' && !isFixed)) throw new PermanentFailure('no use');
    if (value === 'retrying' && !isFixed) throw new RetryLater({ afterMs: hourMs });
    if (value === 'running' && ++running) await gate.opened;
    successes.push(id);
    return id;
  };
  const ids: string[] = [];
  /** Each library adds a job that will be in this state, one of them in a sequence. */
  const add = (state: string, options = {}) => {
    ids.push(`${state} plain`, `${state} ordered`);
    return Promise.all([
      queue.add(state, { ...options, id: `${state} plain` }),
      oldQueue.add(state, { ...options, id: `${state} ordered`, sequence: state }),
    ]);
  };
  const assertStates = async (): Promise<void> => {
    for (const id of ids)
      for (const each of [queue, oldQueue]) assert.is((await each.job(id).status()).state, id.split(' ')[0], id);
  };
  try {
    const worker = queue.work(handle, { concurrency: 1, limit: { concurrency: 2 } });
    const oldWorker = oldQueue.work(handle, { concurrency: 1 });
    for (const state of ['done', 'dead', 'retrying']) await add(state);
    await add('delayed', { afterMs: hourMs });
    for (const job of await add('cancelled', { afterMs: hourMs })) await job.cancel();
    await log.advance(0);
    await add('running');
    await untilTrue('both workers', () => running === 2);
    const waits = Promise.all((await add('waiting')).map((job) => job.result()));
    await assertStates();

    await upgrade();
    assert.equal(Object.values(await queue.counts()), [2, 2, 2, 2, 2, 2, 2]);
    await assertStates();
    isFixed = true;
    assert.is(await queue.retry({ ids }), 6);
    gate.open();
    await waits;
    const expected = ids.filter((id) => !id.startsWith('cancelled')).sort();
    for (const each of [queue, oldQueue])
      assert.equal(await Promise.all(expected.map((id) => each.job(id).result())), expected);
    assert.equal(successes.sort(), expected);

    await oldWorker.stop();
    for (const job of await add('doomed')) assert.is((await failureOf(job.result())).code, 'JOB_DEAD');
    assert.is((await queue.job('doomed plain').status()).attempts[0]?.error?.name, 'PermanentFailure');
    assert.equal(await countsOf(queue), { done: 12, dead: 2, cancelled: 2 });
    assert.is(Object(await (await fetch(`${log.url}/v1/queues/q`)).json()).keep_finished.seconds, 7_200);
    await worker.stop();
  } finally {
    await released.close({ timeoutMs: 0 });
  }
});

Upgrade.run();
