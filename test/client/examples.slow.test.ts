/**
 * The TypeScript examples in the README, the guides and the library's reference compile as a user's program and do what they claim.
 *
 * In the manual, each example is followed by a `text` block with its exact output, unless it is a test for `node:test`. The examples share
 * one cluster and run side by side, so each must use names of its own for its streams, queues and groups.
 */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { TestCluster } from '../../testing/cluster.ts';
import { trimAll } from '../support/nodeCalls.ts';
import { freePort } from '../support/ports.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { all } from './outcomes.ts';
import { withClients } from './world.ts';

const root = join(dirname(fileURLToPath(import.meta.url)), '..', '..', '..');
const run = promisify(execFile);
/** The examples spend most of their time waiting, so more of them run at once than there are cores. */
const examplesAtOnce = 6;

const guides = readdirSync(join(root, 'docs/guides')).map((file) => `docs/guides/${file}`);
const references = ['client', 'jobs', 'limits', 'timers', 'workflows', 'state', 'streams', 'consumers'];
const manual = [...guides, ...references.map((name) => `docs/${name}.md`)];

interface Example {
  readonly name: string;
  readonly code: string;
  readonly output: string | RegExp | undefined;
}

function examplesIn(page: string): Example[] {
  const blocks = [...readFileSync(join(root, page), 'utf8').matchAll(/^```(\w*)\n(.*?)^```$/gms)];
  return blocks.flatMap(([, language, code = ''], i) => {
    if (language !== 'ts') return [];
    const [, nextLanguage, next] = blocks[i + 1] ?? [];
    const shown = nextLanguage === 'text' ? next : undefined;
    const output = code.includes("from 'node:test'") ? /\bpass [1-9]/ : shown;
    return [{ name: `${page.replaceAll(/\W/g, '-')}-${i}`, code, output }];
  });
}

const examples: readonly Example[] = [
  ...examplesIn('README.md').map((example) => ({ ...example, output: 'sent to ann@example.com\n' })),
  ...manual.flatMap(examplesIn),
];

/** Writes the examples into a user's project, with this test's ports, and compiles them. */
async function compile(folder: string, cluster: TestCluster): Promise<void> {
  mkdirSync(join(folder, 'node_modules', '@types'), { recursive: true });
  symlinkSync(root, join(folder, 'node_modules', 'distributed-log'));
  for (const name of ['@types/node', 'undici-types', 'xstate', 'zod'])
    symlinkSync(join(root, 'node_modules', name), join(folder, 'node_modules', name));
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');

  const ownPorts: Record<string, number> = { 8101: await freePort(), 9101: await freePort() }; // For `serve`.
  for (const { code, name } of examples) {
    const local = code
      .replace(/127\.0\.0\.1:800([123])/g, (_, id) => `127.0.0.1:${cluster.node(Number(id)).port}`)
      .replace(/\b[89]101\b/g, (port) => `${ownPorts[port]}`);
    writeFileSync(join(folder, `${name}.ts`), local);
  }

  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const options = ['--strict', '--target', 'es2022', '--module', 'nodenext', '--types', 'node'];
  const files = examples.map(({ name }) => `${name}.ts`);
  await run(process.execPath, [compiler, ...options, ...files], { cwd: folder }).catch(({ stdout }) =>
    assert.unreachable(stdout),
  );
}

/** Runs an example, and returns what is wrong with it. One that runs until it is stopped gets SIGTERM after its first output. */
async function faultsOf(folder: string, { name, code, output }: Example): Promise<string[]> {
  const running = run(process.execPath, [`${name}.js`], { cwd: folder, timeout: 60_000, killSignal: 'SIGKILL' });
  if (code.includes('SIGTERM')) running.child.stdout?.once('data', () => running.child.kill('SIGTERM'));
  try {
    const { stdout } = await running;
    const isRight = output instanceof RegExp ? output.test(stdout) : stdout === output;
    return isRight ? [] : [`${name} printed:\n${stdout}instead of:\n${output}`];
  } catch (error) {
    return [`${name}: ${(error as Error).message}${Object(error).stdout}`];
  }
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
      const waiting = examples.filter((example) => example !== readModel).values();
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
