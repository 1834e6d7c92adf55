/** Programs that run workflows. */
import * as assert from 'uvu/assert';
import { assign, createMachine, fromPromise, setup } from 'xstate';
import { all, failureOf } from '../../client/outcomes.ts';
import { manyInvocations } from '../../client/workflows/manyInvocations.ts';
import { withTask } from '../../client/workflows/withTask.ts';
import { until, untilTrue } from '../../support/waiting.ts';
import type { Program } from './change.ts';
import { gate, upTo } from './world.ts';

const v1 = { version: 'v1' };

const counter = createMachine({
  context: { count: 0 },
  on: { '*': { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

export const flows: readonly Program[] = [
  {
    lines: ['A workflow makes one call for its start'],
    name: 'a process that only starts an instance leaves its task to a worker, which runs it once',
    async run({ log, connect, library: { workflows } }) {
      let runs = 0;
      const machine = withTask(async (_, input) => input + ++runs);
      const starter = workflows(connect(), 'started', machine, v1);
      await starter.start('a', 10);
      workflows(log, 'started', machine, v1).work();
      assert.equal([await starter.result('a'), runs], [11, 1]);
    },
  },
  {
    lines: ['began with an extra copy of the last state'],
    name: 'an instance that has ended before a worker saw it has its last state, and a time to live',
    async run({ log, library: { workflows } }) {
      const machine = createMachine({ initial: 'over', states: { over: { type: 'final' } } });
      const flow = workflows(log, 'ended', machine, { ...v1, finishedTtlSeconds: 3_600 });
      await flow.start('a', undefined);
      flow.work();
      const expires = async (prefix: string): Promise<boolean> =>
        (await log.listStreams({ prefix })).some((row) => 'stream' in row && row.ttl_seconds === 3_600);
      await untilTrue('the times to live', async () => (await expires('ended/a')) && expires('snapshots/ended/a'));
      const states = log.stream<{ state: unknown }>('snapshots/ended/a');
      const last = await until('the last state', async () => (await all(states.read())).at(-1));
      assert.is(last.value.state, 'over');
    },
  },
  {
    lines: ['`send` and `cancel` could time out', 'could time out at a busy instance'],
    name: 'concurrent sends of several clients each count once, and none counts after a cancellation',
    async run({ connect, library: { workflows } }) {
      const flowOf = () => workflows(connect(), 'raced', counter, v1);
      const flow = flowOf();
      await flow.start('a', undefined);
      const senders = [flow, flowOf(), flowOf()];
      const after = await Promise.all(senders.flatMap((each) => upTo(3).map(() => each.send('a', { type: 'up' }))));
      assert.equal(after.map(({ context }) => context.count - 1).sort(), upTo(9));
      assert.is(await flow.cancel('a'), true);
      await failureOf(flowOf().send('a', { type: 'up' }));
    },
  },
  {
    lines: ['fanned out to many tasks'],
    name: "one instance's tasks can use all the slots of a worker",
    async run({ log, library: { workflows } }) {
      const together = gate();
      let running = 0;
      const meet = fromPromise(async () => {
        if (++running === 40) together.open();
        await together.opened;
      });
      const region = {
        initial: 'a',
        states: { a: { invoke: { src: 'meet', onDone: 'b' } }, b: { type: 'final' } },
      } as const;
      const states = Object.fromEntries(upTo(40).map((n) => [`r${n}`, region]));
      const flow = workflows(log, 'fan', setup({ actors: { meet } }).createMachine({ type: 'parallel', states }), v1);
      flow.work({ concurrency: 40 });
      await flow.start('a', undefined);
      await flow.result('a');
      assert.is(running, 40);
    },
  },
  {
    lines: ['refused the event `xstate.route`'],
    name: 'a machine that takes any event does not get the internal ones of XState from outside',
    async run({ log, library: { workflows } }) {
      const flow = workflows(log, 'reserved', counter, v1);
      await flow.start('a', undefined);
      const forged = ['xstate.init', 'xstate.done.actor.x', 'xstate.route.x', '*'].map((type) => ({ type }));
      for (const event of forged) assert.is((await failureOf(flow.send('a', event))).code, 'EVENT_REFUSED');
      await log.stream('reserved/a').append(forged.slice(1));
      assert.is((await flow.send('a', { type: 'up' })).context.count, 1);
    },
  },
  {
    lines: ['could not read harmless headers'],
    name: "the credentials in an error's headers do not reach the log",
    async run({ log, library: { workflows } }) {
      const headers = { 'x-auth-token': '48291377', link: '</a?page=2&key=hunter2>', 'retry-after': 'soon' };
      const refuse = (): Promise<never> => Promise.reject(Object.assign(new Error('no'), { status: 429, headers }));
      const flow = workflows(log, 'secret', withTask(refuse), v1);
      flow.work();
      await flow.start('a', 1);
      const stored = await until('the error', async () => {
        const text = JSON.stringify(await all(log.stream('secret/a').read()));
        return text.includes('soon') ? text : undefined;
      });
      assert.not.match(stored, /48291377|hunter2/);
    },
  },
  {
    lines: ['hundreds of invocations'],
    name: 'each of many invocations of one actor gets its own outcome',
    async run({ log, library: { workflows } }) {
      const flow = workflows(
        log,
        'invoking',
        manyInvocations(40, 'named', async () => {}),
        v1,
      );
      flow.work();
      await flow.start('a', undefined);
      assert.equal(await flow.result('a'), upTo(40));
    },
  },
  {
    lines: ['reading the instance counted as the start'],
    name: 'a task that hangs still times out',
    async run({ log, library: { workflows } }) {
      let runs = 0;
      const hangOnce = (): Promise<number> => (++runs === 1 ? new Promise(() => {}) : Promise.resolve(runs));
      const flow = workflows(log, 'hanging', withTask(hangOnce), v1);
      flow.work({ taskMs: 500, leaseMs: 1_000 });
      await flow.start('a', 0);
      assert.ok(Number(await flow.result('a')) > 1);
    },
  },
];
