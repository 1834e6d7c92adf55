/** A recorded value never changes, even beside one that cannot be stored. These tests need no node. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type AnyStateMachine, assign, createMachine } from 'xstate';
import { retryType } from '../../../client/workflows/messages.ts';
import { PureInstance } from './pureInstance.ts';

const Holes = suite('workflows: values that cannot be stored');

class Money {
  readonly cents: number;
  constructor(cents: number) {
    this.cents = cents;
  }
  times(factor: number): Money {
    return new Money(this.cents * factor);
  }
}
const classes = {
  Money: { type: Money, save: ({ cents }: Money) => cents, load: (cents: number) => new Money(cents) },
};

const quoting = (quote: (context: { price: Money }) => object): AnyStateMachine =>
  createMachine({
    context: () => ({ price: new Money(100) }),
    on: { quote: { actions: assign(({ context }) => quote(context as never)) }, look: {} },
  });
const atRate = (rate: number) => quoting(({ price }) => ({ price: price.times(rate) }));

Holes('what can be stored beside such a value is not computed again, and a warning names the value', () => {
  const warnings = new Set<string>();
  let draws = 0;
  const machine = quoting(() => ({ id: ++draws }));
  const instance = new PureInstance(machine, undefined, { warn: (text) => warnings.add(text) }).send({ type: 'quote' });
  const { id, price } = instance.send({ type: 'look' }).snapshot.context;
  assert.equal([id, price.times(2).cents, draws > 1], [1, 200, true]);
  assert.match([...warnings].join('\n'), /^context.price is an instance of Money that cannot be stored[^\n]*$/);
});

Holes('an instance waits if a deploy would change such a value', () => {
  const instance = new PureInstance(atRate(2)).send({ type: 'quote' });
  instance.machine = atRate(3);
  assert.throws(() => instance.current, /an instance of Money that cannot be stored.*no longer leads to the same one/);
});

Holes('a value of one of the `classes` is stored, and a process that lacks the class waits', () => {
  const instance = new PureInstance(atRate(2), undefined, { classes }).send({ type: 'quote' });
  instance.machine = atRate(3);
  assert.equal([instance.snapshot.context.price, instance.tail.length], [new Money(200), 1]);
  instance.settings = {};
  assert.throws(() => instance.send({ type: 'look' }), /a value of the class Money, which this process lacks/);
});

Holes('an instance goes on when a deploy adds the class of its value, which is then stored', () => {
  const instance = new PureInstance(atRate(2)).send({ type: 'quote' });
  instance.settings = { classes };
  instance.send({ type: 'look' }).machine = atRate(3);
  assert.equal([instance.snapshot.context.price, instance.tail.length], [new Money(200), 1]);
});

Holes('an instance that has failed can be retried with the fix', () => {
  const instance = new PureInstance(quoting(() => JSON.parse('{'))).send({ type: 'quote' });
  instance.machine = atRate(2);
  assert.is(instance.send({ type: retryType }).snapshot.context.price.cents, 200);
});

Holes('an instance goes on whose value of Temporal was once not stored', () => {
  const Temporal = Reflect.get(globalThis, 'Temporal');
  if (!Temporal) return;
  const machine = quoting(() => ({ price: 0, at: Temporal.Instant.fromEpochMilliseconds(7) }));
  Reflect.set(globalThis, 'Temporal', undefined);
  const instance = new PureInstance(machine).send({ type: 'quote' });
  Reflect.set(globalThis, 'Temporal', Temporal);
  assert.ok(instance.current.holes);
  const { at } = instance.send({ type: 'look' }).snapshot.context;
  assert.equal([at.epochMilliseconds, instance.current.holes], [7, undefined]);
});

Holes.run();
