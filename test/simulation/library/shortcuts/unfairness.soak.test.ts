/** The tests must find each bug that is seeded against the leader's rules for fairness (R122 to R124). */
import { spawnSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { withReplaced } from '../../bugs/mutant.ts';

const Bugs = suite('seeded bugs: fairness');

for (const [bug, replaces, file, test] of [
  ['takesPastWaiting', 'groups/fairness', 'groups/waitingClaims', 'keep a write from taking'],
  ['takesAhead', 'groups/fairness', 'groups/waitingClaims', 'keep a write from taking'],
  ['grantsAhead', 'groups/fairness', 'groups/waitingClaims', 'fill the free slots'],
  ['startedRegainsKey', 'jobs/unstarted', 'queues/jobs', 'regains its unique key'],
] as const)
  Bugs(`${bug}: a test finds it`, () => {
    const replacements = new Map([[`database/decide/${replaces}.ts`, `test/simulation/library/bugs/${bug}.ts`]]);
    const mutant = withReplaced(replacements, `test/http/${file}.test.ts`);
    const { stdout, stderr } = spawnSync(process.execPath, [...mutant], { encoding: 'utf8' });
    assert.match(stdout, new RegExp(`FAIL.*${test}`), stdout + stderr);
  });

Bugs.run();
