import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { brokenForwardings } from './forwarding/cases.ts';
import { type ForwardingWorld, forwardingRules } from './forwarding/rules.ts';
import { ForwardingModel } from './forwarding.ts';
import { assertHolds, assertViolates, without } from './smallWorlds.ts';

const statesMax = 300_000;

const Whole = suite('forwarding with all its rules');

const wholeWorlds: readonly (readonly [name: string, world: Partial<ForwardingWorld>])[] = [
  ['a connection closes', { epochs: 1, closes: 2, refusals: 1, settles: true }],
  ['the leader changes', { epochs: 2, settles: true }],
  ['a node crashes', { epochs: 1, closes: 1, crashes: 1, settles: true }],
  ['a leader drains', { epochs: 2, drains: 1, sends: 1, settles: true }],
  ['a connection closes while the leader changes', { epochs: 2, closes: 1, sends: 1 }],
  ['a write is retried, early or late', { epochs: 1, writes: 2, repeats: true, others: 1, otherKeys: 1, waits: 1 }],
];
for (const [name, world] of wholeWorlds)
  Whole(`reports correct outcomes in all states of a small world: ${name}`, () =>
    assertHolds(new ForwardingModel(world), statesMax),
  );

const Broken = suite('forwarding without a rule');

for (const { broken, world, violates, steps } of brokenForwardings)
  Broken(`${broken.join(', ')}: is violated within ${steps} steps`, () =>
    assertViolates(new ForwardingModel(world, without(broken)), statesMax, violates, steps),
  );

Broken('covers every rule', () => {
  const tried = new Set(brokenForwardings.flatMap(({ broken }) => broken));
  assert.equal([...tried].sort(), Object.keys(forwardingRules).sort());
});

Whole.run();
Broken.run();
