/** Thousands of tasks in one step, and workers that mostly lack the machine. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type AnyActorLogic, assign, createMachine, enqueueActions, fromPromise } from 'xstate';
import { workflows } from '../../../client/xstate.ts';
import { clientTests } from '../world.ts';

const Large = suite('workflows: large');
const test = clientTests(Large, { nodes: 1 });

const fanningOut = (count: number, child: AnyActorLogic) =>
  createMachine(
    {
      context: { left: count },
      initial: 'waiting',
      states: {
        waiting: {
          entry: enqueueActions(({ enqueue }) => {
            for (let i = 0; i < count; i++) enqueue.spawnChild('child');
          }),
          on: { 'xstate.done.actor.*': { actions: assign({ left: ({ context }) => context.left - 1 }) } },
          always: { guard: ({ context }) => context.left === 0, target: 'done' },
        },
        done: { type: 'final' },
      },
    },
    { actors: { child } },
  );
const invoking = (src: AnyActorLogic) =>
  createMachine({ initial: 'busy', states: { busy: { invoke: { src, onDone: 'done' } }, done: { type: 'final' } } });

for (const [name, count, childOf] of [
  ['promises', 10_000, (task: AnyActorLogic) => task],
  ['machines', 1_000, invoking],
] as const)
  test(`runs each of ${count} ${name} once, in linear space`, async ({ log, notices, values }) => {
    let runs = 0;
    const flow = workflows(log, name, fanningOut(count, childOf(fromPromise(async () => ++runs))), { version: 'v1' });
    flow.work();
    await flow.start('a');
    await flow.result('a', { timeoutMs: 300_000 }); // This only detects a hang.
    assert.equal([runs, notices], [count, []]);
    // The size depends on how many outcomes share a record. At worst each has its own, which lists 100 tasks.
    const { length } = JSON.stringify(await values(`${name}/a`));
    assert.ok(length < 10_000 * count, `the instance has ${length} characters`);
  });

test('a task soon reaches the only worker that has its version', async ({ client }) => {
  const machine = invoking(fromPromise(async () => 1));
  const flowOf = (version: string) => workflows(client().log, 'mixed', machine, { version });
  for (const version of ['v1', 'v1', 'v2']) flowOf(version).work();
  const flow = flowOf('v2');
  for (let i = 0; i < 50; i++) {
    await flow.start(`${i}`);
    await flow.result(`${i}`, { timeoutMs: 10_000 });
  }
});

Large.run();
