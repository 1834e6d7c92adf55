/**
 * The last step of the build: replaces the compiled `dist/scripts/serve.js` with a bundle of all the node's modules, and
 * does the same for the nodes of `openLog()`, `serve()` and the test kit. It also builds the package's exports (library.ts).
 *
 * Node.js spends about a millisecond on each ES module that it loads, and a node has several hundred. The bundle halves the time
 * that a restarted node is away.
 *
 * - Dependencies stay outside, so that updating one in an installation takes effect.
 * - Nothing is minified, so stack traces are readable without the source map.
 */
import { readFile } from 'node:fs/promises';
import { dirname, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { buildLibrary, ownUrlInCommonJs } from './library.ts';

const built = (path: string): string => fileURLToPath(new URL(`../${path}`, import.meta.url));

/** Gives each module the `import.meta.url` that it has outside the bundle, so that it still finds files by relative paths. */
const ownUrls = (bundle: string): Plugin => ({
  name: 'own URLs',
  setup: ({ onLoad }) => {
    onLoad({ filter: /\.js$/ }, async ({ path }) => {
      const fromBundle = JSON.stringify(`./${relative(dirname(bundle), path).replaceAll(sep, '/')}`);
      const code = await readFile(path, 'utf8');
      return { contents: code.replaceAll('import.meta.url', `new URL(${fromBundle}, import.meta.url).href`) };
    });
  },
});

/** Loads the dependencies with `require`, because `import` first scans a CommonJS module's source for the names of its exports. */
const requiredPackages: Plugin = {
  name: 'required packages',
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter: /^[@a-z][^:]*$/ }, ({ path, kind }) =>
      kind === 'import-statement' ? { path, namespace: 'package' } : { external: true },
    );
    onLoad({ filter: /./, namespace: 'package' }, ({ path }) => ({ contents: `module.exports = require('${path}');` }));
  },
};

const asModule: BuildOptions = {
  format: 'esm',
  banner: { js: "const require = (await import('node:module')).createRequire(import.meta.url);" },
};
const asCommonJs: BuildOptions = { format: 'cjs', ...ownUrlInCommonJs };

const bundle = (entry: string, outfile: string) =>
  build({
    entryPoints: [entry],
    outfile,
    absWorkingDir: built('..'),
    bundle: true,
    packages: 'external',
    platform: 'node',
    ...(outfile.endsWith('.cjs') ? asCommonJs : asModule),
    sourcemap: true,
    sourcesContent: false,
    plugins: [requiredPackages, ownUrls(outfile)],
    logLevel: 'warning',
  });

await buildLibrary();
await Promise.all([
  bundle(built('../server/serveNode.js'), built('../library/serveNode.cjs')),
  bundle(built('../server/main.js'), built('serve.js')),
  bundle(built('../server/embedded/threadMain.js'), built('../server/embedded/threadEntry.js')),
  bundle(built('../testing/threadMain.js'), built('../testing/threadEntry.js')),
]);
