/** What workflows promise beyond XState's own behaviour, which the property test compares. */
import { setTimeout as pause } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type AnyActorRef,
  assign,
  createMachine,
  emit,
  enqueueActions,
  fromCallback,
  fromObservable,
  fromPromise,
  fromTransition,
  setup,
} from 'xstate';
import { type Log, RetryLater } from '../../../client/node.ts';
import type { Message } from '../../../client/workflows/messages.ts';
import { workflows } from '../../../client/xstate.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { until, untilTrue } from '../../support/waiting.ts';
import { failureOf } from '../outcomes.ts';
import { clientTests } from '../world.ts';
import { withTask } from './withTask.ts';

const Workflows = suite('client: workflows');
const test = clientTests(Workflows, { nodes: 1 });
const v1 = { version: 'v1' };

const namesBelow = async (log: Log<string>, prefix: string): Promise<string[]> =>
  (await log.listStreams({ prefix })).map(({ stream }) => stream);

test('starts an instance once, and takes only the events that the machine can', async ({ log, values }) => {
  const flow = workflows(
    log,
    'once',
    withTask(async () => 0),
    v1,
  );
  for (const call of [() => flow.open('a'), () => flow.result('a'), () => flow.send('a', { type: 'stop' })])
    assert.is((await failureOf(call())).code, 'STREAM_NOT_FOUND');
  assert.equal((await Promise.all([flow.start('a', 1), flow.start('a', 1)])).sort(), [false, true]);
  assert.is(await flow.start('a', 2), false);
  assert.match((await failureOf(flow.result('a', { timeoutMs: 1 }))).message, 'is a worker running?');
  for (const id of ['*', 'a/*', '', '..', 'a//b'])
    for (const call of [
      flow.result,
      flow.open,
      flow.describe,
      flow.retry,
      flow.cancel,
      () => flow.start(id, 1),
      () => flow.send(id, { type: 'stop' }),
    ])
      assert.is((await failureOf(call(id))).code, 'STREAM_NAME_INVALID');
  const [{ run }] = (await values('once/a')) as [{ run: string }];
  const forged = { type: 'xstate.done.actor.0.(machine).busy', cause: `${run}.0.000` };
  for (const event of [{ type: 'go' }, forged]) {
    // @ts-expect-error The machine's types allow neither event.
    assert.is((await failureOf(flow.send('a', event))).code, 'EVENT_REFUSED');
  }
  assert.is((await flow.send('a', { type: 'stop' })).value, 'done');
  assert.equal([await flow.result('a'), (await values('once/a')).length], [1, 2]);
});

test('repeats a task that asks for it with the same key, and fails with what a task throws', async ({ log }) => {
  const keys: string[] = [];
  const machine = withTask(async ({ key, retries }, input) => {
    if (input === 0) throw Object.assign(new RangeError('no card'), { status: 402 });
    if (input === 1) return 'x'.repeat(5 * 2 ** 20);
    keys.push(key);
    if (retries < 2) throw new RetryLater({ afterMs: 0 });
    return retries;
  });
  const flow = workflows(log, 'tasks-of', machine, v1);
  flow.work();
  for (const input of [0, 1, 2, 3]) await flow.start(`${input}`, input);
  const { code, message, cause } = await failureOf(flow.result('0'));
  assert.equal(
    [code, message, { ...(cause as Error) }],
    ['WORKFLOW_FAILED', 'tasks-of/0 has failed: no card', { name: 'RangeError', status: 402 }],
  );
  assert.match(
    (await failureOf(flow.result('1'))).message,
    /the output of the task .* has 524\d+ bytes as JSON, but the limit is 1048576/,
  );
  assert.equal([await flow.result('2'), await flow.result('3'), keys.length, new Set(keys).size], [2, 2, 6, 2]);
});

test('aborts a running task when its state is left', async ({ log }) => {
  let signal: AbortSignal | undefined;
  const flow = workflows(
    log,
    'left',
    withTask((task) => new Promise(() => (signal = task.signal))),
    v1,
  );
  const pool = flow.work();
  await flow.start('a', 1);
  await until('the task', () => signal);
  await flow.send('a', { type: 'stop' });
  await pool.stop();
  assert.equal([signal?.aborted, await flow.result('a')], [true, 1]);
});

