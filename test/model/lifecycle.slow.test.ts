import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { brokenLifecycles } from './lifecycle/cases.ts';
import { type LifecycleWorld, lifecycleRules } from './lifecycle/rules.ts';
import { LifecycleModel } from './lifecycle.ts';
import { assertHolds, assertViolates, without } from './smallWorlds.ts';

const statesMax = 100_000;

const Whole = suite('lifecycle with all its rules');

const wholeWorlds: readonly (readonly [name: string, world: Partial<LifecycleWorld>])[] = [
  ['one voter is replaced', {}],
  ['a voter is replaced under the same id', { sameId: true, candidates: 234, elections: 3 }],
  ['a disk is lost during the change', { candidates: 24, losses: 1 }],
  ['one voter becomes three', { voters: 1, change: 123, losses: 1 }],
  ['three voters become one', { voters: 123, change: 1, losses: 1 }],
  ['voters change twice', { secondChange: 234, candidates: 24, entries: 6 }],
  ['followers commit ahead of the leader', { candidates: 23, entries: 3, toldAhead: true }],
  ['the log is trimmed, and a disk is lost', { change: 0, candidates: 23, writes: 2, entries: 5, trims: 1, losses: 1 }],
  ['the log is trimmed twice', { change: 0, candidates: 23, writes: 2, entries: 6, trims: 2 }],
  ['two releases run side by side', { change: 123, upgrades: true, returns: 1 }],
];
for (const [name, world] of wholeWorlds)
  Whole(`violates nothing in all states of a small world: ${name}`, () =>
    assertHolds(new LifecycleModel(world), statesMax),
  );

const Broken = suite('lifecycle without a rule');

for (const { broken, world, violates, steps } of brokenLifecycles)
  Broken(`${broken.join(', ')}: is violated within ${steps} steps`, () =>
    assertViolates(new LifecycleModel(world, without(broken)), statesMax, violates, steps),
  );

Broken('covers every rule', () => {
  const tried = new Set(brokenLifecycles.flatMap(({ broken }) => broken));
  assert.equal([...tried].sort(), Object.keys(lifecycleRules).sort());
});

Whole.run();
Broken.run();
