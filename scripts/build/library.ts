/**
 * Builds the package's exports for Node into `dist/library/`, as ES modules (`.mjs`) and as CommonJS (`.cjs`). The entry points of
 * each kind share their code in chunks, so a program has one copy of each class. Browsers and other runtimes get `dist/client/`.
 *
 * Two dependencies are part of the bundles:
 * - `devalue` is only an ES module, which Jest cannot require.
 * - `ws` is CommonJS with optional addons, and applications' bundlers break both: esbuild cannot turn its `require` calls into
 *   imports, and webpack replaces a missing addon with an empty module.
 */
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
  testing: 'testing/index',
};
const portableEntries = ['index', 'browser', 'xstate', 'steps/index'];
const bundledPackages = ['devalue', 'ws'];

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
    await writeOutput(path, text);
    await writeOutput(join(library, `${basename(path, '.mjs')}.cjs`), await commonJsOf(text));
  }
  return Object.keys(metafile.inputs);
}

async function buildPortable(): Promise<void> {
  await build({
    entryPoints: portableEntries.map((name) => join(root, 'client', `${name}.ts`)),
    outdir: join(dist, 'client'),
    absWorkingDir: root,
    bundle: true,
    splitting: true,
    packages: 'external',
    platform: 'neutral',
    format: 'esm',
    target: 'es2023',
    logLevel: 'warning',
  });
}

/** Resolves with the files that the exports contain. */
export async function buildLibrary(): Promise<string[]> {
  const [contained] = await Promise.all([buildForNode(), buildPortable()]);
  return contained;
}
