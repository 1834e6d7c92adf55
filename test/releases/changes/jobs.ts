/** Programs that add and run jobs. */
import { AsyncLocalStorage } from 'node:async_hooks';
import * as assert from 'uvu/assert';
import { all, failureOf } from '../../client/outcomes.ts';
import { libraryOf } from '../../support/releases.ts';
import { pause, untilTrue } from '../../support/waiting.ts';
import type { Program } from './change.ts';
import { gate, ownerToken, upTo } from './world.ts';

export const jobs: readonly Program[] = [
  {
    lines: ['A flood of `add` calls', 'Concurrent adds to one sequence', 'A failed `addAll` could say'],
    name: 'concurrent adds and a long list each add their new jobs, and a sequence keeps its order',
    async run({ log }) {
      const queue = log.queue<number, void>('flooded');
      const withId = (n: number) => ({ id: `${n}` });
      await Promise.all(upTo(120).map((n) => queue.add(n, withId(n))));
      const listed = await queue.addAll(upTo(300), withId);
      assert.equal(
        listed.map(({ isNew }) => isNew),
        upTo(300).map((n) => n >= 120),
      );
      const ordered = log.queue<number, void>('flooded-sequence');
      await Promise.all(upTo(10).map((n) => ordered.add(n, { sequence: 's' })));
      const seen: number[] = [];
      ordered.work(({ value }) => void seen.push(value));
      await untilTrue('the last job', () => seen.length === 10);
      assert.equal(seen, upTo(10));
    },
  },
  {
    lines: ['could start before the code after', 'stayed in one process', 'could wait inside a busy worker'],
    name: 'jobs that add jobs each run once, with one worker or with two',
    async run({ log }) {
      const queue = log.queue<number, void>('chained');
      const seen: number[] = [];
      const work = (worker: string) =>
        queue.work(
          async ({ value }) => {
            seen.push(value);
            if (value === 10) work('second');
            if (value < 19) await queue.add(value + 1);
          },
          { worker, concurrency: 1 },
        );
      work('first');
      await queue.add(0);
      await untilTrue('the last job', async () => (await queue.counts()).done === 20);
      assert.equal(seen, upTo(20));
    },
  },
  {
    lines: ['A job can have steps'],
    name: 'a worker without steps runs jobs whose ids, values or hand-written streams look like steps',
    async run({ log, declare }) {
      await declare('stepless');
      const queue = log.queue('stepless');
      await queue.add({ step: 'first' }, { id: 'a' });
      await queue.add({ event: 'second' }, { id: 'steps/a' });
      await log.appendAll([{ stream: 'jobs/stepless/steps/b', values: [{ value: { wait: 'third' } }] }]);
      const seen: unknown[] = [];
      queue.work(({ value }) => void seen.push(...Object.values(Object(value))));
      await untilTrue('three jobs', () => seen.length === 3);
      assert.equal(seen.sort(), ['first', 'second', 'third']);
    },
  },
  {
    lines: ['released unstarted had lost its key'],
    name: 'a unique key is free once its handler has begun, also if the job then waits again',
    async run({ log, library, declare }) {
      await declare('begun');
      const queue = log.queue('begun');
      let runs = 0;
      await queue.add(1, { unique: 'key' });
      queue.work(() => {
        runs++;
        throw new library.RetryLater({ afterMs: 60_000, hold: 'group' });
      });
      await untilTrue('the hold', async () => runs === 1 && (await queue.counts()).running === 0);
      assert.is((await queue.add(2, { unique: 'key' })).isNew, true);
    },
  },
  {
    lines: ['A handler could run in the `AsyncLocalStorage` context'],
    name: 'a handler sees the store in which its worker was started, and the producer keeps its own',
    async run({ log }) {
      const storage = new AsyncLocalStorage<string>();
      const queue = log.queue<number, string | undefined>('stores');
      const seen = await storage.run('application', async () => {
        queue.work(() => storage.getStore());
        return [await (await queue.add(1)).result(), storage.getStore()];
      });
      storage.disable();
      assert.equal(seen, ['application', 'application']);
    },
  },
  {
    lines: ['Jobs travel in batches'],
    name: 'concurrent adds each have their own outcome, and the value that they were given',
    async run({ log }) {
      const queue = log.queue<{ n: number }, number>('together');
      await queue.add({ n: -1 }, { id: 'known' });
      const value = { n: 0 };
      const adding = upTo(20).map((n) => queue.add(Object.assign(value, { n })));
      const known = queue.add(value, { id: 'known' });
      const invalid = failureOf(queue.add(value, { tenant: '' }));
      assert.equal([(await known).isNew, (await invalid).code], [false, 'PARAMETER_INVALID']);
      queue.work((job) => job.value.n);
      assert.equal(await Promise.all(adding.map(async (job) => (await job).result())), upTo(20));
    },
  },
  {
    lines: ['Plain jobs take less CPU time'],
    name: 'a plain job is a stream that can be listed, read and deleted',
    async run({ log, declare }) {
      await declare('plain');
      const queue = log.queue('plain');
      queue.work(() => 'ok');
      await (await queue.add(1, { id: 'a' })).result();
      const values = (await all(log.stream('jobs/plain/*').read())).map(({ value }) => value);
      const { attempt, ...outcome } = Object(values[1]);
      assert.equal([values.length, values[0], outcome], [2, { value: 1 }, { state: 'done', result: 'ok' }]);
      assert.is(attempt.length, 3);
      assert.is((await log.listStreams({ prefix: 'jobs/plain/' })).length, 1);
      await log.stream('jobs/plain/a').delete();
      assert.is((await queue.add(2, { id: 'a' })).isNew, true);
    },
  },
  {
    lines: ['Jobs that die in large numbers'],
    name: 'every dead job is retried once, with its own value',
    async run({ log, library }) {
      const queue = log.queue<number, number>('dying');
      const seen = new Set<number>();
      queue.work(({ value }) => {
        if (seen.has(value)) return value;
        seen.add(value);
        throw new library.PermanentFailure('no');
      });
      const added = await queue.addAll(upTo(30));
      await untilTrue('the deaths', async () => (await queue.counts()).dead === 30);
      assert.is(await queue.retry({ state: 'dead' }), 30);
      assert.equal(await Promise.all(added.map(({ id }) => queue.job(id).result())), upTo(30));
    },
  },
  {
    lines: ['The leader needs less CPU time for each job', 'an append gets the lease on its own message'],
    name: 'a consumer in the appending process gets every message once and in order, whatever its fields are called',
    async run({ log }) {
      const seen: unknown[] = [];
      log.consume('orderly', { streams: 'orderly/*' }, ({ value }) => void seen.push(value));
      const values = upTo(10).map((n) => ({ n, take: 'orderly', handled: 'orderly' }));
      for (const value of values) await log.stream('orderly/a').append([value]);
      await untilTrue('the messages', () => seen.length >= 10);
      assert.equal(seen, values);
    },
  },
  {
    lines: ['A listing of jobs never ended'],
    name: 'a listing has the job that another client has just added, and goes on while its reader cancels jobs',
    async run({ log, connect }) {
      await log.queue('listed').addAll(upTo(150));
      await connect().queue('listed').add(150, { afterMs: 3_600_000 });
      const listed: number[] = [];
      for await (const { id, value } of log.queue<number>('listed').jobs())
        if (listed.push(value) === 1) await log.queue('listed').job(id).cancel();
      assert.equal(new Set(listed), new Set(upTo(151)));
    },
  },
  {
    lines: ["A queue's errors spoke of streams"],
    name: "a queue's errors have their codes and fields, and that of a dead job ends with the handler's",
    async run({ log, library }) {
      const queue = log.queue('refusing');
      await queue.add(1, { id: 'a', sequence: 's', tenant: 'x' });
      const error = await failureOf(queue.add(1, { sequence: 's', tenant: 'y' }));
      assert.instance(error, library.LogError);
      assert.equal([error.code, error.outcome], ['STREAM_CONFLICT', 'not_done']);
      assert.is(error.stream, 'jobs/refusing/sequences/s');
      queue.work(() => Promise.reject(new library.PermanentFailure('the stream "jobs/x/y" is closed')));
      const { message } = await failureOf(queue.job('a').result());
      assert.is(message, 'jobs/refusing/a has failed: the stream "jobs/x/y" is closed');
    },
  },
  {
    lines: ['queues with workers instead of 128'],
    name: 'a producer declares a hundred queues, and a group on all of them gets each job',
    nodes: { count: 1 },
    async run({ log, call }) {
      for (const n of upTo(100)) await log.queue(`many-${n}`).add(n, { id: 'a' });
      await untilTrue('the last queue', async () => (await call('/v1/queues/many-99')).json.queue === 'many-99');
      const seen = new Set<string>();
      log.consume('audit', { streams: 'jobs/*' }, ({ stream }) => void (stream.endsWith('/a') && seen.add(stream)));
      // A group skips the jobs that have finished.
      await untilTrue('the audit', () => seen.size === 100);
      log.queue<number>('many-99').work(({ value }) => value);
      assert.is(await log.queue('many-99').job('a').result(), 99);
    },
  },
  {
    lines: ['were taken for a queue'],
    name: 'the groups of a worker of 0.10.0 are a queue',
    rights: ['read,write'],
    async run({ cluster, call, tokens: [auth = ''] }) {
      const older = (await libraryOf('0.10.0')).connect(`http://127.0.0.1:${cluster.node(1).port}`, { auth });
      try {
        older.queue('older').work(() => 'ok');
        await (await older.queue('older').add(1)).result();
        await untilTrue('the count', async () => Object((await call('/v1/queues/older')).json.counts).done === 1);
      } finally {
        await older.close();
      }
    },
  },
  {
    lines: ['A handler that attached over 100 jobs'],
    name: 'a handler attaches 100 jobs, 99 to one sequence, or any number of messages to one stream',
    async run({ log, declare }) {
      await declare('attaching');
      const next = log.queue('attached');
      const ways = [
        () => upTo(100).map((n) => next.prepare(n)),
        () => upTo(99).map((n) => next.prepare(n, { sequence: 's' })),
        () => upTo(300).map((n) => ({ stream: 'attached', values: [n] })),
      ];
      const queue = log.queue<number>('attaching');
      queue.work(({ value, attach }) => {
        for (const append of ways[value]?.() ?? []) attach(append);
      });
      for (const job of await queue.addAll(upTo(3))) await job.result();
      assert.equal([(await next.counts()).waiting, (await all(log.stream('attached').read())).length], [199, 300]);
    },
  },
  {
    lines: ['replaced key keep their order'],
    name: 'a refused add does not stop its sequence, and a handler can add to its own',
    async run({ log }) {
      const queue = log.queue<number>('ordered');
      const seen: number[] = [];
      const refused = failureOf(queue.add(9, { sequence: 's', tenant: '' }));
      await Promise.all([refused, queue.add(0, { sequence: 's' }), queue.add(1, { sequence: 's' })]);
      queue.work(async ({ value }) => {
        seen.push(value);
        if (value === 0) await queue.addAll([2, 3], { sequence: 's' });
      });
      await untilTrue('the jobs', () => seen.length === 4);
      assert.equal(seen, upTo(4));
    },
  },
  {
    lines: ['as they are at the call'],
    name: 'a prepared job can be kept as JSON, and `addAll` stores what `toJSON` returns, with all its digits',
    async run({ log, call, declare }) {
      await declare('copied');
      const queue = log.queue('copied');
      const prepared = queue.prepare({ at: new Date(0) }, { id: 'a', sequence: 's', headers: { trace: 'ab12' } });
      await log.appendAll([JSON.parse(JSON.stringify(prepared))]);
      const digits = '1790000000000000123';
      const long = JSON.rawJSON(digits);
      await queue.addAll([{ toJSON: () => [long, 0.1 + 0.2] }]);
      const { status, body } = await call('/v1/queues/copied/jobs');
      assert.is(status, 200, `${body}`);
      for (const text of ['{"at":"1970-01-01T00:00:00.000Z"}', '{"trace":"ab12"}', digits, '0.30000000000000004'])
        assert.match(`${body}`, text);
    },
  },
  {
    lines: ['`onDead(job, error)`'],
    name: '`onFailed` hears of each try once, and of the last as the last',
    async run({ log }) {
      const queue = log.queue('failing');
      const heard: boolean[] = [];
      const fail = (): Promise<never> => Promise.reject(new Error('no'));
      const worker = queue.work(fail, { tries: 2, backoffMs: 1, onFailed: (_, __, { isLast }) => heard.push(isLast) });
      await failureOf((await queue.add(1)).result());
      await untilTrue('the callbacks', () => heard.length >= 2);
      await worker.stop();
      assert.equal(heard, [false, true]);
    },
  },
  {
    lines: ['can save its place with `progress`'],
    name: 'a try that has timed out does not overwrite the progress of the next one',
    async run({ log }) {
      const queue = log.queue('late');
      const second = gate();
      const first = gate();
      const handle = async ({ failures, progress }: { failures: number; progress(value: string): Promise<void> }) => {
        if (failures > 0) return progress('second').then(second.open);
        await second.opened;
        await progress('first').then(first.open);
      };
      queue.work(handle, { handlerMs: 2_000, backoffMs: 1 });
      const job = await queue.add(1);
      await Promise.all([job.result(), first.opened]);
      assert.is(await job.progress(), 'second');
    },
  },
  {
    lines: ['A job that runs in the process that has added it'],
    name: 'a job waits while its queue is paused, even for a worker in the process that adds it',
    async run({ log, declare }) {
      await declare('resting');
      const queue = log.queue('resting');
      queue.work(() => 'ok');
      await (await queue.add(1)).result();
      await queue.pause();
      const job = await queue.add(2);
      await pause(200);
      assert.equal({ ...(await job.status()) }, { state: 'waiting', waitsFor: 'pause' });
      await queue.resume();
      assert.is(await job.result(), 'ok');
    },
  },
  {
    lines: ['only waited after `RetryLater`'],
    name: 'a queue whose job has failed and is not run again counts as stalled',
    nodes: { count: 1 },
    async run({ log, cluster }) {
      const queue = log.queue('stalling');
      queue.work(() => Promise.reject(new Error('no')), { backoffMs: 600_000, maxBackoffMs: 600_000 });
      await queue.add(1);
      const stalled = /^dlog_group_stalled_age_seconds\{.*group="stalling".*\} (?!0$)/m;
      const headers = { Accept: 'text/plain', Authorization: `Bearer ${ownerToken}` };
      const scrape = async (): Promise<string> => `${(await cluster.node(1).call('/metrics', { headers })).body}`;
      await untilTrue('the gauge', async () => stalled.test(await pause(500).then(scrape)), 90_000);
    },
  },
];
