/** After a deploy, pending work finds its own code, or the instance waits until an operator has chosen. These tests need no node. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type AnyStateMachine, assign, enqueueActions, fromPromise, sendParent, sendTo, setup } from 'xstate';
import { isTask } from '../../../client/workflows/instance.ts';
import { matchType } from '../../../client/workflows/messages.ts';
import { choicesOf } from '../../../client/workflows/mismatch.ts';
import { checkContinues } from '../../../client/workflows/snapshots.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { PureInstance } from './pureInstance.ts';

const Matching = suite('workflows: matching pending work');

const runs: string[] = [];
Matching.before.each(() => void runs.splice(0));

const task = (name: string) => fromPromise(async () => void runs.push(name));
const action = (name: string) => () => void runs.push(name);

/** A machine that begins in the state `open`. */
const aMachine = (open: object, code: { actors?: object; actions?: object } = {}): AnyStateMachine =>
  setup({
    actors: code.actors ?? { charge: task('charge') },
    actions: code.actions ?? { remind: action('remind') },
  } as object).createMachine({ initial: 'open', states: { open, paid: {}, late: {}, other: {} } } as object);

const deploy = (instance: PureInstance, machine: AnyStateMachine): PureInstance => Object.assign(instance, { machine });

/** Returns undefined if the instance can go on. */
function choicesFor({ machine, current }: PureInstance): readonly string[] | undefined {
  try {
    return void checkContinues(machine, current, undefined);
  } catch (error) {
    assert.is(asRecord(error).code, 'MACHINE_MISMATCH');
    return choicesOf(error);
  }
}
function choose(instance: PureInstance, answer: string): PureInstance {
  const choice = choicesFor(instance)?.find((each) => each.endsWith(answer));
  assert.ok(choice, `${answer} is not among ${choicesFor(instance)}`);
  return instance.send({ type: matchType, choice });
}

Matching('inline actions keep their places when a minifier shifts its names', async () => {
  const build = (first: string, second: string): unknown =>
    new Function(first, second, `return [a => ${first}(a), a => ${second}(a)]`)(action('charge'), action('receipt'));
  const instance = new PureInstance(aMachine({ entry: build('n', 'o') }));
  await deploy(instance, aMachine({ entry: build('o', 'p') })).endAll();
  assert.equal(runs, ['charge', 'receipt']);
});

Matching('a deadline can change after the reminder has fired', async () => {
  const withDeadline = (ms: number) => aMachine({ after: { 100: { actions: 'remind' }, [ms]: 'late' } });
  const instance = await new PureInstance(withDeadline(600_000)).end();
  await deploy(instance, withDeadline(900_000)).endAll();
  assert.equal([instance.snapshot.value, runs], ['late', ['remind']]);
});

Matching('a delay that could have become either of two waits for an operator', async () => {
  const instance = new PureInstance(aMachine({ after: { 500: 'late' } }));
  deploy(instance, aMachine({ after: { 600: 'paid', 700: 'other' } }));
  assert.equal(
    choicesFor(instance),
    ['it is now 600', 'it is now 700', 'drop it'].map((answer) => `the pending delay 500 in open: ${answer}`),
  );
  assert.is((await choose(instance, '700').endAll()).snapshot.value, 'other');
});

Matching('a delay with another length and another transition waits for an operator', async () => {
  const instance = deploy(
    new PureInstance(aMachine({ after: { 500: 'late' } })),
    aMachine({ after: { 9000: 'other' } }),
  );
  assert.is((await choose(instance, 'drop it').endAll()).snapshot.value, 'open');
});

Matching('a new delay that fires at an old worker is kept for a new one, unless its state is left', async () => {
  const [older, newer] = [{}, { after: { 5: 'late' } }].map((more) => aMachine({ on: { pay: 'paid' }, ...more }));
  const missed = () => deploy(new PureInstance(newer as AnyStateMachine), older as AnyStateMachine).end();
  assert.is((await deploy(await missed(), newer as AnyStateMachine).end()).snapshot.value, 'late');
  assert.equal((await missed()).send({ type: 'pay' }).effects, []);
});

Matching('an instance does not land in a new state whose task nobody has started', async () => {
  const instance = new PureInstance(aMachine({}));
  deploy(instance, aMachine({ initial: 'charging', states: { charging: { invoke: { src: 'charge' } } } }));
  await choose(instance, 'enter it now').endAll();
  assert.equal([instance.snapshot.value, runs], [{ open: 'charging' }, ['charge']]);
});

