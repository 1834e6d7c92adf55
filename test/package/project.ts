/** A user's project, in which npm has installed the package's tarball. Its programs are in project/. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { built } from '../../tools/harness/built.ts';
import { freePort } from '../../tools/harness/ports.ts';

export const root = join(import.meta.dirname, '../../');
/** Restores a user's defaults. npm passes this project's .npmrc settings to everything it runs, including this test. */
export const env: NodeJS.ProcessEnv = {
  ...process.env,
  npm_config_ignore_scripts: 'false',
  npm_config_update_notifier: 'false',
  npm_config_audit: 'false',
  DENO_NO_UPDATE_CHECK: '1',
  DO_NOT_TRACK: '1',
};

/** Runs a command and returns its stdout. Fails unless it exits with 0. */
export function said(cwd: string, command: string, ...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(command, args, { cwd, env, encoding: 'utf8' });
  assert.is(status, 0, `${command} ${args.join(' ')}\n${stdout}${stderr}`);
  return stdout;
}

/** Runs a program of the project, which gets two free ports for a node. Fails unless it exits by itself with 0. */
export async function runProgram(
  cwd: string,
  command: string,
  ...args: readonly string[]
): Promise<{ readonly stdout: string; readonly stderr: string }> {
  const withPorts = { ...env, FREE_PORTS: `${await freePort()} ${await freePort()}` };
  const { status, stdout, stderr } = spawnSync(command, args, {
    cwd,
    env: withPorts,
    encoding: 'utf8',
    timeout: 240_000,
  });
  assert.is(status, 0, `${command} ${args.join(' ')}\n${stdout}${stderr}`);
  return { stdout, stderr };
}

export const emptyFolder = (): string => mkdtempSync(join(tmpdir(), 'package-'));
/** The only install script would compile an optional part of the logger, which is not needed. */
export const install = (folder: string, ...packages: readonly string[]): string =>
  said(folder, 'npm', 'install', '--ignore-scripts', ...packages);

/** Packs the package into a folder, and returns the path that `npm run package` says to install. */
export function packInto(folder: string): string {
  built(); // `npm run package` would build again, while other tests use the files.
  const told = said(root, process.execPath, 'scripts/package/main.ts', folder);
  const tarball = /^ {2}npm install (\S+\.tgz)$/m.exec(told)?.[1] ?? '';
  assert.ok(existsSync(tarball), told);
  return tarball;
}

/** Packs the package, installs it, and adds the programs. Returns the path of the tarball. */
export function setUpProject(folder: string): string {
  const tarball = packInto(folder);
  const { devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    readonly devDependencies: Readonly<Record<string, string>>;
  };
  install(folder, tarball, `@types/node@${devDependencies['@types/node']}`);
  cpSync(join(root, 'test/package/project'), folder, { recursive: true });
  return tarball;
}

let toolsFolder: string | undefined;

/** Installs Jest, TypeScript 5.9, a tracer and the package linters, once. Returns a function that gives the path of each command. */
export function installTools(): (command: string) => string {
  const folder = toolsFolder ?? emptyFolder();
  if (toolsFolder === undefined) {
    cpSync(join(root, 'test/package/tools'), folder, { recursive: true });
    said(folder, 'npm', 'ci', '--ignore-scripts', '--prefer-offline');
    toolsFolder = folder;
  }
  return (command) => join(folder, 'node_modules', '.bin', command);
}
