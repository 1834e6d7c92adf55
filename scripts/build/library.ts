/**
 * Builds the package's exports for Node into `dist/library/`, as ES modules (`.mjs`) and as CommonJS (`.cjs`). The entry points of
 * each kind share their code in chunks, so a program has one copy of each class. Browsers get the compiler's output instead.
 *
 * Two dependencies are part of the bundles:
 * - `devalue` is only an ES module, which Jest cannot require.
 * - `ws` is CommonJS with optional addons, and applications' bundlers break both: esbuild cannot turn its `require` calls into
 *   imports, and webpack replaces a missing addon with an empty module.
 */
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { isBuiltin } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type Plugin, transform } from 'esbuild';

const dist = fileURLToPath(new URL('../../', import.meta.url));
const library = join(dist, 'library');

/** The compiled module behind each entry point. `portable` is for those who require the client outside Node, as Jest does with jsdom. */
const entries = {
  index: 'server/index',
  client: 'client/node',
  portable: 'client/index',
  xstate: 'client/xstate',
  steps: 'client/steps/index',
  testing: 'testing/index',
};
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

async function writeCode(): Promise<string[]> {
  const { outputFiles, metafile } = await build({
    entryPoints: Object.entries(entries).map(([out, module]) => ({ in: join(dist, `${module}.js`), out })),
    outdir: library,
    outExtension: { '.js': '.mjs' },
    absWorkingDir: join(dist, '..'),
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
    await writeFile(path, text);
    await writeFile(join(library, `${basename(path, '.mjs')}.cjs`), await commonJsOf(text));
  }
  return Object.keys(metafile.inputs);
}

/** TypeScript takes a declaration's module system from its extension, so CommonJS needs a copy of all that the entry points reach. */
async function writeTypes(): Promise<void> {
  const relativeImport = /((?:\bfrom |\bimport\(?\s*)['"])(\.[^'"]+)\.ts(?=['"])/g;
  const modules = new Set(Object.values(entries).map((module) => join(module)));
  for (const module of modules) {
    const text = await readFile(join(dist, `${module}.d.ts`), 'utf8');
    for (const [, , name = ''] of text.matchAll(relativeImport)) modules.add(join(dirname(module), name));
    const copy = join(library, 'types', `${module}.d.cts`);
    await mkdir(dirname(copy), { recursive: true });
    await writeFile(copy, text.replaceAll(relativeImport, '$1$2.cjs'));
  }
}

/** Resolves with the files that the exports contain. */
export async function buildLibrary(): Promise<string[]> {
  await rm(library, { recursive: true, force: true }); // The names of chunks change with their contents.
  await mkdir(library);
  const [contained] = await Promise.all([writeCode(), writeTypes()]);
  return contained;
}
