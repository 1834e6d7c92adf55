/** What the calls of a queue cost in requests. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, PermanentFailure } from '../../../client/node.ts';
import { untilTrue } from '../../support/waiting.ts';
import { failureOf } from '../outcomes.ts';
import { numbers } from '../workers/workers.ts';
import { queueTests, type Request, refusal, withRequests } from './queues.ts';

const Requests = suite("a queue's requests");
const test = queueTests(Requests);

const linesOf = (requests: Request[]): string[] => requests.splice(0).map(({ line }) => line);

test('even the first add, and status, progress and cancel are one request each', (kit) =>
  withRequests(kit, async (log, requests) => {
    const job = await log.queue('q').add(1, { sequence: 's' });
    await log.session().queue('q').add(2);
    assert.equal(linesOf(requests), Array(2).fill('POST /v1/queues/q/add-many'));
    await kit.advance(0);
    for (const call of ['status', 'progress', 'cancel'] as const) await job[call]();
    assert.equal(linesOf(requests), ['GET /v1/queues/q/job', 'GET /v1/queues/q/job', 'POST /v1/queues/q/job/cancel']);
  }));

for (const [status, code] of [
  [403, 'RIGHT_MISSING'],
  [503, 'QUEUE_NOT_READY'],
] as const)
  test(`the calls to one job work although the queue's other routes answer ${code}`, (kit) =>
    withRequests(
      kit,
      async (log) => {
        const job = await log.queue('q').add(1);
        const result = failureOf(job.result());
        assert.equal([(await job.status()).state, await job.cancel()], ['waiting', true]);
        assert.is((await result).code, 'JOB_CANCELLED');
      },
      ({ line }) => (/\/v1\/queues\/(?!q\/add-many)/.test(line) ? refusal(status, code) : undefined),
    ));

test('a worker reads nothing for its jobs, their deaths and their replays, and claims from one group', (kit) =>
  withRequests(kit, async (log, requests) => {
    const queue = kit.queue('q');
    const kinds = [{}, { afterMs: 1 }, { sequence: 's' }, { sequence: 's', afterMs: 1 }];
    const jobs = await queue.addAll(kinds, (_, i) => kinds[i] ?? {});
    await kit.advance(0);
    let runs = 0;
    log.queue('q').work(() => ++runs <= kinds.length && Promise.reject(new PermanentFailure('not yet')));
    await Promise.all(jobs.map((job) => failureOf(job.result())));
    await queue.retry({ state: 'dead' });
    await Promise.all(jobs.map((job) => job.result()));
    // A worker also looks for crashes now and then.
    const others = linesOf(requests).filter((line) => !/groups\/q\/(claim|ack|fail|dead)$/.test(line));
    assert.equal(others, ['PUT /v1/groups/q', 'PUT /v1/queues/q']);
  }));

test('the waits of all sessions share a few polls, and each session then sees what it has waited for', (kit) =>
  withRequests(kit, async (log, requests) => {
    const jobs = await kit.queue('q').addAll(numbers(1_500));
    await kit.advance(0);
    const sessions = jobs.map(() => log.session());
    const results = Promise.all(jobs.map(({ id }, i) => sessions[i]?.queue('q').job(id).result()));
    await untilTrue('the polls', () => requests.length > 1);
    assert.equal(requests.map(({ body }) => body.ids?.length).sort(), [1_000, 500]);
    const timeOf = ({ bookmark }: { bookmark: string }): number => Number(bookmark.split('@')[1]);
    const addedAt = timeOf(kit);
    kit.queue('q').work(({ value }) => value, { concurrency: 100 });
    assert.equal(await results, numbers(1_500));
    assert.ok(sessions.every((session) => timeOf(session) > addedAt));
  }));

Requests('waits that begin one after another are merged, and each id is sent only a few times', async () => {
  let open = 0;
  let sent = 0;
  const log = connect('http://node.test', {
    fetch: async (url, init) => {
      if (`${url}`.endsWith('/health')) return new Response();
      init?.signal?.throwIfAborted();
      sent += JSON.parse(`${init?.body}`).ids.length;
      open++;
      await new Promise((resolve) => init?.signal?.addEventListener('abort', resolve));
      open--;
      throw init?.signal?.reason;
    },
  });
  const waits = [];
  for (const n of numbers(3_000)) {
    waits.push(failureOf(log.queue('q').job(`${n}`).result()));
    await new Promise(setImmediate);
  }
  const polls = open;
  await log.close();
  assert.ok(polls <= 20 && sent <= 15 * waits.length, `${polls} polls are open, and ${sent} ids were sent`);
  assert.ok((await Promise.all(waits)).every(({ code }) => code === 'CLOSED'));
  await untilTrue('the end of the polls', () => open === 0);
});

test('a wait ends alone if it is aborted, or has a bad id or bookmark', async (log) => {
  const queue = log.queue('q');
  const job = await queue.add(1);
  const stop = new AbortController();
  const results = Promise.all([job.result(), job.result()]);
  const future = log.session(log.bookmark.replace(/\d+$/, '999999999'));
  const failures = [
    job.result({ signal: stop.signal }),
    queue.job('missing').result(),
    queue.job('x'.repeat(300)).result(),
    future.queue('q').job(job.id).result({ timeoutMs: 50 }),
  ].map(failureOf);
  stop.abort();
  const [aborted, missing] = await Promise.all(failures);
  assert.equal([aborted?.code, missing?.code], ['ABORTED', 'JOB_NOT_FOUND']);
  queue.work(() => ({ pages: 3 }));
  const [one, other] = await results;
  assert.equal([one, other, one === other], [{ pages: 3 }, { pages: 3 }, false]);
});

Requests.run();
