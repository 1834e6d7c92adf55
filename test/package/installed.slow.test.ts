/** The package as users get it: npm installs its tarball in an empty folder, with dependencies from the registry. */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { captureOutput, freePort } from '../support/clusterScript.ts';
import { call } from '../support/httpCall.ts';
import { heavy } from '../support/seeds.ts';
import { testBuildTools } from './buildTools.ts';
import { testModuleSystems } from './moduleSystems.ts';
import { emptyFolder, env, install, root, said, setUpProject } from './project.ts';

const Installed = suite('installed package');

const folder = emptyFolder();
let tarball = '';

Installed('installs from the tarball that npm run package builds, as instructed', () => {
  tarball = setUpProject(folder);
});

Installed('brings XState along for a project that has none, and shares the one that the project installs', () => {
  assert.ok(existsSync(join(folder, 'node_modules', 'xstate')));
  install(folder, 'xstate@5');
  assert.not.ok(existsSync(join(folder, 'node_modules', 'distributed-log', 'node_modules', 'xstate')));
});

Installed('starts three nodes, appends at one, reads at another, and stops them', async () => {
  const port = await freePort();
  const told = captureOutput(
    spawn('npx', ['distributed-log', '--port', `${port}`], { cwd: folder, env, stdio: 'pipe' }),
  );
  try {
    await told.says(/ready in .*leads/);
    const at = (node: number): string => `--urls=http://127.0.0.1:${node}`;
    writeFileSync(join(folder, 'lines.txt'), 'one\ntwo\n');
    said(folder, 'npx', 'distributed-log', 'append', at(port), 'lines.txt');
    assert.is(said(folder, 'npx', 'distributed-log', 'read', '--linearizable', at(port + 1)), 'one\ntwo\n');
    assert.is((await call(port, '/dashboard')).status, 200);
  } finally {
    told.child.kill('SIGTERM');
    await told.ends();
  }
  assert.match(told.text(), /stopped in/);
});

heavy(Installed)('lets a command finish after Ctrl-C, even through npx and its shell', async () => {
  const { promise: isAsked, resolve: asked } = Promise.withResolvers<void>();
  const silent = createServer((request, response) => {
    if (request.method === 'POST')
      asked(); // Never respond.
    else response.setHeader('Lamport-Time', 1).setHeader('Last-Id', 0).end(); // An empty log.
  });
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
  const url = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const words = ['distributed-log', 'append', `--urls=${url}`, 'lines.txt'];
  // A terminal sends its signal to the whole process group.
  const told = captureOutput(spawn('npx', words, { cwd: folder, env, stdio: 'pipe', detached: true }));
  await isAsked;
  process.kill(-(told.child.pid ?? Number.NaN), 'SIGINT');
  await told.ends();
  silent.closeAllConnections();
  silent.close();
  assert.match(told.text(), /npx distributed-log append --urls \S+ --from 1 lines\.txt/);
});

testModuleSystems(Installed, folder, () => tarball);
testBuildTools(Installed, folder);

const nodeProgram = `
import { type Config, type Logger, openLog, readConfig, type Serving, serve } from 'distributed-log';
export const inferred = async () => [(await openLog({ dir: 'data' })).queue('q'), readConfig({}, () => '')] as const;
export async function start(logger: Logger): Promise<Serving | undefined> {
  const outcome = readConfig(process.env, (path: string) => path);
  if ('faults' in outcome) return undefined;
  const config: Config = outcome.ok;
  await (await serve(config)).stop();
  return serve(config, logger, { made: (facade) => facade.status().lamportTime, failed: (reason: string) => {} });
}`;
const clientProgram = `
import { connect, json, type Log, LogError } from 'distributed-log/client';
interface Order { readonly item: string }
const log: Log<Order> = connect(['http://127.0.0.1:8001'], { codec: json<Order>() });
export async function order(item: string, signal: AbortSignal): Promise<number | string> {
  try {
    return (await log.append({ item }, { signal })).id;
  } catch (error) {
    return error instanceof LogError ? error.code : 'other';
  }
}`;

