/** The seeded bugs of named streams and consumer groups. Each has a control run, as in seededBugs.slow.test.ts. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { control, hunt } from './bugs/hunt.ts';
import { seededBugs } from './bugs/table.ts';

const Bugs = suite('seeded bugs of streams and groups');

for (const bug of seededBugs.filter(({ streams, groups }) => streams || groups))
  Bugs(`${bug.name}: the simulator finds it, and the control run passes (${bug.rule})`, async () => {
    const { seed } = await hunt(bug);
    assert.ok(seed !== null, `nothing like ${bug.shows} within ${bug.seeds} seeds`);
    assert.equal(control(bug, seed), []);
  });

Bugs.run();
