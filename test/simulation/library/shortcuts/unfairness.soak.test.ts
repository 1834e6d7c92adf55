/** The scenarios of fairness.slow.test.ts must find each bug that is seeded against the leader's rules (R122, R123). */
import { spawnSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { copyWith } from '../../bugs/mutant.ts';

const Bugs = suite('seeded bugs: fairness');
const folder = 'test/simulation/library';

for (const [bug, scenario] of [
  ['takesPastWaiting', 'jobs that add jobs spread'],
  ['takesAhead', 'that a worker adds one by one'],
  ['grantsAhead', 'that another process adds together'],
] as const)
  Bugs(`${bug}: a scenario finds it`, () => {
    const replacements = new Map([['actors/database/decide/groups/fairness.js', `${folder}/bugs/${bug}.js`]]);
    const { script, remove } = copyWith(replacements, `${folder}/shortcuts/fairness.slow.test.js`);
    const { stdout } = spawnSync(process.execPath, [script], { encoding: 'utf8' });
    remove();
    assert.match(stdout, new RegExp(`FAIL.*${scenario}`));
  });

Bugs.run();
