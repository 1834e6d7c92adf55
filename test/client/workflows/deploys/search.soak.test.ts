/** A long search for deploys that change what an instance does. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { search } from './search.ts';

const Deploys = suite('workflows: generated deploys');
const deploys = 100_000;

Deploys(`pending work keeps its identity in ${deploys} deploys, or the instance waits and says why`, async () => {
  const counts = await search(deploys);
  process.stdout.write(`${JSON.stringify(counts, null, 2)}\n`);
  // A generator that no longer reached these cases would pass without having checked them.
  const cases = [
    'deploys of allowed changes',
    'deploys minified by esbuild',
    'deploys onto records of 0.10.0',
    'deploys onto running child machines',
    'instances that returned through history after a deploy',
    'waits that an operator has ended',
    'waits that a rollback has ended',
  ];
  for (const name of cases) assert.ok((counts[name] ?? 0) > deploys / 200, `there were too few ${name}`);
});

Deploys.run();
