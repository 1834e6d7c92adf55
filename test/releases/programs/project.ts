/** Sets up a user's project for the programs of a release, with the current package installed, and compiles it. */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { root } from '../../../scripts/test/testRun.ts';
import { pythonFile } from './collect.ts';
import { helperPackage } from './imports.ts';
import type { Files } from './sources.ts';
import type { Failure } from './verdict.ts';

const run = promisify(execFile);

/** Fills a node_modules folder. The package is a copy of just the files that npm would ship. Other packages are links to ours. */
export async function installPackages(modules: string): Promise<void> {
  const { stdout } = await run('npm', ['pack', '--dry-run', '--json', '--silent'], { cwd: root });
  const [{ files }] = JSON.parse(stdout) as [{ readonly files: readonly { readonly path: string }[] }];
  for (const { path } of files) cpSync(join(root, path), join(modules, 'distributed-log', path));
  for (const name of readdirSync(join(root, 'node_modules')))
    symlinkSync(join(root, 'node_modules', name), join(modules, name));
  symlinkSync(join(root, 'dist'), join(modules, helperPackage));
}

export function writeProject(project: string, modules: string, files: Files): void {
  for (const [path, text] of Object.entries({ ...files, 'package.json': '{ "type": "module" }' })) {
    mkdirSync(dirname(join(project, path)), { recursive: true });
    writeFileSync(join(project, path), text);
  }
  symlinkSync(modules, join(project, 'node_modules'));
  cpSync(join(modules, 'distributed-log', pythonFile), join(project, pythonFile));
}

const strict = { strict: true, module: 'nodenext', types: ['node'], rootDir: '.', outDir: 'dist' };
/** The settings of the releases' own tsconfig.json, except those that report unused code. */
const stricter = {
  ...strict,
  target: 'es2023',
  lib: ['es2023'],
  noUncheckedIndexedAccess: true,
  exactOptionalPropertyTypes: true,
  verbatimModuleSyntax: true,
  rewriteRelativeImportExtensions: true,
  sourceMap: true,
  skipLibCheck: true,
};
const pages = ['examples/*/page.ts'];
const configs: Readonly<Record<string, object>> = {
  manual: { compilerOptions: { ...strict, target: 'es2022' }, include: ['manual'] },
  tests: { compilerOptions: stricter, include: ['examples', 'scripts', 'test'], exclude: pages },
  pages: {
    compilerOptions: { ...stricter, lib: ['es2023', 'dom', 'dom.iterable'], types: [], noEmit: true },
    include: pages,
  },
};

/** Compiles into dist/, even if there are errors. Each error is a failure that is named after its file. */
export async function compile(project: string): Promise<Failure[]> {
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const failures: Failure[] = [];
  for (const [name, config] of Object.entries(configs)) {
    const file = `tsconfig.${name}.json`;
    writeFileSync(join(project, file), JSON.stringify(config));
    await run(process.execPath, [compiler, '--project', file], { cwd: project }).catch((error) => {
      for (const message of `${error.stdout || error.message}`.trim().split(/\n(?=\S)/))
        failures.push({ name: /^(\S+)\(\d+,\d+\): /.exec(message)?.[1] ?? file, message });
    });
  }
  return failures;
}
