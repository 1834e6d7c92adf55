/**
 * The last step of the build: replaces the compiled `dist/scripts/serve.js` with a bundle of all the node's modules, and
 * does the same for the nodes of `openLog()`, `serve()` and the test kit. It also builds the package's exports (library.ts).
 *
 * Node.js spends about a millisecond on each ES module that it loads, and a node has several hundred. The bundle halves the time
 * that a restarted node is away.
 *
 * - The dependencies of the node's own program stay outside, so that updating one in an installation takes effect.
 * - The nodes of `openLog()` and `serve()` contain theirs, because an application's build may copy these files without reading them
 *   (server/packageFile.ts).
 * - Nothing is minified, so stack traces are readable without the source map.
 */
import { readFile } from 'node:fs/promises';
import { dirname, posix, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { buildLibrary, ownUrlInCommonJs, withoutAddons } from './library.ts';
import { writeLicences } from './licences.ts';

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
      kind === 'import-statement' ? { path, namespace: 'package' } : undefined,
    );
    onLoad({ filter: /./, namespace: 'package' }, ({ path }) => ({
      contents: `module.exports = require('${path}');`,
      resolveDir: built('..'),
    }));
  },
};

const asModule: BuildOptions = {
  format: 'esm',
  banner: { js: "const require = (await import('node:module')).createRequire(import.meta.url);" },
};
const asCommonJs: BuildOptions = { format: 'cjs', ...ownUrlInCommonJs };

/** Resolves with the files that the bundle contains. */
async function bundle(entry: string, outfile: string, packages: 'bundle' | 'external'): Promise<string[]> {
  const format = outfile.endsWith('.cjs') ? asCommonJs : asModule;
  const { metafile } = await build({
    entryPoints: [entry],
    outfile,
    absWorkingDir: built('..'),
    bundle: true,
    packages,
    platform: 'node',
    ...format,
    define: { ...format.define, ...withoutAddons },
    sourcemap: true,
    sourcesContent: false,
    metafile: true,
    plugins: [requiredPackages, ownUrls(outfile)],
    logLevel: 'warning',
  });
  return Object.keys(metafile.inputs).map((path) => posix.join('dist', path));
}

const inLibrary = await buildLibrary();
const inNodes = await Promise.all([
  bundle(built('../server/serveNode.js'), built('../library/serveNode.cjs'), 'bundle'),
  bundle(built('../server/embedded/threadMain.js'), built('../server/embedded/threadEntry.js'), 'bundle'),
  bundle(built('../server/main.js'), built('serve.js'), 'external'),
  bundle(built('../testing/threadMain.js'), built('../testing/threadEntry.js'), 'external'),
]);
await writeLicences(built('../..'), [...inLibrary, ...inNodes.flat()]);