/** `test` comes from a test runner. */
const workflowTest = `
import { deepStrictEqual } from 'node:assert';
import { testLog } from 'distributed-log/testing';
import { taskOf, workflows } from 'distributed-log/xstate';
import { fromPromise, setup } from 'xstate';
test('cancels an unpaid order', async () => {
  const keys = new Set();
  const machine = setup({ actors: { cancel: fromPromise(async (args) => void keys.add(taskOf(args).key)) } }).createMachine({
    initial: 'unpaid',
    states: {
      unpaid: { after: { 1_800_000: 'cancelling' } },
      cancelling: { invoke: { src: 'cancel', onDone: 'cancelled' } },
      cancelled: { type: 'final' },
    },
  });
  const log = await testLog();
  try {
    const orders = workflows(log, 'orders', machine, { version: 'v1' });
    orders.work();
    await orders.start('17');
    await log.advance(29 * 60_000);
    deepStrictEqual(keys.size, 0);
    await log.advance(60_000);
    deepStrictEqual([keys.size, (await orders.open('17')).state.value], [1, 'cancelled']);
  } finally {
    await log.close();
  }
});`;
const workflowProgram = `
import { json } from 'distributed-log/client';
import { type TestLog, testLog } from 'distributed-log/testing';
import { type Task, taskOf, type Workflows, workflows } from 'distributed-log/xstate';
import { setup } from 'xstate';
const machine = setup({
  types: { input: {} as { total: number }, events: {} as { type: 'pay' }, output: {} as number },
  actions: { mail: (args) => void (taskOf(args) satisfies Task) },
}).createMachine({ output: 1 });
const log: TestLog<number> = await testLog({ codec: json<number>() });
const orders: Workflows<typeof machine> = workflows(log, 'orders', machine, { version: 'v1' });
await orders.start(log.url, { total: 1 });
await orders.send('17', { type: 'pay' });
export const total: number = await orders.result('17');
// @ts-expect-error
await orders.start('17', { total: '1' });
// @ts-expect-error
await orders.send('17', { type: 'steal' });
// @ts-expect-error
export const text: string = await orders.result('17');
// @ts-expect-error
await log.advance('30m');`;

/** The compiler's errors for some programs, with the package's own types checked too. Each compiles to NAME.mjs. */
function faultsIn(
  programs: Readonly<Record<string, string>>,
  lib: readonly string[],
  types: readonly string[],
): string {
  const compilerOptions = {
    strict: true,
    declaration: true,
    skipLibCheck: false,
    target: 'es2023',
    module: 'nodenext',
  };
  const files = Object.keys(programs).map((name) => `${name}.mts`);
  for (const [name, program] of Object.entries(programs)) writeFileSync(join(folder, `${name}.mts`), program);
  writeFileSync(
    join(folder, 'tsconfig.json'),
    JSON.stringify({ compilerOptions: { ...compilerOptions, lib: ['es2023', ...lib], types }, files }),
  );
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  return spawnSync(process.execPath, [compiler, '--project', folder], { encoding: 'utf8' }).stdout;
}

const cancelProgram = `
import { connect } from 'distributed-log/client';
const log = connect('http://127.0.0.1:8001');
const cancel = () => log.stream('mail').cancel('reminder');
log.consume<string>('paid', { streams: 'paid' }, ({ value }) => log.stream(value).cancel('reminder'));
log.consume('paid', { streams: 'paid' }, async () => await cancel());
export const wasPending: (boolean | undefined)[] = [await cancel(), ...(await Promise.all([cancel()]))];`;

Installed("has types that need only Node's, and lets programs ignore or use the result of a stream's cancel", () => {
  assert.is(faultsIn({ nodeProgram, clientProgram, cancelProgram }, [], ['node']), '');
});

Installed("has client types that work with only the DOM's, and that refuse a wrong value", () => {
  const wrongProgram = clientProgram.replace('{ item }', '{ item: 1 }');
  const faults = faultsIn({ clientProgram, wrongProgram }, ['dom'], []);
  assert.match(faults, /number.*not assignable.*string/);
  assert.not.match(faults, /^(?!\S*wrongProgram\.mts)\S/m);
});

