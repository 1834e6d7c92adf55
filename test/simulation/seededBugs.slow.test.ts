/**
 * The seeded bugs of the plain log. seededStreamBugs.slow.test.ts has the others, so that two cores can share the work. Each bug
 * has a control run: the seed that finds it must find nothing with the real modules.
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { control, hunt } from './bugs/hunt.ts';
import { seededBugs } from './bugs/table.ts';

const Bugs = suite('seeded bugs');

for (const bug of seededBugs.filter(({ streams, groups }) => !streams && !groups))
  Bugs(`${bug.name}: the simulator finds it, and the control run passes (${bug.rule})`, async () => {
    const { seed } = await hunt(bug);
    assert.ok(seed !== null, `nothing like ${bug.shows} within ${bug.seeds} seeds`);
    assert.equal(control(bug, seed), []);
  });

Bugs.run();
