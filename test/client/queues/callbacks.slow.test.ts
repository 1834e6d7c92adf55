/** `onDone`, `onFailed`, `onDead`, and the other things that a queue gives to the application's code. */
import { once } from 'node:events';
import { runInNewContext } from 'node:vm';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, PermanentFailure, RetryLater } from '../../../client/node.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { testLog } from '../../../testing/index.ts';
import { json } from '../../command/user.ts';
import { heavy } from '../../support/seeds.ts';
import { blockEventLoop, pause, untilTrue } from '../../support/waiting.ts';
import { all, failureOf } from '../outcomes.ts';
import { printingTests } from '../workers/printing.ts';
import { aGate, numbers } from '../workers/workers.ts';
import { queueTests } from './queues.ts';

const Callbacks = suite("a queue's callbacks");
const test = printingTests(Callbacks);

test('hear of each try once, after it is stored', async ({ log, printed }) => {
  const queue = log.queue<string, string>('q');
  const heard: Record<string, unknown[]> = {};
  const note = (id: string, entry: unknown): void => {
    heard[id] = [...(heard[id] ?? []), entry];
  };
  let holds = 0;
  queue.work(
    async ({ value, failures, attach }) => {
      if (value === 'flaky' && failures === 0) await Promise.reject('only a string');
      if (value === 'permanent') throw new PermanentFailure('no use');
      if (value === 'held' && holds++ === 0) throw new RetryLater({ afterMs: 1, hold: 'group' });
      if (value === 'slow') await new Promise(() => {});
      if (value === 'conflict') attach({ stream: 'jobs/q/held', values: [1], expected: '-1' });
      return value;
    },
    {
      tries: 2,
      backoffMs: 0,
      handlerMs: 1_000,
      onDone: async ({ id }, result) => note(id, [result, (await queue.job(id).status()).state]),
      onFailed: ({ id, failures }, error, { isLast }) =>
        note(id, [failures, asRecord(error).code ?? error.message, isLast]),
    },
  );
  await queue.addAll(['flaky', 'permanent', 'held', 'slow', 'conflict'], (id) => ({ id }));
  await untilTrue('all callbacks', () => Object.values(heard).flat().length === 8);
  // biome-ignore format: one line for each job
  assert.equal(heard, {
    flaky: [[0, 'only a string', false], ['flaky', 'done']],
    permanent: [[0, 'no use', true]],
    held: [['held', 'done']],
    slow: [[0, 'TIMEOUT', false], [1, 'TIMEOUT', true]],
    conflict: [[0, 'OFFSET_CONFLICT', false], [1, 'OFFSET_CONFLICT', true]],
  });
  assert.equal(printed, []);
});

test('may throw, stop their worker, and use the client while it closes', async ({ log, connect, prints }) => {
  const own = connect();
  const started = aGate();
  const gate = aGate();
  const worker = own
    .queue<string>('q')
    .work(({ value }) => (value === 'last' ? [started.open(), gate.opened][1] : value), {
      onDone: async ({ value }) => {
        if (value === 'first') throw new Error('a bug in the callback');
        await worker.stop();
        await own.queue('next').add(1, { id: 'follow-up' });
      },
    });
  const first = await log.queue('q').add('first');
  await prints(/has a callback onDone that has thrown:\nError: a bug in the callback/);
  assert.is(await first.result(), 'first');
  await log.queue('q').add('last');
  await started.opened;
  const closing = own.close();
  gate.open();
  await closing;
  assert.is((await log.queue('next').job('follow-up').status()).state, 'waiting');
});

test('a schema is awaited whatever its promises are, and onFailed gets what it has refused', async ({ log }) => {
  const OtherPromise: PromiseConstructor = runInNewContext('Promise');
  const validate = (value: unknown) =>
    OtherPromise.resolve(value === 'good' ? { value } : { issues: [{ message: 'bad' }] });
  const queue = log.queue('q', { schema: { '~standard': { validate } } });
  assert.is((await failureOf(queue.add('bad'))).code, 'JOB_INVALID');
  await log.queue('q').add('bad');
  const failed = aGate<unknown>();
  queue.work(() => {}, { onFailed: ({ value }, _, { isLast }) => failed.open([value, isLast]) });
  assert.equal(await failed.opened, ['bad', true]);
});

