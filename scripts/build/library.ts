/**
 * Builds the package's exports for Node into `dist/library/`, as ES modules (`.mjs`) and as CommonJS (`.cjs`). The entry points of
 * each kind share their code in chunks, so a program has one copy of each class. Browsers and other runtimes get `dist/client/`.
 *
 * Three dependencies are part of the bundles:
 * - `devalue` and `@noble/hashes` are only ES modules, which Jest cannot require.
 * - `ws` is CommonJS with optional addons, and applications' bundlers break both: esbuild cannot turn its `require` calls into
 *   imports, and webpack replaces a missing addon with an empty module.
 */
import { readFile } from 'node:fs/promises';
import { isBuiltin } from 'node:module';
import { basename, join } from 'node:path';
import { build, type Plugin, transform } from 'esbuild';
import { dist, root, writeOutput } from './folders.ts';

const library = join(dist, 'library');

/** The module behind each entry point. `portable` is for those who require the client outside Node, as Jest does with jsdom. */
export const libraryEntries = {
  index: 'server/index',
  client: 'client/node',
  portable: 'client/index',
  xstate: 'client/xstate',
  steps: 'client/steps/index',
  otel: 'client/otel',
  dashboard: 'server/dashboard/index',
  testing: 'testing/index',
};
const portableEntries = ['index', 'browser', 'xstate', 'steps/index', 'otel'];
const bundledPackages = ['devalue', '@noble/hashes/sha2.js', '@noble/hashes/utils.js', 'ws'];

/** Removes the optional addons of `ws` from a bundle. */
export const withoutAddons = { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' };

export const ownUrlInCommonJs = {
  define: { 'import.meta.url': 'importMetaUrl' },
  banner: { js: "'use strict';\nconst importMetaUrl = require('node:url').pathToFileURL(__filename).href;" },
};

/**
 * Stands in for a built-in module that `ws` requires. Importing it instead would run all its getters, and those of `http` load the
 * whole of `fetch`, which delays a program's start by about 30 ms.
 */
const builtinModule = (name: string): string => `module.exports = process.getBuiltinModule('node:${name}');`;

/** Leaves all other packages outside, and leaves no call of `require` in an ES module. */
const dependencies: Plugin = {
  name: 'dependencies',
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter: /^[@a-z]/ }, ({ path, kind }) => {
      if (kind === 'require-call' && isBuiltin(path)) return { path, namespace: 'builtin' };
      return kind === 'entry-point' || bundledPackages.includes(path) ? undefined : { external: true };
    });
    onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({ contents: builtinModule(path) }));
  },
};

/** esbuild splits only ES modules into chunks, so each of those is converted. Jest allows no `import()`, which becomes a `require`. */
async function commonJsOf(code: string): Promise<string> {
  const { define, banner } = ownUrlInCommonJs;
  const converted = await transform(code.replaceAll(/("\.\/[\w-]+)\.mjs"/g, '$1.cjs"'), {
    format: 'cjs',
    platform: 'node',
    supported: { 'dynamic-import': false },
    define,
    banner: code.includes('import.meta.url') ? banner.js : "'use strict';",
  });
  return converted.code;
}

async function buildForNode(): Promise<string[]> {
  const { outputFiles, metafile } = await build({
    entryPoints: Object.entries(libraryEntries).map(([out, module]) => ({ in: join(root, `${module}.ts`), out })),
    outdir: library,
    outExtension: { '.js': '.mjs' },
    absWorkingDir: root,
    bundle: true,
    splitting: true,
    platform: 'node',
    format: 'esm',
    define: withoutAddons,
    plugins: [dependencies],
    write: false,
    metafile: true,
    logLevel: 'warning',
  });
  for (const { path, text } of outputFiles) {
    if (basename(path) !== 'portable.mjs') await writeOutput(path, text);
    await writeOutput(join(library, `${basename(path, '.mjs')}.cjs`), await commonJsOf(text));
  }
  return Object.keys(metafile.inputs);
}

/** Each module stays a file of its own, because an application's bundler then leaves out more of what it does not use. */
async function buildPortable(): Promise<void> {
  const { metafile } = await build({
    entryPoints: portableEntries.map((name) => `client/${name}.ts`),
    outdir: dist,
    absWorkingDir: root,
    bundle: true,
    packages: 'external',
    format: 'esm',
    write: false,
    metafile: true,
  });
  for (const path of Object.keys(metafile.inputs)) {
    const { code } = await transform(await readFile(join(root, path)), { loader: 'ts', target: 'es2023' });
    await writeOutput(join(dist, path.replace(/\.ts$/, '.js')), code.replaceAll(/("\.[\w./]+)\.ts"/g, '$1.js"'));
  }
}

/** Resolves with the files that the exports contain. */
export async function buildLibrary(): Promise<string[]> {
  const [contained] = await Promise.all([buildForNode(), buildPortable()]);
  return contained;
}
