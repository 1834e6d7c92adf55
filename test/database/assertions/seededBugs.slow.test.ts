import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { copyWith } from '../../simulation/bugs/mutant.ts';
import { assertionBugs } from './seededBugs.ts';

const folder = 'test/database/assertions';

async function playWith(replacements: ReadonlyMap<string, string>): Promise<string> {
  const { script, remove } = copyWith(replacements, `${folder}/play.js`);
  return (await promisify(execFile)(process.execPath, [script]).finally(remove)).stdout;
}

const Assertions = suite("the database's assertions");

Assertions('find nothing without a seeded bug', async () => {
  assert.is(await playWith(new Map()), 'nothing');
});

for (const { file, replaces, shows } of assertionBugs)
  Assertions(`find the seeded bug ${file}`, async () => {
    assert.match(await playWith(new Map([[`${replaces}.js`, `${folder}/${file}.js`]])), shows);
  });

Assertions.run();