test('addedAt is the time of the add, also after a delay and in a replay', async ({ log }) => {
  const queue = log.queue<string, number>('q');
  let isFixed = false;
  queue.work(({ value, addedAt }) => {
    if (value === 'replayed' && !isFixed) throw new PermanentFailure('not yet');
    return +addedAt;
  });
  const options = {
    plain: {},
    delayed: { afterMs: 50 },
    ordered: { afterMs: 50, sequence: 's' },
    replayed: { afterMs: 50 },
  };
  for (const [id, own] of Object.entries(options)) await queue.add(id, { id, ...own });
  await failureOf(queue.job('replayed').result());
  isFixed = true;
  await log.group('q').replay();
  for (const id of Object.keys(options)) {
    const [added] = await all(log.stream(`jobs/q/${id}`).read());
    assert.is(await queue.job(id).result(), Number(added?.time), id);
  }
});

heavy(test)('leases are renewed between handlers that block the event loop', async ({ log }) => {
  const queue = log.queue('q');
  const jobs = await queue.addAll(numbers(10));
  const together = aGate();
  let runs = 0;
  const handle = async (): Promise<void> => {
    if (++runs === 10) together.open();
    await together.opened;
    // These timers are all due at once, so no other runs between them.
    await pause(0);
    blockEventLoop(600);
  };
  queue.work(handle, { leaseMs: 4_000 });
  await Promise.all(jobs.map((job) => job.result()));
  assert.is(runs, 10);
});

heavy(test)('a client whose event loop was blocked does not blame its node', async ({ log, url }) => {
  const notices: string[] = [];
  const own = connect(url, { notice: (text) => notices.push(text) });
  await own.stream('s').append([1]);
  // The block comes after the poll for responses, so the timeout fires before the next one.
  await new Promise(setImmediate);
  const appending = own.stream('s').append([2]);
  await new Promise(process.nextTick);
  blockEventLoop(3_500);
  await appending;
  await own.close();
  assert.equal([notices, (await all(log.stream('s').read())).length], [[], 2]);
});

test('a try that has timed out keeps its slot, but cannot overwrite the progress of the next', async ({ log }) => {
  const queue = log.queue<string>('q');
  const late = aGate();
  const events: string[] = [];
  queue.work(
    async ({ failures, progress, signal }) => {
      events.push(`try ${failures}`);
      if (failures > 0) return progress('second');
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      await late.opened;
      await progress('first');
      events.push('end');
    },
    { concurrency: 1, handlerMs: 1_000, backoffMs: 0, onFailed: () => void pause(300).then(() => late.open()) },
  );
  const job = await queue.add('slow');
  await job.result();
  const reports = await all(log.stream(`jobs/q/progress/${job.id}`).read());
  assert.equal([events, reports.map(({ value }) => value)], [['try 0', 'end', 'try 1'], ['second']]);
});

for (const [kind, options] of Object.entries({ 'plain job': {}, 'job of a sequence': { sequence: 's' } }))
  for (const when of ['at once', 'after its failure is stored'])
    test(`a ${kind} that saves its place ${when} resumes there after a timeout`, async ({ log }) => {
      const queue = log.queue<null>('q');
      const job = await queue.add(null, options);
      const isLate = when !== 'at once';
      const hasFailed = () => untilTrue('the failure', async () => (await job.status()).state === 'retrying');
      queue.work(
        async ({ failures, progress, signal }) => {
          if (failures > 0) return job.progress();
          await once(signal, 'abort');
          if (isLate) await hasFailed();
          await progress('row 17');
          if (isLate) await queue.retry({ state: 'retrying' });
          throw signal.reason;
        },
        { handlerMs: 300, leaseMs: isLate ? 1_000 : undefined, backoffMs: isLate ? 600_000 : 0, onFailed: () => {} },
      );
      assert.is(await job.result(), 'row 17');
    });

