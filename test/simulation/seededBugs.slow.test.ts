/** The simulator must find every seeded bug. The soak adds a control run: that seed must find nothing with the real modules. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isSoak } from '../support/seeds.ts';
import { control, hunt } from './bugs/hunt.ts';
import { seededBugs } from './bugs/table.ts';

const Bugs = suite('seeded bugs');

for (const bug of seededBugs)
  Bugs(`${bug.name}: the simulator finds it (${bug.rule})`, async () => {
    const { seed } = await hunt(bug);
    assert.ok(seed !== null, `nothing like ${bug.shows} within ${bug.seeds} seeds`);
    if (isSoak) assert.equal(control(bug, seed), []);
  });

Bugs.run();
