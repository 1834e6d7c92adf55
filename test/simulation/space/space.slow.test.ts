/** Small disks fill, and an operator frees them. CI runs short seeds, and the soak many more. */
import { spawnSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy, isSoak, seeds } from '../../support/seeds.ts';
import { copyWith } from '../bugs/mutant.ts';
import { runTrial } from './run.ts';
import type { TrialName } from './trials.ts';

const Space = suite('small disks');
const folder = 'test/simulation/space';

const check = (name: TrialName, shortSeed: number, count: number) => async (): Promise<void> => {
  const failures: string[] = [];
  for (const seed of isSoak ? seeds(count) : [shortSeed]) {
    const { failure } = await runTrial(name, seed);
    if (failure) failures.push(`SEED=${seed}: ${failure}\nTo replay it: node dist/${folder}/search.js ${name} ${seed}`);
  }
  assert.is(failures.length, 0, failures.join('\n'));
};

Space('the hints free full disks while nodes crash, and nothing kept is lost', check('recovery', 9, 50));
Space('a log stays near its size limit while the kept data is under half of it', check('limit', 47, 15));
Space('disks that are full of kept data come to rest, and the hints free them too', check('rest', 4, 15));

heavy(Space)('the simulation finds that nodes without a reserve have no way out', () => {
  const replacements = new Map([['actors/protocol/streams/space.js', `${folder}/noReserve.js`]]);
  const { script, remove } = copyWith(replacements, `${folder}/search.js`);
  const outputOf = (seed: number): string => `${spawnSync(process.execPath, [script, 'recovery', `${seed}`]).stdout}`;
  const isFound = seeds(20).some((seed) => outputOf(seed).includes('the hints have not freed the disks'));
  remove();
  assert.ok(isFound);
});

Space.run();
