/** A worker and a queue that is not ready. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type RunningJob } from '../../../client/node.ts';
import { untilTrue } from '../../support/waiting.ts';
import { queueTests, refusal, withRequests } from './queues.ts';

const Readiness = suite('a queue that is not ready');
const test = queueTests(Readiness);

test('a worker runs the jobs that were added before the queue was declared, and needs only one group', async (log) => {
  const queue = log.queue<number, number>('q');
  await log.appendAll([queue.prepare(1, { id: 'a' }), queue.prepare(2, { id: 'b', sequence: 's' })]);
  await withRequests(log, async (user, requests) => {
    user.queue<number, number>('q').work(({ value }) => 2 * value);
    assert.equal([await queue.job('a').result(), await queue.job('b').result()], [2, 4]);
    const puts = requests.map(({ line }) => line).filter((line) => line.startsWith('PUT'));
    assert.equal(puts, ['PUT /v1/groups/q', 'PUT /v1/queues/q']);
  });
});

test('a lease without a job goes back to its place, and the worker claims nothing until the queue is ready', async (log) => {
  const queue = log.queue<string>('q');
  await queue.add('first', { id: 'first' });
  await queue.add('second', { id: 'second' });
  let state: 'claiming' | 'sweeping' | 'ready' = 'claiming';
  let claims = 0;
  let checks = 0;
  const sweepingOnce: typeof fetch = async (url, init) => {
    const { pathname } = new URL(`${url}`);
    if (state === 'sweeping' && pathname === '/v1/queues/q') {
      checks++;
      return refusal(503, 'QUEUE_NOT_READY');
    }
    const isClaim = pathname.endsWith('/claim');
    if (isClaim) claims++;
    const response = await fetch(url, init);
    if (!isClaim || state !== 'claiming') return response;
    state = 'sweeping';
    return new Response((await response.text()).replaceAll('"job":', '"hidden":'), response);
  };
  const runs: [string, number][] = [];
  const handle = ({ value, failures }: RunningJob<string>): void => void runs.push([value, failures]);
  const user = connect(log.url, { fetch: sweepingOnce });
  try {
    user.queue<string>('q').work(handle, { concurrency: 1 });
    await untilTrue('three checks', () => checks >= 3);
    assert.equal([claims, runs], [1, []]);
    state = 'ready';
    await queue.job('second').result();
    assert.equal(runs, [
      ['first', 0],
      ['second', 0],
    ]);
  } finally {
    await user.close({ timeoutMs: 0 });
  }
});

test('a worker waits for a restore, and can be stopped meanwhile', async (log) => {
  const suspend = async (restoring: boolean): Promise<void> => {
    const body = JSON.stringify({ queues: [{ queue: 'q', restoring }] });
    const headers = { 'Content-Type': 'application/json' };
    assert.ok((await fetch(`${log.url}/v1/restore`, { method: 'POST', headers, body })).ok);
  };
  const job = await log.queue<number, number>('q').add(21);
  await log.queue('q').pause();
  await suspend(true);
  await withRequests(log, async (user, requests) => {
    const queue = user.queue<number, number>('q');
    const stopped = queue.work(() => 0);
    queue.work(({ value }) => 2 * value);
    await untilTrue('both checks', () => requests.filter(({ line }) => line === 'GET /v1/queues/q').length >= 2);
    await stopped.stop();
    assert.not(requests.some(({ line }) => line.endsWith('/claim')));
    await suspend(false);
    await log.group('q').resume();
    assert.is(await job.result(), 42);
  });
});

Readiness.run();
