/** Generates hundreds of valid histories. The checkers must accept all of them, and must detect every mutation. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SeededDice } from '../support/dice.ts';
import { invariants, judge } from './checkers.ts';
import type { Violation } from './history.ts';
import { mutations, type World } from './mutations.ts';
import { rightHistory } from './reference.ts';

const Right = suite('valid histories');
const Wrong = suite('mutated histories');

const worldOf = (dice: SeededDice): World => {
  const { history, logs } = rightHistory(dice, { steps: 20 + dice.int(250), clients: 2 + dice.int(8) });
  return { events: history.events, log: logs.get(1) ?? [] };
};
const judged = ({ events, log, otherLog = log }: World): readonly Violation[] =>
  judge(
    { events, faults: [] },
    new Map([
      [1, log],
      [2, log],
      [3, otherLog],
    ]),
  );

Right('are accepted', () => {
  for (let seed = 0; seed < 120; seed++) assert.equal(judged(worldOf(new SeededDice(seed))), [], `seed ${seed}`);
});

for (const { id, name } of invariants)
  for (const [i, mutate] of (mutations[id] ?? []).entries())
    Wrong(`are rejected: ${id} ${name}, mutation ${i + 1}`, () => {
      let made = 0;
      for (let seed = 0; seed < 20; seed++) {
        const dice = new SeededDice(`${id} ${i} ${seed}`);
        const world = worldOf(dice);
        const wrong = world.log.length > 3 ? mutate(world, dice) : undefined;
        if (!wrong) continue;
        made++;
        const violations = judged(wrong);
        assert.ok(
          violations.some(({ invariant }) => invariant === id),
          `seed ${seed}: ${JSON.stringify(violations, null, 1)}`,
        );
      }
      assert.ok(made >= 5, `${made} of 20 could be made wrong`);
    });

Wrong('exist for every invariant', () => {
  assert.equal(
    invariants.filter(({ id }) => (mutations[id] ?? []).length === 0),
    [],
  );
});

for (const each of [Right, Wrong]) each.run();
