/** The library's simulation must find every seeded bug. The soak adds a control run: that seed must find nothing with the real modules. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isSoak } from '../../support/seeds.ts';
import { withReplaced } from '../bugs/mutant.ts';
import { libraryBugs, maxSeeds, optionsFor } from './bugs/table.ts';
import { runLibrary } from './run.ts';

const Bugs = suite('seeded bugs: the library');
const folder = 'test/simulation/library/bugs';

for (const bug of isSoak ? libraryBugs : libraryBugs.slice(0, 1))
  Bugs(`${bug.name}: the simulation finds it (${bug.breaks})`, async () => {
    const replacements = new Map([[`${bug.replaces}.ts`, `${folder}/${bug.file}.ts`]]);
    const mutant = withReplaced(replacements, `${folder}/hunt.ts`);
    const { stdout } = await promisify(execFile)(process.execPath, ['--no-turbo-inlining', ...mutant, bug.name]);
    const seed = Number(stdout);
    assert.ok(seed > 0, `no violation of ${bug.breaks} within ${maxSeeds} seeds`);
    if (seed !== bug.measured)
      process.stdout.write(
        `note: seed ${seed} finds that ${bug.name}. Put it in ${folder}/table.ts to save the search.\n`,
      );
    if (isSoak) assert.equal((await runLibrary(optionsFor(bug, seed))).broken, []);
  });

Bugs.run();
