/** The logic that `fromMachine` makes of a machine. replicaRecovery.slow.test.ts runs one on a real stream. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { assign, createMachine, emit, enqueueActions, fromCallback, log, raise, spawnChild } from 'xstate';
import { createMachine as createOldMachine } from 'xstate-5.18';
import { hashOfLogic } from '../../../client/state/snapshots.ts';
import { fromMachine, workflows } from '../../../client/xstate.ts';

const Machines = suite('client: fromMachine');

const order = createMachine({
  types: {} as { context: { notes: number }; events: { type: 'note' | 'pack' | 'hold' | 'resume' | 'ship' | 'pay' } },
  context: { notes: 0 },
  on: { note: { actions: assign({ notes: ({ context }) => context.notes + 1 }) } },
  initial: 'open',
  states: {
    open: {
      initial: 'placed',
      states: {
        placed: { on: { pay: { actions: raise({ type: 'pack' }) }, pack: 'packed' } },
        packed: { tags: 'ready' },
        last: { type: 'history' },
      },
      on: { hold: 'held', ship: { guard: ({ context }) => context.notes > 0, target: 'shipped' } },
    },
    held: { on: { resume: 'open.last' } },
    shipped: { type: 'final' },
  },
  output: ({ context }) => context.notes,
});
const logic = fromMachine(order, '1');
type OrderState = typeof logic.initial;
const after = (state: OrderState, ...types: readonly Parameters<typeof logic.reduce>[1]['type'][]): OrderState =>
  types.reduce((snapshot, type) => logic.reduce(snapshot, { type }), state);
const roundTrip = (state: OrderState): OrderState =>
  logic.load?.(JSON.parse(JSON.stringify(logic.save?.(state)))) as OrderState;

Machines('applies assign and raise, and leaves earlier states as they were', () => {
  const { value, context } = after(logic.initial, 'note', 'pay');
  assert.equal([value, context], [{ open: 'packed' }, { notes: 1 }]);
  assert.equal([logic.initial.value, logic.initial.context], [{ open: 'placed' }, { notes: 0 }]);
  assert.equal([logic.version, fromMachine(order).version], ['1', undefined]);
});

Machines('accepts only the events that the state and its guards allow', () => {
  assert.is(logic.accepts?.(logic.initial, { type: 'resume' }), false);
  assert.is(logic.accepts?.(logic.initial, { type: 'ship' }), false);
  assert.is(logic.accepts?.(after(logic.initial, 'note'), { type: 'ship' }), true);
});

Machines('refuses and ignores every event after the final state, although `can` allows some', () => {
  const done = after(logic.initial, 'note', 'ship');
  assert.equal([done.status, done.can({ type: 'note' })], ['done', true]);
  assert.is(logic.accepts?.(done, { type: 'note' }), false);
  assert.is(after(done, 'note'), done);
});

Machines('restores context, tags, history and output from JSON', () => {
  const resumed = after(roundTrip(after(logic.initial, 'note', 'pay', 'hold')), 'resume');
  assert.equal([resumed.value, resumed.context], [{ open: 'packed' }, { notes: 1 }]);
  assert.ok(roundTrip(resumed).hasTag('ready'));
  const done = roundTrip(after(resumed, 'ship'));
  assert.equal([done.status, done.output, done.matches('shipped')], ['done', 1, true]);
});

Machines('throws for a snapshot of another machine, and for a machine that cannot start', () => {
  const other = fromMachine(createMachine({ initial: 'elsewhere', states: { elsewhere: {} } }));
  assert.throws(() => logic.load?.(other.save?.(other.initial)), /elsewhere/);
  const needsInput = createMachine({ context: ({ input }: { input: { id: number } }) => ({ id: input.id }) });
  assert.throws(() => fromMachine(needsInput), /undefined/);
});

Machines('refuses an XState that would lose history states, where a snapshot could have one', () => {
  const old = (states: object) =>
    createOldMachine({ initial: 'a', states: { a: {}, ...states } }) as unknown as typeof order;
  const withHistory = old({ last: { type: 'history' } });
  assert.throws(() => fromMachine(withHistory, '1'), /loses history states/);
  assert.equal([fromMachine(withHistory).initial.value, fromMachine(old({}), '1').initial.value], ['a', 'a']);
});

Machines('refuses `after` and `invoke` at any depth, and names the state', () => {
  for (const [feature, config] of [
    ['after', { after: { 10: { actions: [] } } }],
    ['invoke', { invoke: { src: fromCallback(() => {}) } }],
  ] as [string, object][]) {
    const nested = { type: 'parallel', states: { a: {}, b: { initial: 'c', states: { c: {}, d: config } } } } as const;
    assert.throws(() => fromMachine(createMachine({ id: 'm', ...config })), new RegExp(`state m uses .${feature}`));
    assert.throws(() => fromMachine(createMachine({ id: 'm', ...nested })), new RegExp(`state m.b.d uses .${feature}`));
  }
});

Machines('refuses a start or an event with an effect, but folds such an event without running it', () => {
  const ran: string[] = [];
  const run = (): void => void ran.push('effect');
  const child = fromCallback(run);
  for (const actions of [
    run,
    enqueueActions(({ enqueue }) => enqueue(run)),
    emit({ type: 'emitted' }),
    raise({ type: 'late' }, { delay: 0 }),
    spawnChild(child),
    assign({ child: ({ spawn }) => spawn(child) }),
  ]) {
    assert.throws(() => fromMachine(createMachine({ entry: actions } as object)), /the start leads to .* cannot run/);
    const states = { a: { on: { go: { target: 'b', actions } } }, b: {} };
    const noisy = fromMachine(createMachine({ initial: 'a', states } as object));
    assert.throws(() => noisy.accepts?.(noisy.initial, { type: 'go' }), /the event go leads to .* cannot run/);
    assert.equal([noisy.reduce(noisy.initial, { type: 'go' }).value, ran], ['b', []]);
  }
  assert.ok(logic.accepts?.(logic.initial, { type: 'pay' }), 'a `raise` without a delay is no effect');
  fromMachine(createMachine({ entry: [log('this is not printed'), 'unimplemented'] }));
});

Machines('has other code for its snapshots once a transition, a guard or an assignment changes', () => {
  const hashOf = (add: object, guards = {}) => hashOfLogic(fromMachine(createMachine({ on: { add } }, { guards })));
  const hashes = [
    hashOf({ actions: assign({ count: 1 }) }),
    hashOf({ actions: assign({ count: 2 }) }),
    hashOf({ actions: assign(() => ({ count: 1 })) }),
    hashOf({ actions: assign(() => ({ count: 2 })) }),
    hashOf({ guard: 'may' }, { may: () => true }),
    hashOf({ guard: 'may' }, { may: () => false }),
  ];
  assert.equal([new Set(hashes).size, hashOf({ actions: assign({ count: 1 }) })], [hashes.length, hashes[0]]);
});

Machines(
  'refuses a machine of XState 6, which a package manager may install beside the one that the library gets',
  () => {
    const machine = { config: {}, sources: {}, root: {} } as never;
    assert.throws(() => fromMachine(machine), /does not support XState 6 or later/);
    assert.throws(() => workflows(undefined as never, 'orders', machine, { version: 'v1' }), /XState 6 or later/);
  },
);

Machines('workflows refuses a machine of an XState that does not report its delays', () => {
  const old = createOldMachine({ id: 'old' }) as never;
  const log = undefined as never; // The check comes before any use of the log.
  const tooOld = /the machine old comes from an XState that is too old .* 5\.19\.0 or later/;
  assert.throws(() => workflows(log, 'orders', old, { version: 'v1' }), tooOld);
  assert.throws(() => workflows(log, 'orders', order, { version: 'v2', older: { v1: old } }), tooOld);
});

Machines.run();
