/**
 * The programs in the manual of the last release, and its examples, compile and run against the current package and nodes. If one fails,
 * fix the library. `npm run keep -- TAG` saves a release's sources in test/releases/, so the check needs no git history.
 */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { everyFolder } from '../../../tools/harness/realNode.ts';
import { lastRelease } from '../../../tools/harness/releases.ts';
import { withExample } from '../../examples/runner.ts';
import { run } from '../../support/clusterScript.ts';
import { examplesIn, faultsOf, withLocalPorts } from '../../support/manual.ts';
import { withTestCluster } from '../../support/testCluster.ts';
import { keptFilesOf } from './collect.ts';
import { compile, copyRunner, writeProject } from './project.ts';

const released = keptFilesOf(lastRelease);
const paths = Object.keys(released);
const manualPrograms = paths.filter((path) => path.endsWith('.md')).flatMap((page) => examplesIn(page, released[page]));

const project = mkdtempSync(join(tmpdir(), 'dlog-released-'));
everyFolder.add(project);

const Programs = suite(`the programs of ${lastRelease}`);

Programs('compile', async () => {
  const manualFiles = Object.fromEntries(manualPrograms.map(({ name, code }) => [`manual/${name}.ts`, code]));
  await writeProject(project, { ...released, ...manualFiles });
  assert.is((await compile(project)).join('\n'), '');
});

for (const program of manualPrograms)
  Programs(`${program.name} prints what the manual shows`, () =>
    withTestCluster({}, async (cluster) => {
      const folder = mkdtempSync(join(project, 'run-'));
      const compiled = readFileSync(join(project, 'dist', 'manual', `${program.name}.js`), 'utf8');
      writeFileSync(join(folder, `${program.name}.js`), await withLocalPorts(compiled, cluster));
      assert.is((await faultsOf(folder, program)).join('\n'), '');
    }),
  );

// An example's main.ts checks its own results, and reports them by its exit code.
for (const path of paths) {
  const [, name, file] = /^examples\/(\w+)\/(main|\w+\.test)\.ts$/.exec(path) ?? [];
  if (name === undefined) continue;
  Programs(`${path} succeeds`, async () => {
    const succeeds = async ({ ends, text }: ReturnType<typeof run>): Promise<void> =>
      assert.is(await ends(180_000), 0, text());
    if (file === 'main') await withExample(name, succeeds, copyRunner(project, name));
    else await succeeds(run(join(project, 'dist', 'examples', name, `${file}.js`), [], {}));
  });
}

Programs.run();
