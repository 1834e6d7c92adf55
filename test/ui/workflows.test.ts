/** The pure parts of the Workflows pages: checking a published structure, and finding an instance's steps and path. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type AnyStateMachine, createActor, createMachine, raise } from 'xstate';
import { structureOf } from '../../client/workflows/publishing.ts';
import { activeIn, chartOf, eventLabel, maxStates, structureIn, trailOf } from '../../ui/workflows/machine.ts';
import { standingOf, stepsOf, tasksOf } from '../../ui/workflows/steps.ts';
import { aLargeMachine, anOrderMachine } from './workflowsWorld.ts';

const Structures = suite('a published structure');
const order = structureOf(anOrderMachine(), 'v1');

Structures('is labelled with the names of tasks, and not with generated ids', () => {
  assert.equal(structureIn(JSON.parse(JSON.stringify(order))), order);
  const { states, edges } = chartOf(order);
  assert.equal(
    states.flatMap(({ invokes }) => invokes),
    ['reserve', 'fraudCheck', 'charge', 'ship'],
  );
  assert.equal(edges.map(({ event }) => event).sort(), [
    'after 30 min',
    'charge: done',
    'charge: error',
    'pay',
    'payment: done',
    'reserve: done',
    'ship: done',
  ]);
  assert.is(eventLabel('xstate.done.actor.0.(machine).charging'), 'charging: done');
});

Structures('is refused if it is malformed or too large', () => {
  const [root, state] = order.states;
  const withState = (fields: object) => ({ states: [root, { ...state, ...fields }], transitions: [] });
  const faults = [{ parent: 1 }, { parent: null }, { key: {} }, { type: 'constructor' }, { invokes: [null] }];
  const astray = { ...order, transitions: [{ from: 0, to: 99, event: '', guard: null }] };
  for (const value of [null, 'text', { states: [], transitions: [] }, astray, ...faults.map(withState)])
    assert.is(structureIn(value), 'malformed', JSON.stringify(value));
  assert.is(structureIn({ states: [root, ...Array(maxStates).fill(state)], transitions: [] }), 'tooLarge');
  const chain = Array.from({ length: 30 }, (_, parent) => ({ ...state, parent }));
  assert.is(structureIn({ states: [root, ...chain], transitions: [] }), 'tooLarge');
});

Structures('has no place for a state that it lacks', () => {
  assert.is(activeIn(order, { payment: 'charging' })?.size, 3);
  assert.is(activeIn(order, { payment: 'refunding' }), null);
});

const Path = suite('the path of an instance');

function pathAfter(machine: AnyStateMachine, ...events: string[]): string[] {
  const structure = structureOf(machine, 'v1');
  const actor = createActor(machine).start();
  const steps = [{ state: actor.getSnapshot().value, triggers: [] as string[], isStart: true }];
  for (const type of events) {
    actor.send({ type });
    steps.push({ state: actor.getSnapshot().value, triggers: [type], isStart: false });
  }
  actor.stop();
  return [...trailOf(structure, steps).taken].map((key) =>
    key.replace(/\d+/g, (i) => `${structure.states[Number(i)]?.key}`),
  );
}

Path('follows each parallel region, and the transitions of finished states', () => {
  assert.equal(pathAfter(aLargeMachine(), 'submit', 'audio.start', 'next', 'next', 'next'), [
    'draft>processing',
    'idle>working',
    'fetching>checking',
    'checking>storing',
    'storing>stored',
    'working>finished',
  ]);
});

Path('follows guards, `always` and raised events, and leaves out the ways that were not taken', () => {
  const machine = createMachine({
    initial: 'new',
    states: {
      new: { always: 'a' },
      a: { on: { go: [{ guard: () => false, target: 'd' }, { target: 'b' }], skip: 'c' } },
      b: { always: 'c' },
      c: { on: { poke: { actions: raise({ type: 'inner' }) }, inner: 'd' } },
      d: {},
    },
  });
  assert.equal(pathAfter(machine, 'unknown', 'go', 'poke'), ['new>a', 'a>b', 'b>c', 'c>d']);
});

const Steps = suite('the steps of an instance');

Steps('count equal tries as one, and never call a retrying instance done', () => {
  const after = (retries: number) => {
    const task = {
      id: '0.000',
      kind: 'action',
      name: 'mail',
      src: 'mail',
      since: 0,
      setbacks: { retries, error: 'busy' },
    };
    const actors = [{ id: '', state: 'sent', status: 'done', context: {}, effects: [task] }];
    return { instance: { run: 'r*', version: 'v1', count: 0, actors } };
  };
  const $setback = { cause: 'r*.0.000', kind: 'retry', error: 'busy' };
  const values = [
    { type: 'xstate.init', run: 'r*', $step: after(0) },
    null,
    { $step: { instance: 7 } },
    { $setback, $step: after(1) },
    { $setback, $step: after(2) },
  ];
  const steps = stepsOf(values.map((value, i) => ({ stream: 's', offset: `1${i}`, value })));
  assert.equal(
    steps.map(({ label, error, times }) => [label, error, times]),
    [
      ['xstate.init', undefined, 1],
      ['mail', 'busy', 2],
    ],
  );
  const { instance } = steps[1]!;
  assert.equal([standingOf(instance), tasksOf(instance)[0]?.tries], ['retrying', 2]);
});

for (const each of [Structures, Path, Steps]) each.run();
