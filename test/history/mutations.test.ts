/** Generates hundreds of valid histories. The checkers must accept all of them, and must detect every mutation. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SeededRandom } from '../support/seededRandom.ts';
import { byDepth } from '../support/seeds.ts';
import { invariants, judge } from './checkers.ts';
import type { Violation } from './history.ts';
import { mutations, type World } from './mutations.ts';
import { validHistory } from './reference.ts';

const Right = suite('valid histories');
const Wrong = suite('mutated histories');

const validHistories = byDepth({ quick: 10, ci: 120, full: 120 });
/** Each mutation is tried on 20 histories. A quick run stops at the first one to which it applies. */
const mutantsMax = byDepth({ quick: 1, ci: 20, full: 20 });

const worldOf = (random: SeededRandom): World => {
  const { history, logs } = validHistory(random, { steps: 20 + random.int(250), clients: 2 + random.int(8) });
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
  for (let seed = 0; seed < validHistories; seed++)
    assert.equal(judged(worldOf(new SeededRandom(seed))), [], `seed ${seed}`);
});

for (const { id, name } of invariants)
  for (const [i, mutate] of (mutations[id] ?? []).entries())
    Wrong(`are rejected: ${id} ${name}, mutation ${i + 1}`, () => {
      let made = 0;
      for (let seed = 0; seed < 20 && made < mutantsMax; seed++) {
        const random = new SeededRandom(`${id} ${i} ${seed}`);
        const world = worldOf(random);
        const wrong = world.log.length > 3 ? mutate(world, random) : undefined;
        if (!wrong) continue;
        made++;
        const violations = judged(wrong);
        assert.ok(
          violations.some(({ invariant }) => invariant === id),
          `seed ${seed}: ${JSON.stringify(violations, null, 1)}`,
        );
      }
      assert.ok(made >= Math.min(5, mutantsMax), `${made} of 20 could be made wrong`);
    });

Wrong('exist for every invariant', () => {
  assert.equal(
    invariants.filter(({ id }) => (mutations[id] ?? []).length === 0),
    [],
  );
});

for (const each of [Right, Wrong]) each.run();