test('does not begin a task that timed out while its instance was read', async ({ client }) => {
  let runs = 0;
  const { log, notices } = client({
    fetch: async (url, init) => {
      const isRetryReading = runs === 1 && `${url}`.includes('/stream/late/a');
      if (isRetryReading) await until('the timeout', () => notices.find((text) => text.includes('took more than')));
      return fetch(url, init);
    },
  });
  const machine = withTask(async () => (++runs === 1 ? Promise.reject(new RetryLater({ afterMs: 0 })) : runs));
  const flow = workflows(log, 'late', machine, v1);
  await flow.start('a', 1);
  flow.work({ taskMs: 200, crashes: 100 });
  assert.is(await flow.result('a'), 2);
});

test('runs an instance only with the machine of its version', async ({ log, notices }) => {
  const [old, current] = ['old', 'new'].map((output) => withTask(async () => output)) as [never, never];
  await workflows(log, 'versions', old, v1).start('a', 1 as never);
  const unaware = workflows(log, 'versions', current, { version: 'v2' });
  const pool = unaware.work();
  await until('the complaint', () => notices.find((text) => text.includes('no machine for the version "v1"')));
  await pool.stop();
  assert.match((await failureOf(unaware.result('a'))).message, 'add it to `older`');
  const flow = workflows(log, 'versions', current, { version: 'v2', older: { v1: old } });
  await log.group('versions').retry({ stream: 'versions/a' });
  flow.work();
  await flow.start('b', 1 as never);
  assert.equal([await flow.result('a'), await flow.result('b')], ['old', 'new']);
});

test('leaves no stream behind if finished instances have a time to live', async ({ log, cluster }) => {
  const flow = workflows(
    log,
    'brief',
    withTask(async () => 1),
    { ...v1, finishedTtlSeconds: 5 },
  );
  const pool = flow.work();
  await flow.start('a', 1);
  await flow.result('a');
  await until('the last event', async () => (await log.describeGroup('brief')).lag === 0 || undefined);
  await pool.stop();
  await cluster.advance(80_000);
  for (const prefix of ['brief/', 'tasks/brief/']) assert.equal(await log.listStreams({ prefix }), []);
  assert.equal(await namesBelow(log, 'snapshots/brief/'), ['snapshots/brief/$machine/v1']);
});

test('records each state, and lets the records expire even if all events came in one lease', async ({
  log,
  cluster,
}) => {
  const machine = createMachine({
    initial: 'open',
    states: { open: { on: { end: 'over' } }, over: { type: 'final' } },
  });
  const flow = workflows(log, 'quick', machine, { ...v1, finishedTtlSeconds: 0 });
  await flow.start('a', undefined);
  await flow.send('a', { type: 'end' });
  const pool = flow.work();
  await until('the records', async () => (await log.describeGroup('quick').catch(() => {}))?.lag === 0 || undefined);
  await until('the machine', async () => (await namesBelow(log, 'snapshots/quick/$'))[0]);
  await pool.stop();
  const states: unknown[] = [];
  for await (const { value } of log.stream('snapshots/quick/a').read()) states.push(asRecord(value).state);
  assert.equal(states, ['open', 'over']);
  await cluster.advance(80_000);
  assert.equal(await namesBelow(log, 'snapshots/quick/'), ['snapshots/quick/$machine/v1']);
});

test('gives a new instance nothing from the task of a deleted one that had its id', async ({ log }) => {
  let finish: ((output: string) => void) | undefined;
  const machine = withTask((_, input) =>
    input === 1 ? new Promise((resolve) => (finish = resolve)) : Promise.resolve('second'),
  );
  const flow = workflows(log, 'again', machine, v1);
  flow.work({ concurrency: 1 });
  await flow.start('a', 1);
  await until('the task', () => finish);
  await log.stream('again/a').delete();
  await flow.start('a', 2);
  finish?.('first');
  assert.is(await flow.result('a'), 'second');
});

test('refuses what cannot be durable, also where only running the machine shows it', async ({ log, values }) => {
  const promise = fromPromise(async () => 1);
  const flowOf = (config: object) => workflows(log as Log<string>, 'refused', createMachine(config), v1);
  const others = [
    fromCallback(() => {}),
    fromObservable(() => ({ subscribe: () => ({ unsubscribe() {} }) })),
    fromTransition(() => 1, 1),
  ];
  for (const [state, what] of [
    ...others.map((src) => [{ invoke: { src } }, 'an actor that is neither a promise nor a machine'] as const),
    [{ invoke: { src: 'missing' } }, 'an actor without an implementation'],
    [{ always: { actions: emit({ type: 'x' }) } }, 'emit'],
  ] as const)
    assert.throws(
      () => flowOf({ id: 'm', initial: 'a', states: { a: state } }),
      new RegExp(`the state m.a uses ${what}, which`),
    );
  const spawns = assign({ child: ({ spawn }) => spawn(promise) });
  assert.match((await failureOf(flowOf({ entry: spawns }).start('a'))).message, 'uses spawn');
  const flow = flowOf({ on: { go: { actions: enqueueActions(({ enqueue }) => enqueue.emit({ type: 'x' })) } } });
  await flow.start('a');
  assert.match((await failureOf(flow.send('a', { type: 'go' }))).message, 'uses emit');
  assert.is((await values('refused/a')).length, 1);
});