/** The example on a page of the manual that imports XState. It gets the test kit's node instead of a cluster. */
function exampleIn(page: string): string {
  const blocks = readFileSync(join(root, 'docs', page), 'utf8').split(/^```.*$/m);
  const example = blocks.find((block) => block.includes("from 'xstate';")) ?? '';
  return `import { testLog } from 'distributed-log/testing';
const kit = await testLog();
${example.replace("'http://127.0.0.1:8001'", 'kit.url')}
await kit.close();`;
}

Installed("types workflows and the test kit, and runs the guides' examples with the project's XState", () => {
  const examples = { workflows: exampleIn('guides/workflows.md'), state: exampleIn('guides/state.md') };
  assert.is(faultsIn({ workflowProgram, ...examples }, [], ['node']), '');
  assert.is(said(folder, process.execPath, 'workflows.mjs'), 'charging 30\n{ paid: true }\n');
  assert.is(said(folder, process.execPath, 'state.mjs'), 'shipped\nEVENT_REFUSED\n');
});

heavy(Installed)('has a test kit that works under node:test, Vitest and uvu, and lets them exit', () => {
  // The runners come from this checkout, so that the project has nothing but the package and its dependencies.
  for (const runner of ['vitest', 'uvu'])
    symlinkSync(join(root, 'node_modules', runner), join(folder, 'node_modules', runner));
  const run = (runner: string, end: string, ...args: readonly string[]): string => {
    writeFileSync(join(folder, 'order.test.mjs'), `import { test } from '${runner}';${workflowTest}\n${end}`);
    return stripVTControlCharacters(said(folder, process.execPath, ...args, 'order.test.mjs'));
  };
  assert.match(run('node:test', '', '--test', '--test-reporter=tap'), /^# pass 1$/m);
  assert.match(run('vitest', '', 'node_modules/vitest/vitest.mjs', 'run', '--testTimeout=60000'), /Tests +1 passed/);
  assert.match(run('uvu', 'test.run();'), /Passed: +1$/m);
});

/** Tries the entry point for XState with `import` and with `require`, and then uses the others. */
const programBesideXState = `
import { execFileSync } from 'node:child_process';
import { serve } from 'distributed-log';
import { connect } from 'distributed-log/client';
import { testLog } from 'distributed-log/testing';
const [entry, required] = ['distributed-log/xstate', 'try { require(process.argv[1]) } catch (error) { console.log(error.message) }'];
await import(entry).catch((error) => console.log(error.message));
process.stdout.write(execFileSync(process.execPath, ['--eval', required, entry]));
const kit = await testLog();
const log = connect(kit.url);
console.log(typeof serve, (await log.append('one')).id);
await log.close();
await kit.close();`;

for (const [version, refused] of [
  ['4.38.3', '4 or earlier'],
  ['5.18.2', '5.18 or earlier'],
  ['6.0.0-alpha.52', '6 or later'],
] as const) {
  heavy(Installed)(
    `installs in a project with XState ${version}, where only distributed-log/xstate refuses to load`,
    () => {
      said(folder, 'npm', 'uninstall', 'distributed-log');
      install(folder, '--save-exact', `xstate@${version}`);
      install(folder, tarball);
      assert.is(faultsIn({ program: programBesideXState }, [], ['node']), '');
      const refusal = `distributed-log/xstate does not support XState ${refused}, which this project has; install xstate@5 (5.19 or later) instead\n`;
      assert.is(said(folder, process.execPath, 'program.mjs'), `${refusal}${refusal}function 1\n`);
    },
  );
}

heavy(Installed)('also installs from git, where npm builds it', () => {
  // Use the current contents of this checkout, committed or not.
  const repository = join(emptyFolder(), 'distributed-log');
  const git = (...args: readonly string[]): string =>
    said(root, 'git', `--git-dir=${repository}`, `--work-tree=${root}`, ...args);
  git('init', '--quiet');
  git('add', '--all');
  git('-c', 'user.name=test', '-c', 'user.email=test@localhost', 'commit', '--quiet', '--message=all');
  const there = emptyFolder();
  // The build is a script, so scripts must be allowed. npm 12 also requires --allow-git.
  said(there, 'npm', 'install', '--allow-git=all', `git+file://${repository}`);
  assert.match(said(there, 'npx', 'distributed-log', '--version'), /^\d+\.\d+\.\d+\n$/);
  assert.match(said(there, 'npx', 'distributed-log', '--help'), /^ {2}start /m);
});

Installed.run();
