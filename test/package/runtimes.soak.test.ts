/** The installed package on the oldest supported Node, and in Bun and Deno. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { emptyFolder, install, installTools, runProgram, setUpProject } from './project.ts';

const Runtimes = suite('installed package in other runtimes');

const folder = emptyFolder();
let tool: (command: string) => string;

/** Installs a package in a new folder, and returns that folder's node_modules. */
function installed(name: string): string {
  const prefix = emptyFolder();
  install(prefix, '--prefix', prefix, name);
  return join(prefix, 'node_modules');
}

/** Bun and Deno get their executables from an optional dependency for this platform. */
function executable(name: string, scope: string, path: string): string {
  const builds = join(installed(name), scope);
  return join(builds, readdirSync(builds).sort()[0]!, path);
}

Runtimes('is installed', () => {
  setUpProject(folder);
  tool = installTools();
});

// conda-forge has few of Node's releases, but npm has the official build of each.
const nodePackage = `node-${process.platform}-${process.arch}`;
Runtimes('runs on Node 26.0.0 with import, with require and in Jest', async () => {
  const node = join(installed(`${nodePackage}@26.0.0`), nodePackage, 'bin/node');
  assert.equal(await runProgram(folder, node, 'both.mjs'), { stdout: 'copies: 1\n', stderr: '' });
  const { stderr } = await runProgram(folder, node, tool('jest'), `--cacheDirectory=${join(folder, '.jest')}`);
  assert.match(stripVTControlCharacters(stderr), /^Tests: +3 passed, 3 total$/m);
  await runProgram(folder, node, join(import.meta.dirname, '../client/runtime/contexts.slow.test.ts'));
});

for (const [name, scope, path, args] of [
  ['bun@1', '@oven', 'bin/bun', ['--no-install']],
  ['deno@2', '@deno', 'deno', ['run', '--allow-all', '--no-lock']],
] as const)
  Runtimes(`runs in ${name} with import and with require`, async () => {
    const { stdout } = await runProgram(folder, executable(name, scope, path), ...args, 'both.mjs');
    assert.match(stdout, /^copies: [12]\n$/);
  });

Runtimes.run();