test('appends an event once for each key', async ({ log }) => {
  const counter = createMachine({
    context: { count: 0 },
    on: {
      add: {
        guard: ({ context }) => context.count < 2,
        actions: assign({ count: ({ context }) => context.count + 1 }),
      },
    },
  });
  const flow = workflows(log, 'keyed', counter, v1);
  await flow.start('a');
  const counts: number[] = [];
  for (const key of ['first', 'first', 'second', 'second', 'first'])
    counts.push((await flow.send('a', { type: 'add' }, { key })).context.count);
  assert.equal(counts, [1, 1, 2, 2, 2]);
  assert.is((await failureOf(flow.send('a', { type: 'add', other: 1 }, { key: 'first' }))).code, 'KEY_REUSED');
  assert.is((await failureOf(flow.send('a', { type: 'add' }, { key: 'third' }))).code, 'EVENT_REFUSED');
});

test('sends nothing after the deadline or the abort of a call', async ({ log, client, values }) => {
  const machine = withTask(async () => 0);
  await workflows(log, 'silent', machine, v1).start('a', 1);
  const silent = client({
    fetch: (_, init) => new Promise((_, reject) => init?.signal?.addEventListener('abort', reject)),
  });
  const flow = workflows(silent.log, 'silent', machine, v1);
  for (const options of [{ timeoutMs: 30 }, { signal: AbortSignal.timeout(30) }])
    assert.is((await failureOf(flow.send('a', { type: 'stop' }, options))).outcome, 'not_done');
  assert.is((await values('silent/a')).length, 1);
});

test('gives a later page of a history only the time that the call has left', async ({ log, client }) => {
  const machine = createMachine({ on: { stop: {} } });
  await log.stream('paged/a').append([{ type: 'stop' }]); // One message is less than a first page asks for.
  const timeouts: number[] = [];
  const slow = client({
    fetch: async (url, init) => {
      const query = new URL(`${url}`).searchParams;
      if (query.has('last') && timeouts.push(Number(query.get('timeout'))) === 1) await pause(200);
      return fetch(url, init);
    },
  });
  await failureOf(workflows(slow.log, 'paged', machine, v1).send('a', { type: 'other' }, { timeoutMs: 2_000 }));
  assert.ok((timeouts[1] ?? Infinity) <= 0.9 * 1_810, `${timeouts}`);
});

test('delivers what an action sends to its machine, even after the action has ended', async ({ log }) => {
  const machine = setup({
    actions: {
      now: ({ self }) => self.send({ type: 'next' }),
      later: ({ self }) => void setTimeout(() => self.send({ type: 'next' }), 20),
    },
  }).createMachine({
    initial: 'a',
    states: { a: { entry: 'now', on: { next: 'b' } }, b: { entry: 'later', on: { next: 'c' } }, c: { type: 'final' } },
    output: 'over',
  });
  const flow = workflows(log, 'self', machine, v1);
  flow.work();
  await flow.start('a');
  assert.is(await flow.result('a'), 'over');
});

/** Collects the numbers that it is sent, and ends with them when it has `count`. */
const collecting = (count: number, entry?: (args: { self: AnyActorRef }) => void) =>
  createMachine({
    context: { numbers: [] as number[] },
    initial: 'open',
    states: {
      open: {
        entry: entry ?? [],
        on: { add: { actions: assign({ numbers: ({ context, event }) => [...context.numbers, event.number] }) } },
        always: { guard: ({ context }) => context.numbers.length === count, target: 'full' },
      },
      full: { type: 'final' },
    },
    output: ({ context }) => context.numbers,
  });

test('keeps the order of the events that an action sends after it has ended', async ({ log }) => {
  const numbers = [0, 1, 2, 3, 4, 5, 6, 7];
  const sendAll = (self: AnyActorRef) => numbers.map((number) => self.send({ type: 'add', number }));
  const flow = workflows(
    log,
    'ordered',
    collecting(numbers.length, ({ self }) => void setTimeout(sendAll, 20, self)),
    v1,
  );
  flow.work();
  await flow.start('a');
  assert.equal(await flow.result('a'), numbers);
});

