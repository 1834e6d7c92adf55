import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { withReplaced } from '../../simulation/bugs/mutant.ts';
import { assertionBugs } from './seededBugs.ts';

const folder = 'test/database/assertions';

async function playWith(replacements: ReadonlyMap<string, string>): Promise<string> {
  const mutant = withReplaced(replacements, `${folder}/play.ts`);
  return (await promisify(execFile)(process.execPath, [...mutant])).stdout;
}

const Assertions = suite("the database's assertions");

Assertions('find nothing without a seeded bug', async () => {
  assert.is(await playWith(new Map()), 'nothing');
});

for (const { file, replaces, shows } of assertionBugs)
  Assertions(`find the seeded bug ${file}`, async () => {
    assert.match(await playWith(new Map([[`${replaces}.ts`, `${folder}/${file}.ts`]])), shows);
  });

Assertions.run();
