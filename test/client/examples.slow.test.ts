/**
 * The TypeScript examples in the README, the guides and the library's reference compile as a user's program and do what they claim.
 *
 * In the manual, each example is followed by a `text` block with its exact output, unless it is a test for `node:test`. The examples share
 * one cluster and run side by side, so each must use names of its own for its streams, queues and groups.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { TestCluster } from '../../testing/cluster.ts';
import { examples, examplesIn, faultsOf, guides, withLocalPorts } from '../support/manual.ts';
import { trimAll } from '../support/nodeCalls.ts';
import { isSoak } from '../support/seeds.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { all } from './outcomes.ts';
import { withClients } from './world.ts';

const root = join(import.meta.dirname, '../..');
const run = promisify(execFile);
/** The examples spend most of their time waiting, so more of them run at once than there are cores. */
const examplesAtOnce = 6;

/** CI compiles all examples, but runs only those of the README and a third of the others. The soak runs all. */
const examplesToRun = examples.filter(({ name }, i) => isSoak || name.startsWith('README') || i % 3 === 0);

/** Writes the examples into a user's project, with this test's ports, and compiles them. */
async function compile(folder: string, cluster: TestCluster): Promise<void> {
  mkdirSync(join(folder, 'node_modules', '@types'), { recursive: true });
  symlinkSync(root, join(folder, 'node_modules', 'distributed-log'));
  for (const name of ['@opentelemetry', '@types/node', 'undici-types', 'xstate', 'zod'])
    symlinkSync(join(root, 'node_modules', name), join(folder, 'node_modules', name));
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');

  for (const { code, name } of examples) writeFileSync(join(folder, `${name}.ts`), await withLocalPorts(code, cluster));

  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const options = ['--strict', '--target', 'es2022', '--module', 'nodenext', '--types', 'node'];
  const files = examples.map(({ name }) => `${name}.ts`);
  await run(process.execPath, [compiler, ...options, ...files], { cwd: folder }).catch(({ stdout }) =>
    assert.unreachable(stdout),
  );
}

/** Adds a kept stream whose message a prefix read no longer sees. The example that builds a read model must still count it. */
const addTrimmedAccount = (cluster: TestCluster): Promise<void> =>
  withClients(cluster, async ({ log }) => {
    await log.stream('accounts/zoe', { keep: true }).append([7]);
    await trimAll(cluster.leader);
    assert.equal(await all(log.stream('accounts/*').read({ after: 'first' })), []);
  });

const Examples = suite('client: examples');

Examples('are in every guide, and show their output', () => {
  for (const page of ['README.md', ...guides]) assert.ok(examplesIn(page).length > 0, `${page} has no example`);
  for (const { name, output } of examples) assert.ok(output, `${name} is not followed by a text block`);
});

Examples('compile strictly, and print what they should', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-examples-'));
  try {
    await withTestCluster({}, async (cluster) => {
      await compile(folder, cluster);
      const readModel = examples.find(({ code }) => code.includes('accounts/*'));
      assert.ok(readModel);

      const faults: string[] = [];
      const waiting = examplesToRun.filter((example) => example !== readModel).values();
      const runWaiting = async (): Promise<void> => {
        for (const example of waiting) faults.push(...(await faultsOf(folder, example)));
      };
      await Promise.all(Array.from({ length: examplesAtOnce }, runWaiting));

      // The trim would remove the messages of the other examples, so this one goes last.
      await addTrimmedAccount(cluster);
      faults.push(...(await faultsOf(folder, { ...readModel, output: `${readModel.output}accounts/zoe 7\n` })));
      assert.ok(faults.length === 0, faults.join('\n'));
    });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

Examples.run();