Matching('a renamed actor waits for an operator, and keeps its key', async () => {
  const instance = new PureInstance(aMachine({ invoke: { src: 'charge', onDone: 'paid' } }));
  const ids = (): string[] => instance.effects.filter(isTask).map(({ id }) => id);
  const before = ids();
  deploy(instance, aMachine({ invoke: { src: 'bill', onDone: 'paid' } }, { actors: { bill: task('bill') } }));
  for (let choices = choicesFor(instance); choices; choices = choicesFor(instance))
    instance.send({ type: matchType, choice: choices[0] });
  assert.equal(ids(), before);
  assert.equal([(await instance.endAll()).snapshot.value, runs], ['paid', ['bill']]);
});

Matching('a pending action that has become `enqueueActions` is skipped only if an operator says so', async () => {
  const instance = new PureInstance(aMachine({ entry: 'remind' }));
  deploy(instance, aMachine({ entry: 'remind' }, { actions: { remind: enqueueActions(() => {}) } }));
  await choose(instance, 'skip it').endAll();
  assert.equal([choicesFor(instance), runs], [undefined, []]);
});

Matching('an outcome goes to its own invocation after another of the same actor is put in front', async () => {
  const own = { src: 'charge', onDone: 'paid' };
  const instance = new PureInstance(aMachine({ invoke: own }));
  await deploy(instance, aMachine({ invoke: [{ src: 'charge', onDone: 'other' }, own] })).endAll();
  assert.is(instance.snapshot.value, 'paid');
});

/** Inline actions as a minifier writes them, by the names that they report. Each has a body such as `n(a)`. */
const minified = (calls: Record<string, string>): unknown[] =>
  Object.entries(calls).map(([name, call]) => new Function(call[0]!, `return a=>${call}`)(action(name)));

Matching('a position proves nothing once another item of the list has become a named one', async () => {
  const instance = await new PureInstance(aMachine({ entry: [action('charge'), action('receipt')] })).end();
  assert.ok(choicesFor(deploy(instance, aMachine({ entry: ['remind', action('charge')] }))));
});

Matching('a minified action can be edited while one like it is added elsewhere', async () => {
  const instance = new PureInstance(aMachine({ entry: minified({ charge: 'n(a)' }) }));
  const edited = { entry: minified({ charge: 'o(a,1)' }), exit: minified({ refund: 'n(a)' }) };
  await deploy(instance, aMachine(edited)).endAll();
  assert.equal(runs, ['charge']);
});

Matching('a minified action that is added is not taken for one that is edited', () => {
  const instance = new PureInstance(aMachine({ entry: minified({ charge: 'n(a)' }) }));
  assert.ok(choicesFor(deploy(instance, aMachine({ entry: minified({ charge: 'n(a,1)', refund: 'o(a)' }) }))));
});

Matching('an enqueued minified function that is added is not taken for one that is edited', () => {
  const enqueuing = (calls: Record<string, string>) =>
    aMachine({ entry: minified(calls).map((code) => enqueueActions(({ enqueue }) => enqueue(code as never))) });
  const instance = new PureInstance(enqueuing({ charge: 'n(a)' }));
  deploy(instance, enqueuing({ charge: 'n(a,1)', refund: 'o(a)' }));
  assert.throws(() => instance.current, /no longer leads to the same one/);
});

Matching('a function of the same factory in another list does not stand in for one that is removed', () => {
  const instance = new PureInstance(aMachine({ entry: action('charge') }));
  assert.ok(choicesFor(deploy(instance, aMachine({ exit: action('refund') }))));
});

Matching('a choice does not fit a task that another build has started at the same place', () => {
  const [first, second] = ['n(a)', 'n(a,1)'].map((call) => {
    const instance = new PureInstance(aMachine({ entry: minified({ charge: call }) }));
    return choicesFor(deploy(instance, aMachine({})));
  });
  assert.is.not(first?.[0], second?.[0]);
});

Matching('an invocation can change places with one of the same actor that has an id', async () => {
  const named = { id: 'deposit', src: 'charge' };
  const instance = new PureInstance(aMachine({ invoke: [{ src: 'charge', onDone: 'other' }, named] }));
  await deploy(instance, aMachine({ invoke: [named, { src: 'charge', onDone: 'paid' }] })).endAll();
  assert.is(instance.snapshot.value, 'paid');
});

