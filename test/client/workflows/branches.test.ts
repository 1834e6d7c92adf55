/** An instance takes the branch that XState would take, and runs its tasks in XState's order, or else it fails. These tests need no node. */
import { Decimal } from 'decimal.js';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type AnyStateMachine, assign, createMachine, fromPromise, not, setup } from 'xstate';
import { ZodError, ZodRealError, z } from 'zod';
import { testsOf } from '../../../client/workflows/identity.ts';
import { messageOf, retryType } from '../../../client/workflows/messages.ts';
import { restore, store } from '../../../client/workflows/values.ts';
import { PureInstance } from './pureInstance.ts';

const Branches = suite('workflows: branches');

// biome-ignore lint/suspicious/noExplicitAny: the machines have no types
type Arguments = { readonly context: any; readonly event: any };

/** Goes to `yes` or `no` at the event `go`. Before that, the event `keep` puts its value into the context. */
const choosing = (guard: unknown, more: object = {}): AnyStateMachine =>
  createMachine({
    initial: 'open',
    on: { keep: { actions: assign({ value: ({ event }) => event.value }) } },
    states: { open: { on: { go: [{ guard, target: 'yes' }, 'no'] } }, yes: {}, no: {} },
    ...more,
  } as object);
function outcomeOf(instance: PureInstance, value?: unknown): unknown {
  const { current } = instance.current.failure ? instance : instance.send({ type: 'go', value });
  return current.failure?.reason ?? current.actors[0]?.state;
}

class PaymentError extends Error {}
class CardDeclined extends PaymentError {}
class CardExpired extends PaymentError {}
const isInstanceOf = (type: new (...parts: never[]) => unknown): AnyStateMachine =>
  choosing(({ context, event }: Arguments) => (event.value ?? context.value) instanceof type);

Branches('an error is an instance of its own classes, also in a later step, and `Error` is left as it was', () => {
  for (const [type, expected] of [
    [CardDeclined, 'yes'],
    [PaymentError, 'yes'],
    [Error, 'yes'],
    [CardExpired, 'no'],
    [TypeError, 'no'],
  ] as const) {
    const value = new CardDeclined();
    assert.is(outcomeOf(new PureInstance(isInstanceOf(type)), value), expected);
    assert.is(outcomeOf(new PureInstance(isInstanceOf(type)).send({ type: 'keep', value })), expected);
  }
  assert.not.ok(Object.hasOwn(Error, Symbol.hasInstance));
});

Branches('an action knows the class of an error after it has waited', async () => {
  const seen: boolean[] = [];
  const actions = async ({ event }: Arguments): Promise<void> =>
    void seen.push((await event.value) instanceof CardDeclined);
  await new PureInstance(createMachine({ on: { go: { actions } } }))
    .send({ type: 'go', value: new CardDeclined() })
    .endAll();
  assert.equal([seen, Object.hasOwn(Error, Symbol.hasInstance)], [[true], false]);
});

Branches('an instance fails if a name and a text do not tell the class of an error', () => {
  const factory = () => class Refusal extends Error {};
  const edited = class CardDeclined extends Error {};
  const minified = [class a extends Error {}, class b extends Error {}] as const;
  for (const [thrown, tested] of [[factory(), factory()], [CardDeclined, edited], minified] as const)
    assert.match(
      `${outcomeOf(new PureInstance(isInstanceOf(tested)), new thrown())}`,
      /`instanceof \w+`, but .* is in doubt; test a field/,
    );
  assert.match(
    `${outcomeOf(new PureInstance(isInstanceOf(class extends Error {})), new (class extends Error {})())}`,
    'tests for a class without a name',
  );
});

Branches('a name of three letters tells the class, unless the code is minified', () => {
  class App extends Error {}
  class Api extends Error {}
  class Refused extends App {}
  assert.is(outcomeOf(new PureInstance(isInstanceOf(App)), new Refused()), 'yes');
  assert.is(outcomeOf(new PureInstance(isInstanceOf(Api)), new Refused()), 'no');
  const minified = new Function('return class Ape extends Error{}')();
  assert.match(`${outcomeOf(new PureInstance(isInstanceOf(minified)), new minified())}`, 'is in doubt');
});

Branches('a DOMException is an instance of its classes, and `DOMException` is left as it was', () => {
  class Overdue extends DOMException {}
  const value = new DOMException('too late', 'TimeoutError');
  assert.is(outcomeOf(new PureInstance(isInstanceOf(DOMException)).send({ type: 'keep', value })), 'yes');
  assert.is(outcomeOf(new PureInstance(isInstanceOf(DOMException)), new CardDeclined()), 'no');
  assert.is(outcomeOf(new PureInstance(isInstanceOf(Overdue)), new Overdue()), 'yes');
  assert.is(outcomeOf(new PureInstance(isInstanceOf(Overdue)), value), 'no');
  assert.not.throws(() => store(value, { testedClasses: new Set(['DOMException']) }));
  assert.not.ok(Object.hasOwn(DOMException, Symbol.hasInstance));
});

