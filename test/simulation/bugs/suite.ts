/**
 * The simulator must find every seeded bug. The soak adds a control run: that seed must find nothing with the real modules.
 *
 * Together the hunts take minutes, so each part has a test file of its own, and the parts can run on different cores.
 */
import { suite, type Test } from 'uvu';
import * as assert from 'uvu/assert';
import { isSoak } from '../../support/seeds.ts';
import { control, hunt } from './hunt.ts';
import { type SeededBug, seededBugs } from './table.ts';
import { isStory } from './worlds.ts';

/** The hunts test the simulator rather than the product, so CI runs only one in this many. */
const ciShare = 6;

type Part = 'log' | 'stories' | 'streams';

function partOf({ world, streams, groups }: SeededBug): Part {
  if (isStory(world)) return 'stories';
  return streams || groups ? 'streams' : 'log';
}

export function seededBugSuite(part: Part): Test {
  const Bugs = suite(`seeded bugs: ${part}`);
  const bugs = seededBugs.filter((each) => partOf(each) === part);
  for (const bug of bugs.filter((_, i) => isSoak || i % ciShare === 0))
    Bugs(`${bug.name}: the simulator finds it (${bug.rule})`, async () => {
      const { seed } = await hunt(bug);
      assert.ok(seed !== null, `nothing like ${bug.shows} within ${bug.seeds} seeds`);
      if (isSoak) assert.equal(await control(bug, seed), []);
    });
  return Bugs;
}