Matching('the invocation of a child machine that has ended can be removed', () => {
  const child = setup({}).createMachine({ initial: 'done', states: { done: { type: 'final' } } });
  const instance = new PureInstance(aMachine({ invoke: { src: 'child' } }, { actors: { child } }));
  deploy(instance, aMachine({ on: { pay: 'paid' } }));
  assert.is(instance.send({ type: 'pay' }).snapshot.value, 'paid');
});

Matching('a child machine that ends in the first step after a deploy reaches its own transition', async () => {
  const states = { busy: { after: { 100: 'done' } }, done: { type: 'final' } };
  const actors = { charge: task('charge'), child: setup({}).createMachine({ initial: 'busy', states } as object) };
  const own = { src: 'child', onDone: 'paid' };
  const instance = new PureInstance(aMachine({ invoke: own }, { actors }));
  await deploy(instance, aMachine({ invoke: [{ src: 'charge', onDone: 'other' }, own] }, { actors })).endAll();
  assert.is(instance.snapshot.value, 'paid');
});

Matching("inline actors with one text do not take each other's input when they change places", () => {
  const child = (state: string) =>
    aMachine({ on: { go: state }, entry: state === 'paid' ? () => 'pay' : () => 'ship' });
  for (const invoke of [
    [
      { src: task('charge'), input: 'card' },
      { src: task('mail'), input: 'address' },
    ],
    [{ src: child('paid') }, { src: child('late') }],
  ]) {
    const instance = new PureInstance(aMachine({ invoke }));
    assert.ok(choicesFor(deploy(instance, aMachine({ invoke: invoke.toReversed() }))));
  }
});

Matching('delays that differ only in the parameters of an action are told apart', () => {
  const mail = (params: string) => ({ actions: { type: 'remind', params } });
  const instance = new PureInstance(aMachine({ after: { 400: mail('welcome'), 900: mail('warning') } }));
  assert.ok(choicesFor(deploy(instance, aMachine({ after: { 200: mail('welcome'), 400: mail('warning') } }))));
});

Matching('a deadline that has moved to the parent state is not dropped in silence', async () => {
  const nested = (outer: object, inner: object) => aMachine({ initial: 'in', states: { in: inner }, ...outer });
  const deadline = { after: { 500: '#(machine).late' } };
  const instance = deploy(new PureInstance(nested({}, deadline)), nested(deadline, {}));
  assert.is((await choose(instance, 'it is now 500 in open').endAll()).snapshot.value, 'late');
});

Matching('delays that differ only in what they assign are told apart', () => {
  const setting = (key: string) => ({ actions: assign({ [key]: true }) });
  const instance = new PureInstance(aMachine({ after: { 200: setting('first'), 300: setting('second') } }));
  assert.ok(choicesFor(deploy(instance, aMachine({ after: { 300: setting('first'), 350: setting('second') } }))));
});

Matching('invocations of one actor do not trade their outcomes when they change places and inputs', () => {
  const charging = (onDone: string, input: string) => ({ src: 'charge', input, onDone });
  const instance = new PureInstance(aMachine({ invoke: [charging('paid', 'a'), charging('other', 'b')] }));
  assert.ok(choicesFor(deploy(instance, aMachine({ invoke: [charging('other', 'c'), charging('paid', 'd')] }))));
});

Matching('an invoked child follows its new system id', () => {
  const child = aMachine({ on: { ping: { actions: sendParent({ type: 'pong' }) } } });
  const withId = (systemId: string) => {
    const actions = sendTo(({ system }) => system.get(systemId), { type: 'ping' });
    return aMachine({ invoke: { src: child, systemId }, on: { go: { actions }, pong: 'paid' } });
  };
  assert.is(deploy(new PureInstance(withId('old')), withId('new')).send({ type: 'go' }).snapshot.value, 'paid');
});

Matching('the changes of two deploys do not add up for an inline child machine', () => {
  const child = (id: string) => ({ src: setup({}).createMachine({ id }) });
  const mail = { src: task('mail') };
  const instance = new PureInstance(aMachine({ invoke: child('shipping') }));
  deploy(instance, aMachine({ invoke: [mail, child('shipping')] })).send({ type: 'look' });
  assert.is(choicesFor(deploy(instance, aMachine({ invoke: [mail, child('delivery')] }))), undefined);
});

Matching.run();