test('a try that has timed out stores no progress once the next one has begun, or has failed too', async ({ log }) => {
  const queue = log.queue<null>('q');
  const job = await queue.add(null);
  let late = async (_: unknown): Promise<void> => {};
  queue.work(
    async ({ failures, progress, signal }) => {
      if (failures > 0) {
        await late('while the next runs');
        throw new PermanentFailure('enough');
      }
      late = progress;
      await once(signal, 'abort');
    },
    { handlerMs: 500, backoffMs: 0, onFailed: () => {} },
  );
  await failureOf(job.result());
  await late('after the next');
  assert.is(await job.progress(), undefined);
});

test('onDead hears of a job that has crashed its workers, although no worker was alive then', async () => {
  const log = await testLog({ notice: () => {} });
  const queue = log.queue<string>('q');
  const post = (path: string, body: object) =>
    fetch(`${log.url}/v1/queues/q/${path}`, { method: 'POST', headers: json, body: JSON.stringify(body) });
  try {
    const job = await queue.add('poison', { id: 'poison' });
    // These workers take the job, and are never heard of again.
    for (let crashes = 0; (await job.status()).state !== 'dead'; crashes++) {
      assert.ok(crashes < 50, 'the job has not died');
      await (await post('claim?timeout=0', { worker: 'crashing' })).text();
      await log.advance(600_000);
    }
    const heard: string[] = [];
    queue.work(() => {}, { onDead: ({ id }, { name }) => heard.push(`${id} ${name}`) });
    await log.advance(0);
    assert.equal(heard, ['poison WorkerCrashed']);
  } finally {
    await log.close();
  }
});

const hourMs = 3_600_000;
const die = (): Promise<never> => Promise.reject(new PermanentFailure('no use'));

queueTests(Callbacks)(
  'a call of onDead that throws waits aside, is counted, and is repeated every hour',
  async (log) => {
    const queue = log.queue<string>('q');
    const calls: string[] = [];
    let isDown = true;
    const onDead = ({ value }: { value: string }): void => {
      calls.push(value);
      if (value === 'refund' && isDown) throw new Error('the bank is down');
    };
    const waiting = async () => (await log.describeGroup('q.died')).dead;
    await queue.addAll(['refund', 'later'], { sequence: 's' });
    queue.work(die, { onDead });
    await log.advance(0);
    assert.equal([calls, await waiting()], [['refund', 'later'], 1]);
    await log.advance(5 * hourMs);
    calls.length = 0;
    await log.advance(3 * hourMs);
    assert.equal(calls, ['refund', 'refund', 'refund']);
    isDown = false;
    await log.advance(3 * hourMs);
    assert.equal([calls.length, await waiting()], [4, 0]);
  },
);

queueTests(Callbacks)('onDead waits for a replay, and skips one that has succeeded long ago', async (log) => {
  const queue = log.queue<string>('q', { keepFinished: { seconds: 60 } });
  const heard: string[] = [];
  const first = queue.work(die, { onDead: () => Promise.reject(new Error('the bank is down')) });
  for (const id of ['shipped', 'cancelled', 'discarded']) await queue.add(id, { id });
  await log.advance(hourMs);
  await first.stop();
  // The records are gone, and a newer job takes one of the ids.
  await queue.add('newer', { id: 'shipped', afterMs: 100 * hourMs });
  await log.group('q').discard({ stream: 'jobs/q/discarded' });
  await queue.retry({ state: 'dead' });
  const retryLater = () => Promise.reject(new RetryLater({ afterMs: 3 * hourMs }));
  const second = queue.work(retryLater, { onDead: ({ id }) => heard.push(id) });
  await log.advance(2 * hourMs);
  assert.equal(heard, ['discarded']);

  await second.stop();
  await queue.job('cancelled').cancel();
  queue.work(() => {});
  await log.advance(24 * hourMs);
  queue.work(() => {}, { onDead: ({ id }) => heard.push(id) });
  await log.advance(2 * hourMs);
  assert.equal(heard, ['discarded', 'cancelled']);
});

