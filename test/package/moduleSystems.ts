/** The tests of CommonJS, Jest, older compilers and bundlers. They are part of installed.slow.test.ts, to share its installation. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { type BuildOptions, build } from 'esbuild';
import type { Test } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy } from '../support/seeds.ts';
import { emptyFolder, installTools, runProgram, said } from './project.ts';

/** A project's `module` and `moduleResolution`, and the files that it compiles. */
const compilerSettings = [
  ['commonjs', 'node10', ['types.ts']],
  ['node16', 'node16', ['types.cts', 'types.mts', 'mixed.mts']],
  ['nodenext', 'nodenext', ['types.cts', 'types.mts', 'mixed.mts']],
  ['esnext', 'bundler', ['types.ts']],
] as const;

export function testModuleSystems(test: Test, folder: string, tarball: () => string): void {
  let installed: ((command: string) => string) | undefined;
  const tool = (command: string): string => {
    installed ??= installTools();
    return installed(command);
  };

  heavy(test)('passes publint', () => {
    said(folder, tool('publint'), 'run', '--strict', tarball());
  });

  heavy(test)('passes Are the Types Wrong', () => {
    said(folder, tool('attw'), '--no-definitely-typed', tarball());
  });

  test('runs as an ES module and as CommonJS in one process, on a Node that cannot require the former', async () => {
    const output = await runProgram(folder, process.execPath, '--no-require-module', 'both.mjs');
    assert.equal(output, { stdout: 'copies: 2\n', stderr: '' });
  });

  heavy(test)('runs in Jest without any settings', async () => {
    const cache = `--cacheDirectory=${join(folder, '.jest')}`;
    const { stderr } = await runProgram(folder, process.execPath, tool('jest'), cache, 'app.test');
    assert.match(stripVTControlCharacters(stderr), /^Tests: +3 passed, 3 total$/m);
  });

  for (const [module, moduleResolution, files] of compilerSettings) {
    const compile = (skipLibCheck: boolean): void => {
      for (const file of files)
        cpSync(join(folder, file === 'mixed.mts' ? 'mixed.mts.txt' : 'types.ts.txt'), join(folder, file));
      // NestJS 10 and many older projects have this target.
      const compilerOptions = { module, moduleResolution, skipLibCheck, target: 'es2021', strict: true, noEmit: true };
      writeFileSync(join(folder, 'older.json'), JSON.stringify({ compilerOptions, files }));
      said(folder, tool('tsc'), '--project', 'older.json');
    };
    const title = `compiles with TypeScript 5.9, module ${module} and moduleResolution ${moduleResolution}`;
    heavy(test)(title, () => compile(false));
    heavy(test)(`${title}, with skipLibCheck`, () => compile(true));
  }

  const bundle = (contents: string, outfile: string, options: BuildOptions): Promise<unknown> =>
    build({
      stdin: { contents, resolveDir: folder },
      outfile,
      bundle: true,
      platform: 'node',
      logLevel: 'error',
      ...options,
    });

  heavy(test)(
    'runs in two minified bundles, one of each module system, that have empty modules for the addons of ws',
    async () => {
      writeFileSync(join(folder, 'empty.cjs'), ''); // This is what webpack makes of them in Next.js.
      const options = { minify: true, keepNames: true, alias: { bufferutil: join(folder, 'empty.cjs') } };
      const bundles = join(folder, 'bundles');
      await bundle("export * from './imported.mjs'", join(bundles, 'imported.mjs'), { ...options, format: 'esm' });
      await bundle("module.exports = require('./required.cjs')", join(bundles, 'required.cjs'), {
        ...options,
        format: 'cjs',
      });
      for (const file of ['both.mjs', 'scenarios.cjs']) cpSync(join(folder, file), join(bundles, file));
      const output = await runProgram(emptyFolder(), process.execPath, join(bundles, 'both.mjs'));
      assert.equal(output, { stdout: 'copies: 2\n', stderr: '' });
    },
  );

  for (const [format, name] of [
    ['esm', 'program.mjs'],
    ['cjs', 'program.cjs'],
  ] as const)
    test(`says what to do if serve() is called in a bundle of the format ${format}, far from the package`, async () => {
      const elsewhere = emptyFolder();
      const program =
        "import { serve } from 'distributed-log'; serve({}).catch((error) => console.log(error.message));";
      await bundle(program, join(elsewhere, name), { format });
      assert.not.match(readFileSync(join(elsewhere, name), 'utf8'), /\bkoa\b/);
      assert.match(said(elsewhere, process.execPath, name), /not in a node_modules folder.*--external:distributed-log/);
    });

  test('refuses a client and a node of another version, but recognizes its errors', async () => {
    const file = join(folder, 'newer.mjs');
    await bundle("export * from 'distributed-log'; export * from 'distributed-log/client';", file, { format: 'esm' });
    writeFileSync(file, readFileSync(file, 'utf8').replace(/(?<=var release = ")[^"]+/, '99.0.0'));
    const program = `
      import { LogError } from 'distributed-log/client';
      import { workflows } from 'distributed-log/xstate';
      import { createMachine } from 'xstate';
      import * as newer from './newer.mjs';
      console.log(String(new newer.LogError('CLOSED', '') instanceof LogError));
      await newer.serve({}).catch((error) => console.log(error.message));
      try {
        workflows(newer.connect('http://127.0.0.1:8001'), 'orders', createMachine({}), { version: 'v1' });
      } catch (error) {
        console.log(error.message);
      }`;
    const [isKnown, ofNode, ofClient] = said(folder, process.execPath, '--input-type=module', '--eval', program).split(
      '\n',
    );
    assert.is(isKnown, 'true');
    assert.match(`${ofNode}`, /^distributed-log 99.0.0 needs .* has the version \d/);
    assert.match(`${ofClient}`, /^this client is from distributed-log 99.0.0, but was passed to .*npm ls/);
  });
}
