/**
 * The last step of the build. It bundles the node twice, builds the package's exports (library.ts), and selects the files that the
 * package ships (contents.ts).
 *
 * Node.js spends about a millisecond on each ES module that it loads, and a node has several hundred. A bundle halves the time
 * that a restarted node is away.
 *
 * - `dist/scripts/serve.js` is the node's own program. Its dependencies stay outside, so that updating one in an installation
 *   takes effect.
 * - `dist/library/serveNode.cjs` is the node of `serve()`, `openLog()` and the test kit. It contains its dependencies, because an
 *   application's build may copy the file without reading it (server/packageFile.ts).
 *
 * Nothing is minified, so stack traces are readable without the source map.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { dirname, posix, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { selectContents } from './contents.ts';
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

const escaped = (character: string): string => `\\u{${character.codePointAt(0)?.toString(16)}}`;
/** esbuild escapes only code. One typographic quote in a comment makes V8 store the whole source as UTF-16, which loads more slowly. */
const withAsciiComments = (code: string): string =>
  code.replace(/^ *(?:\/\/|\/?\*).*/gm, (comment) => comment.replace(/\P{ASCII}/gu, escaped));

/** Resolves with the files that the bundle contains. */
async function bundle(outfile: string, options: BuildOptions): Promise<string[]> {
  const { metafile } = await build({
    ...options,
    outfile,
    absWorkingDir: built('..'),
    bundle: true,
    platform: 'node',
    define: { ...options.define, ...withoutAddons },
    sourcemap: true,
    sourcesContent: false,
    metafile: true,
    plugins: [requiredPackages, ownUrls(outfile)],
    logLevel: 'warning',
  });
  await writeFile(outfile, withAsciiComments(await readFile(outfile, 'utf8')));
  return Object.keys(metafile.inputs).map((path) => posix.join('dist', path));
}

const inLibrary = await buildLibrary();
const inNodes = await Promise.all([
  bundle(built('serve.js'), { ...asModule, entryPoints: [built('../server/main.js')], packages: 'external' }),
  bundle(built('../library/serveNode.cjs'), { ...asCommonJs, entryPoints: [built('build/libraryNode.js')] }),
]);
await writeLicences(built('../..'), [...inLibrary, ...inNodes.flat()]);
await selectContents(built('../..'));