test('fails an action that sends an event which is too large', async ({ log }) => {
  const flow = workflows(
    log,
    'large',
    collecting(1, ({ self }) => self.send({ type: 'add', text: 'x'.repeat(2 ** 20) })),
    v1,
  );
  flow.work();
  await flow.start('a');
  assert.match((await failureOf(flow.result('a'))).message, /the event add has \d+ bytes/);
});

test('takes an event with malformed fields of the library as a plain one, and records it', async ({ log, values }) => {
  const fields = [
    { $step: {} },
    { $step: { patch: 5 } },
    { $step: { patch: { fields: { actors: { set: [null] } } } } },
    { $step: { isAnchor: true, instance: { actors: [] } } },
    { $step: { isAnchor: true, pieces: 1 } },
    { $types: 7 },
    { $failed: 1 },
  ];
  const flow = workflows(log, 'malformed', collecting(1), v1);
  flow.work();
  for (const [number, field] of fields.entries()) {
    const stream = `malformed/${number}`;
    await flow.start(`${number}`);
    await log
      .stream<object>(stream)
      .append([{ type: 'add', number, ...field }, { $piece: '{' }, { $setback: { cause: { toString: 1 } } }]);
    await untilTrue('the record', async () => (await values<Message>(stream)).at(-1)?.$step?.status === 'done');
    assert.equal(await flow.result(`${number}`), [number]);
  }
});

test('does not bring back a deleted instance that a worker still remembers', async ({ log, values }) => {
  const flow = workflows(log, 'deleted', collecting(2), v1);
  flow.work();
  await flow.start('a');
  await log.stream('deleted/a').delete();
  await log.appendAll([{ stream: 'deleted/a', values: [{ type: 'add', number: 1 }] }]);
  await untilTrue('the worker', async () =>
    (await log.listGroups()).some(({ group, lag }) => group === 'deleted' && lag === 0),
  );
  assert.is((await values('deleted/a')).length, 1);
  assert.is(await flow.start('a'), true);
});

test('keeps a task whose first worker starts long after it', async ({ log, cluster }) => {
  const flow = workflows(
    log,
    'early',
    withTask(async () => 'done'),
    v1,
  );
  await flow.start('a', 1);
  await cluster.advance(80_000);
  flow.work();
  assert.is(await flow.result('a'), 'done');
});

test('fans out over more tasks than one write can start, and runs each once', async ({ log }) => {
  const items = Array.from({ length: 250 }, (_, i) => i);
  const runs: number[] = [];
  const square = fromPromise<number, number>(async ({ input }) => runs.push(input) && input * input);
  const machine = setup({ types: { context: {} as { left: number; sum: number } }, actors: { square } }).createMachine({
    context: { left: items.length, sum: 0 },
    initial: 'squaring',
    states: {
      squaring: {
        entry: enqueueActions(({ enqueue }) => {
          for (const input of items) enqueue.spawnChild('square', { input });
        }),
        on: {
          'xstate.done.actor.*': {
            actions: assign(({ context, event }) => ({ left: context.left - 1, sum: context.sum + event.output })),
          },
        },
        always: { guard: ({ context }) => context.left === 0, target: 'done' },
      },
      done: { type: 'final' },
    },
    output: ({ context }) => context.sum,
  });
  const flow = workflows(log, 'squares', machine, v1);
  flow.work({ concurrency: 32 });
  await flow.start('a');
  assert.is(
    await flow.result('a'),
    items.reduce((sum, i) => sum + i * i),
  );
  assert.equal(
    runs.toSorted((a, b) => a - b),
    items,
  );
});

test('fails at an output that would lose a class that it tests for, and goes on once that is added', async ({
  log,
}) => {
  class Approval {}
  const machine = createMachine({
    initial: 'asking',
    states: {
      asking: {
        invoke: {
          src: fromPromise(async () => new Approval()),
          onDone: [
            { guard: ({ event }) => event.output instanceof Approval, target: 'approved' },
            { target: 'refused' },
          ],
          onError: 'refused',
        },
      },
      approved: { type: 'final' },
      refused: { type: 'final' },
    },
  });
  const before = workflows(log, 'approvals', machine, v1);
  const worker = before.work();
  assert.match((await failureOf(before.start('b', new Approval()))).message, 'the class Approval');
  await before.start('a');
  assert.match((await failureOf(before.result('a'))).message, 'the class Approval');
  await worker.stop();
  const classes = { Approval: { type: Approval, save: () => null, load: () => new Approval() } };
  const after = workflows(log, 'approvals', machine, { ...v1, classes });
  after.work();
  await after.retry('a');
  await after.result('a');
  assert.is((await after.describe('a')).state, 'approved');
});

Workflows.run();
