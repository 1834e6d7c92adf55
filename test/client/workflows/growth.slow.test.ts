/** The library's work and the size of a record grow no faster than a state does. V8 counts the calls, so no timing is involved. */
import { Session } from 'node:inspector/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type AnyStateMachine, createMachine, fromPromise } from 'xstate';
import { checkDurable } from '../../../client/workflows/checks.ts';
import { PureInstance } from './pureInstance.ts';

const Growth = suite('workflows: large states');

const task = fromPromise(async () => {});
const child = createMachine({ invoke: { src: task } });
const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const keyed = (count: number, value: object): object => Object.fromEntries(times(count, (i) => [i + 1, value]));

const states: Readonly<Record<string, (count: number) => object>> = {
  'invocations of a named actor': (count) => ({ invoke: times(count, (i) => ({ src: 'task', input: i })) }),
  'invocations of an inline actor': (count) => ({ invoke: times(count, () => ({ src: task })) }),
  'invocations with ids': (count) => ({ invoke: times(count, (i) => ({ id: `task${i}`, src: task })) }),
  'invocations with inline actions': (count) => ({
    invoke: times(count, () => ({ src: 'task', onDone: { actions: () => {} } })),
  }),
  'child machines': (count) => ({ invoke: times(count, () => ({ src: child })) }),
  'inline actions': (count) => ({ entry: times(count, () => () => {}) }),
  delays: (count) => ({ after: keyed(count, {}) }),
  regions: (count) => ({ type: 'parallel', states: keyed(count, { invoke: { src: 'task' }, after: { 1: {} } }) }),
};

const machineWith = (busy: object): AnyStateMachine =>
  createMachine(
    { initial: 'busy', states: { busy, left: {} }, on: { leave: '.left' } } as object,
    {
      actors: { task },
    } as never,
  );

/** Starts an instance, ends one of its effects, and leaves the state. Not so with timers, because each cancellation looks at all of them. */
async function costOf(machine: AnyStateMachine): Promise<{ readonly calls: number; readonly length: number }> {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true });
  checkDurable(machine);
  const instance = await new PureInstance(machine).end();
  const leaves = instance.effects.every(({ kind }) => kind !== 'timer');
  if (leaves) instance.send({ type: 'leave' });
  const { result } = await session.post('Profiler.takePreciseCoverage');
  session.disconnect();
  assert.is(instance.snapshot.matches(leaves ? 'left' : 'busy'), true);
  const functions = result
    .filter(({ url }) => url.includes('/client/workflows/'))
    .flatMap(({ functions }) => functions);
  const calls = functions.reduce((sum, { ranges }) => sum + (ranges[0]?.count ?? 0), 0);
  return { calls, length: instance.texts.join('').length };
}

for (const [name, stateWith] of Object.entries(states))
  Growth(`three times as many ${name} cost about three times as much`, async () => {
    // Both have more than 100 actions, from which on a step also measures its instance.
    const small = await costOf(machineWith(stateWith(110)));
    const large = await costOf(machineWith(stateWith(330)));
    for (const cost of ['calls', 'length'] as const)
      assert.ok(large[cost] < 3.3 * small[cost], `${cost}: ${small[cost]}, and then ${large[cost]}`);
  });

Growth('a deploy can add an invocation in front of many', async () => {
  const machineOf = (first: number): AnyStateMachine =>
    machineWith({ invoke: times(50 - first, (i) => ({ src: 'task', input: first + i })) });
  const instance = new PureInstance(machineOf(1));
  instance.machine = machineOf(0);
  await instance.end();
  assert.equal(
    instance.effects.map(({ name }) => Number.parseInt(name, 10)),
    times(48, (i) => i + 2),
  );
});

Growth.run();
