/** Steps off their usual path: bad arguments, refused writes, lost responses, and a runtime without turns. */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Log } from '../../../client/node.ts';
import { pageRuntime } from '../../../client/runtime/runtime.ts';
import { connectIn } from '../../../client/session/full.ts';
import { type StepJob, stepQueue } from '../../../client/steps/index.ts';
import { heavy } from '../../support/seeds.ts';
import { failureOf } from '../outcomes.ts';
import { queueTests, refusal, valuesOf, withRequests } from '../queues/queues.ts';

const Edges = suite('steps off their usual path');
const test = queueTests(Edges);
const soon = { timeoutMs: 20_000 };

type Handler = (job: StepJob<unknown>) => unknown;

/** Runs each handler in a job of its own, and checks the error of which that job dies. */
async function assertDeaths(log: Log<string>, cases: readonly (readonly [Handler, RegExp])[]): Promise<void> {
  const queue = stepQueue<number>(log, 'q');
  queue.work((job) => cases[job.value]?.[0](job), { tries: 5, backoffMs: 3_600_000 });
  const jobs = await queue.addAll(cases.keys(), () => ({}));
  for (const [i, job] of jobs.entries())
    assert.match((await failureOf(job.result(soon))).message, cases[i]?.[1] as RegExp);
}

test('a bad argument makes the job dead at once, and names its step', (log) => {
  const other = log.queue('other');
  return assertDeaths(log, [
    [({ step }) => step('', () => {}), /step "" is invalid: its name must be a string that is not empty/],
    [({ step }) => step('é'.repeat(128), () => {}), /its name must have at most 255 bytes/],
    [({ step }) => step('a', 1 as never), /step "a" is invalid: step takes a name, and then a function/],
    [({ step }) => step('a', () => {}, { tries: -1 }), /tries must be a whole number/],
    [({ step }) => step('a', () => {}, { backoffMs: -1 }), /backoffMs must be a number/],
    [({ step }) => step('a', () => {}, { handlerMs: 0 }), /handlerMs must be a positive number/],
    [({ waitFor }) => waitFor('a', 'go', { parallel: 1 as never }), /parallel must be true or false/],
    [({ sleep }) => sleep('a', 1_000 as never), /sleep "a" is invalid: a time is either/],
    [({ sleep }) => sleep('a', { afterMs: Number.NaN }), /afterMs must be a number of milliseconds/],
    [({ sleep }) => sleep('a', { at: new Date(Number.NaN) }), /at must be a valid Date/],
    [({ sleep }) => sleep('a', { at: 'tomorrow' }), /the step "a" cannot be stored.*with its zone/],
    [({ waitFor }) => waitFor('a', []), /waitFor takes the name of an event/],
    [({ call }) => call('a', 'other' as never, 1), /a child needs a queue/],
    [({ call }) => call('a', other, 1, { unique: 'k' } as never), /call has no option "unique"/],
    [({ callAll }) => callAll('a', other, [1], { id: 'x' } as never), /callAll has no option "id"/],
    [({ callAll }) => callAll('a', other, Array(25_000).fill(1)), /fewer than 25000 children/],
  ]);
});

test('a step that can never be stored fails for good', (log) => {
  const large = 'x'.repeat(1024 * 1024);
  const attaching =
    (append: object): Handler =>
    ({ step }) =>
      step('a', ({ attach }) => attach(append as never));
  return assertDeaths(log, [
    [({ step }) => step('a', () => new Map()), /the step "a" has failed: its result is of the type Map/],
    [({ step }) => step('a', () => large), /its result has more than 1 MiB/],
    [attaching({ stream: 'a//b', values: [1] }), /the step "a" has failed.*stream name/],
    [attaching({ stream: 'a', values: 1 }), /the values of an append must be an array/],
    [attaching({ stream: 'a', values: Array(5).fill(large) }), /does not fit in one write/],
    [({ call }) => call('a', log.queue('other'), new Map()), /value is of the type Map/],
    [({ call }) => void call('a', log.queue('other'), new Map()), /value is of the type Map/],
    [({ id, call }) => void call('a', log.queue('q'), 0, { id }), /exists already, so the child was not added/],
    [
      async ({ step }) => {
        for (let i = 0; ; i++) await step(`${i}`, () => large.slice(2));
      },
      /have reached their limit of 25,000 messages or 32 MiB/,
    ],
  ]);
});

heavy(test)('no function starts whose result could not be stored', async (log) => {
  let started = 0;
  const handler: Handler = ({ step }) =>
    Promise.all(Array.from({ length: 25_010 }, (_, i) => step(`${i}`, () => void started++)));
  await assertDeaths(log, [[handler, /have reached their limit/]]);
  assert.is(started, 25_000);
});

