/** Small disks fill, and an operator frees them. */
import { spawnSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { seeds } from '../../support/seeds.ts';
import { withReplaced } from '../bugs/mutant.ts';
import { runTrial } from './run.ts';
import type { TrialName } from './trials.ts';

const Space = suite('small disks');
const folder = 'test/simulation/space';

const check = (name: TrialName, chosen: readonly number[]) => async (): Promise<void> => {
  const failures: string[] = [];
  for (const seed of chosen) {
    const { failure } = await runTrial(name, seed);
    if (failure) failures.push(`SEED=${seed}: ${failure}\nTo replay it: node ${folder}/search.ts ${name} ${seed}`);
  }
  assert.is(failures.length, 0, failures.join('\n'));
};

Space('the hints free full disks while nodes crash, and nothing kept is lost', check('recovery', seeds(60)));
Space('a log stays near its size limit while the kept data is under half of it', check('limit', seeds(10)));
Space('disks that are full of kept data come to rest, and the hints free them too', check('rest', seeds(10)));

Space('the simulation finds that nodes without a reserve have no way out', () => {
  const replacements = new Map([['database/table/space.ts', `${folder}/noReserve.ts`]]);
  const mutant = withReplaced(replacements, `${folder}/search.ts`);
  const outputOf = (seed: number): string =>
    `${spawnSync(process.execPath, [...mutant, 'recovery', `${seed}`]).stdout}`;
  const isFound = [53, ...seeds(20)].some((seed) => outputOf(seed).includes('the hints have not freed the disks'));
  assert.ok(isFound);
});

Space.run();