Branches('a class that recognizes its errors by a private member fails the instance, unless it is in `classes`', () => {
  const { error } = z.string().safeParse(1);
  assert.match(`${outcomeOf(new PureInstance(isInstanceOf(ZodError)), error)}`, /has lost "_zod".*test a field/);
  assert.is(outcomeOf(new PureInstance(isInstanceOf(ZodError)), new CardDeclined()), 'no');
  assert.is(outcomeOf(new PureInstance(isInstanceOf(CardDeclined)), error), 'no');
  const save = ({ issues }: ZodError): unknown => issues;
  const load = (issues: ZodError['issues']): ZodError => new ZodRealError(issues);
  const scope = { classes: { ZodError: { type: ZodError, save, load } } };
  assert.instance(restore(store(error, scope), scope), ZodError);
});

Branches('the `constructor` of an error keeps its name, and any other use of it fails the instance', () => {
  const value = new CardDeclined();
  const byName = choosing(({ context }: Arguments) => context.value.constructor.name === 'CardDeclined');
  assert.is(outcomeOf(new PureInstance(byName).send({ type: 'keep', value })), 'yes');
  const isAmong = (types: unknown[]): AnyStateMachine =>
    choosing(({ event }: Arguments) => types.includes(event.value.constructor));
  assert.match(`${outcomeOf(new PureInstance(isAmong([CardDeclined])), value)}`, 'uses the `constructor`');
  assert.is(outcomeOf(new PureInstance(isAmong([TypeError])), new TypeError('no')), 'yes');
});

Branches('any other class that the machine tests for is refused, unless it is in `classes`', () => {
  const event = { type: 'go', value: [new Decimal(1)] };
  const { classes: testedClasses } = testsOf(choosing(({ event }: Arguments) => event.value[0] instanceof Decimal));
  assert.throws(() => messageOf(event, { testedClasses }), /tests for the class Decimal/);
  for (const guard of [
    ({ event }: Arguments) => event.value[0].constructor === Decimal,
    ({ event }: Arguments) => event.value[0].constructor.name === 'Decimal',
  ])
    assert.throws(() => messageOf(event, { testedClasses: testsOf(choosing(guard)).classes }), /the class Decimal/);
  messageOf(event, { testedClasses, classes: { Decimal: { type: Decimal, save: String, load: Decimal } } });
  const src = fromPromise(async ({ input }) => input instanceof Decimal);
  assert.is(testsOf(createMachine({ invoke: { src } })).classes.size, 0, 'a promise may test its own values');
});

const plans = { pro: { seats: 5 } };

Branches('an instance fails before it compares a copy by its identity', () => {
  for (const guard of [
    ({ context }: Arguments) => context.value === plans.pro,
    ({ context: c }: Arguments) => plans.pro !== c.value,
    ({ context: { value } }: Arguments) => value === plans.pro,
  ]) {
    const instance = new PureInstance(choosing(guard)).send({ type: 'keep', value: plans.pro });
    assert.match(`${outcomeOf(instance)}`, 'compares context.value with ===');
  }
  const ofEvent = not(({ event }: Arguments) => event.value === plans.pro);
  assert.match(`${outcomeOf(new PureInstance(choosing(ofEvent)), plans.pro)}`, 'compares event.value with ===');
});

Branches('it may compare fields, and objects with null', () => {
  const guard = ({ context }: Arguments) => context.value !== null && context.value.seats === plans.pro.seats;
  assert.is(outcomeOf(new PureInstance(choosing(guard)).send({ type: 'keep', value: plans.pro })), 'yes');
});

Branches('one that already holds such an object goes on with a warning', () => {
  const warnings: string[] = [];
  const instance = new PureInstance(choosing(undefined), undefined, { warn: (text) => warnings.push(text) });
  instance.send({ type: 'keep', value: plans.pro });
  instance.machine = choosing(({ context }: Arguments) => context.value === plans.pro);
  assert.is(outcomeOf(instance), 'no');
  assert.match(warnings.join(), 'compares context.value with ===');
});

Branches('a promise starts after the actions before it, and not while one has failed', async () => {
  const runs: string[] = [];
  let isFraud = true;
  const audit = (): void => {
    if (isFraud) throw new Error('fraud');
    runs.push('audit');
  };
  const child = createMachine({ invoke: { src: fromPromise(async () => void runs.push('charge')) } });
  const machine = setup({ actions: { audit, lock: () => void runs.push('lock') }, actors: { child } }).createMachine({
    initial: 'open',
    states: {
      open: { on: { go: { target: 'paying', actions: 'audit' } } },
      paying: { entry: 'lock', invoke: { src: 'child' } },
    },
  });
  const instance = new PureInstance(machine).send({ type: 'go' });
  assert.equal(
    instance.effects.map(({ name }) => name),
    ['audit'],
  );
  await instance.endAll();
  assert.not.ok(runs.includes('charge'));
  isFraud = false;
  assert.equal(
    instance.send({ type: retryType }).effects.map(({ name }) => name),
    ['audit'],
  );
  await instance.endAll();
  assert.equal(runs, ['audit', 'lock', 'charge']);
});

Branches.run();