queueTests(Callbacks)(
  'a new onDead skips the earlier deaths that have been discarded, but no later one',
  async (log) => {
    const queue = log.queue<string>('q');
    const heard: string[] = [];
    const listen = async (): Promise<void> => {
      const worker = queue.work(die, { onDead: ({ id }) => heard.push(id) });
      await log.advance(0);
      await worker.stop();
    };
    const bury = async (id: string): Promise<void> => {
      await queue.add(id, { id });
      await log.advance(0);
      if (id !== 'open') await log.group('q').discard({ stream: `jobs/q/${id}` });
    };
    queue.work(die);
    await bury('open');
    await bury('earlier');
    await listen();
    await bury('later');
    await log.advance(100 * hourMs);
    await listen();
    assert.equal(heard, ['open', 'later']);
  },
);

test('a cancelled job that throws has not failed, and an error that cannot be read has', async ({ log }) => {
  const queue = log.queue<string>('q');
  const failed: string[] = [];
  const unreadable = {
    get message(): string {
      throw new Error('a bug in a getter');
    },
  };
  const worker = queue.work(
    async ({ id, value }) => {
      if (value === 'unreadable') throw unreadable;
      await queue.job(id).cancel();
      throw new Error('too late');
    },
    { tries: 1, onFailed: ({ value }) => failed.push(value) },
  );
  const jobs = [await queue.add('plain'), await queue.add('ordered', { sequence: 's' }), await queue.add('unreadable')];
  const codes = await Promise.all(jobs.map(async (job) => (await failureOf(job.result())).code));
  await worker.stop();
  assert.equal([codes, failed], [['JOB_CANCELLED', 'JOB_CANCELLED', 'JOB_DEAD'], ['unreadable']]);
});

test("slow reads of the library itself do not count against a job's time limit", async ({ url }) => {
  const slowly: typeof fetch = async (address, request) => {
    if ((request?.method ?? 'GET') === 'GET' && String(address).includes('/streams/')) await pause(200);
    return fetch(address, request);
  };
  const own = connect(url, { fetch: slowly });
  const queue = own.queue<string, string>('q');
  queue.work(({ value }) => value, { tries: 1, handlerMs: 50 });
  const jobs = [await queue.add('ordered', { sequence: 's' }), await queue.add('delayed', { afterMs: 1 })];
  const results = await Promise.all(jobs.map((job) => job.result())).finally(() => own.close());
  assert.equal(results, ['ordered', 'delayed']);
});

test('`isLast` holds even if a deploy raises the tries while the job runs', async ({ log }) => {
  const queue = log.queue('q');
  const heard: boolean[] = [];
  const failing = async (): Promise<never> => {
    queue.work(() => 'a second run', { tries: 5 });
    await untilTrue('the new setting', async () => (await log.describeGroup('q')).tries === 5);
    throw new Error('a failure');
  };
  queue.work(failing, { tries: 1, onFailed: (_job, _error, { isLast }) => heard.push(isLast) });
  assert.is((await failureOf((await queue.add(1)).result())).code, 'JOB_DEAD');
  await untilTrue('the callback', () => heard.length > 0);
  assert.equal(heard, [true]);
});

test('a job whose last try asks for a later one is dead, and its worker goes on', async ({ log }) => {
  const queue = log.queue<boolean>('q');
  const heard: boolean[] = [];
  queue.work(({ value: isBusy }) => (isBusy ? Promise.reject(new RetryLater({ afterMs: 1 })) : 'done'), {
    tries: 2,
    onFailed: (_job, _error, { isLast }) => heard.push(isLast),
  });
  assert.is((await failureOf((await queue.add(true)).result({ timeoutMs: 30_000 }))).code, 'JOB_DEAD');
  assert.is(await (await queue.add(false)).result(), 'done');
  await untilTrue('both callbacks', () => heard.length === 2);
  assert.equal(heard, [false, true]);
});

test('a handler of consume may return a boolean', async ({ log, printed }) => {
  await log.stream('carts').append(['cart/1']);
  log.consume<string>('paid', { streams: 'carts' }, ({ value }) => log.stream(value).cancel('reminder'));
  await untilTrue('the message', async () => (await log.listGroups())[0]?.lag === 0);
  assert.equal([(await log.describeGroup('paid')).dead, printed], [0, []]);
});

Callbacks.run();
