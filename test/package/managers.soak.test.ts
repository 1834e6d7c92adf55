/** `start` and `test` on a fresh copy, through the package managers that have a shell or signal handling of their own. */
import { execFileSync, spawn } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { captureOutput, freePort } from '../support/clusterScript.ts';

const root = join(import.meta.dirname, '../../');
const [tools, copy] = [mkdtempSync(join(tmpdir(), 'managers-')), mkdtempSync(join(tmpdir(), 'copy-'))];
const registry = execFileSync('npm', ['config', 'get', 'registry'], { encoding: 'utf8' }).trim();
const env = {
  ...process.env,
  CI: '',
  YARN_NPM_REGISTRY_SERVER: registry,
  YARN_UNSAFE_HTTP_WHITELIST: new URL(registry).hostname,
};
const inCopy = { cwd: copy, env, encoding: 'utf8' } as const;
const yarn = join(tools, 'node_modules/.bin/yarn');

function bun(): string {
  const builds = join(tools, 'node_modules/@oven');
  return join(builds, readdirSync(builds).sort()[0]!, 'bin/bun');
}

const Managers = suite('other package managers');

Managers('are installed, and Yarn installs the packages', () => {
  execFileSync('npm', ['install', '--prefix', tools, '--ignore-scripts', '@yarnpkg/cli-dist@4', 'bun@1']);
  for (const path of execFileSync('git', ['ls-files'], { cwd: root, encoding: 'utf8' }).trim().split('\n'))
    cpSync(join(root, path), join(copy, path));
  execFileSync(yarn, ['install'], inCopy);
});

for (const [name, program] of [
  ['Yarn', () => yarn],
  ['Bun', bun],
] as const) {
  Managers(`${name} starts a cluster that stops on SIGTERM, and runs tests`, async () => {
    const args = ['run', 'start', '--port', `${await freePort()}`, '--data', join(copy, 'data', name)];
    const cluster = captureOutput(spawn(program(), args, inCopy));
    await cluster.says(/ready in/, 180_000);
    cluster.child.kill('SIGTERM');
    await cluster.says(/stopped in/);
    await cluster.ends();
    assert.match(execFileSync(program(), ['run', 'test', 'protocol/epoch'], inCopy), /^[1-9]\d* passed, 0 failed$/m);
  });
}

Managers.run();