test('a refused step does not take those of the same write with it', async (log) => {
  const queue = stepQueue<null, string[]>(log, 'q');
  await log.queue('mails').add('first', { id: 'taken' });
  queue.work(async ({ step }) => {
    const names = ['a', 'b', 'a//b', 'c', 'd'];
    const mail = log.queue('mails').prepare('second', { id: 'taken' });
    const steps = names.map((name) => step(name, ({ attach }) => attach(mail, { stream: name, values: [name] })));
    return (await Promise.allSettled(steps)).map(({ status }) => status);
  });
  assert.equal(await (await queue.add(null)).result(soon), [
    'fulfilled',
    'fulfilled',
    'rejected',
    'fulfilled',
    'fulfilled',
  ]);
  assert.equal([await valuesOf(log, 'a'), await valuesOf(log, 'd')], [['a'], ['d']]);
});

test('a write whose response is lost is stored once', async (kit) => {
  let losses = 0;
  const lossy: typeof fetch = async (address, init) => {
    const response = await fetch(address, init);
    if (`${address}`.includes('/renew') && losses++ === 0) throw new TypeError('fetch failed');
    return response;
  };
  const log = connect(kit.url, { fetch: lossy, notice: () => {} });
  const queue = stepQueue<null, number>(log, 'q');
  let runs = 0;
  queue.work(({ step }) =>
    step('a', ({ attach }) => {
      attach({ stream: 'audit', values: ['a'] });
      return ++runs;
    }),
  );
  const result = await (await queue.add(null)).result(soon).finally(() => log.close());
  assert.equal([result, losses, await valuesOf(kit, 'audit')], [1, 2, ['a']]);
});

test('a step that finds no room waits for it, and does not run again', (kit) => {
  let refusals = 0;
  return withRequests(
    kit,
    async (log) => {
      const queue = stepQueue<null, number>(log, 'q');
      let runs = 0;
      queue.work(({ step }) => step('a', () => ++runs), { tries: 1 });
      assert.equal([await (await queue.add(null)).result(soon), refusals], [1, 2]);
    },
    ({ line }) => (line.endsWith('/renew') && refusals++ === 0 ? refusal(409, 'STREAM_LIMIT') : undefined),
  );
});

test('a job that is cancelled during a step stores nothing, and frees its sequence at once', async (log) => {
  const queue = stepQueue<boolean, string>(log, 'q');
  const reached: string[] = [];
  queue.work(
    async ({ id, value: isCancelled, step }) => {
      await step('a', async () => isCancelled && (await queue.job(id).cancel())).finally(() => reached.push(id));
      return id;
    },
    { leaseMs: 600_000 },
  );
  await queue.addAll([true, false], (isCancelled) => ({ id: isCancelled ? 'first' : 'second', sequence: 's' }));
  assert.is(await queue.job('second').result(soon), 'second');
  assert.equal([reached, await queue.steps('first')], [['second'], []]);
});

test("a child's queue is declared if the child is its first job", async (log) => {
  const parents = stepQueue<null, number>(log, 'parents');
  const children = log.queue<number, number>('children');
  parents.work(({ call }) => call('child', children, 2));
  const job = await parents.add(null);
  await log.advance(0);
  children.work(({ value }) => value + 1);
  assert.is(await job.result(soon), 3);
});

test('an event for an unknown job or queue is refused', async (log) => {
  await log.queue('known').add(null);
  const calls = ['known', 'unknown'].flatMap((name) => [
    stepQueue(log, name).send('17', 'go', null),
    stepQueue(log, name).steps('17'),
  ]);
  for (const error of await Promise.all(calls.map(failureOf))) assert.is(error.code, 'JOB_NOT_FOUND');
});

test('without turns of an event loop, a job does not park while promises are still settling', async (kit) => {
  const log = connectIn(pageRuntime, () => 'worker')(kit.url);
  const queue = stepQueue<null, string>(log, 'q');
  queue.work(async ({ step, waitFor }) => {
    const work = async (): Promise<string> => {
      await step('first', () => {});
      for (let i = 0; i < 100; i++) await null;
      return step('second', () => 'worked');
    };
    return Promise.race([waitFor('stop', 'stop').then(() => 'stopped'), work()]);
  });
  assert.is(await (await queue.add(null)).result(soon).finally(() => log.close()), 'worked');
});

test('a worker without steps says once for each queue why it gets no jobs', async (kit) => {
  const notices: string[] = [];
  let claims = 0;
  // The node would hold each claim for ten seconds.
  const impatient: typeof fetch = (address, init) => {
    if (`${address}`.includes('/claim')) claims++;
    return fetch(`${address}`.replace('/claim?', '/claim?timeout=10&'), init);
  };
  const log = connect(kit.url, { fetch: impatient, notice: (text) => notices.push(text) });
  for (const name of ['q1', 'q2']) {
    const queue = stepQueue(kit, name);
    const worker = queue.work(({ waitFor }) => waitFor('go', 'go'));
    await queue.add(null);
    await kit.advance(0);
    await worker.stop();
  }
  for (const name of ['q1', 'q2']) log.queue(name).work(() => {});
  while (claims < 20 || (notices.length < 2 && claims < 1_000)) await new Promise((resolve) => setTimeout(resolve, 10));
  await log.close();
  assert.equal(notices.map((text) => /no jobs of the queue (\w+)/.exec(text)?.[1]).sort(), ['q1', 'q2']);
});

Edges.run();
