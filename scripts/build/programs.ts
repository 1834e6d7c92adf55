/**
 * Bundles the programs that are started by their path (`programFile` in server/packageFile.ts). Node.js spends about a millisecond on
 * each module that it loads, and a node has several hundred. So a bundle halves the time that a restarted node is away.
 *
 * - `dist/scripts/serve.js` is the node's own program. Its dependencies stay outside, so that updating one in an installation
 *   takes effect. Only bunyan is inside, because it would bring an optional addon, whose install script makes `pnpm add` fail.
 * - `dist/library/serveNode.cjs` is the node of `serve()`, `openLog()` and the test kit. It contains its dependencies, because an
 *   application's build may copy the file without reading it.
 * - `dist/command/` is the command, with a chunk for each part that it loads on demand.
 *
 * Nothing is minified, so stack traces are readable. Each bundle lies two folders below the package, where the dashboard expects it.
 */
import { join, posix } from 'node:path';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { dist, root, writeOutput } from './folders.ts';
import { ownUrlInCommonJs, withoutAddons } from './library.ts';

/** Loads the dependencies with `require`, because `import` first scans a CommonJS module's source for the names of its exports. */
const requiredPackages: Plugin = {
  name: 'required packages',
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter: /^[@a-z][^:]*$/ }, ({ path, kind }) =>
      kind === 'import-statement' ? { path, namespace: 'package' } : undefined,
    );
    onLoad({ filter: /./, namespace: 'package' }, ({ path }) => ({
      contents: `module.exports = require('${path}');`,
      resolveDir: root,
    }));
  },
};

const asModule: BuildOptions = { format: 'esm', packages: 'external' };
const asCommonJs: BuildOptions = { format: 'cjs', ...ownUrlInCommonJs, plugins: [requiredPackages] };
const withRequire: BuildOptions = {
  banner: { js: "const require = (await import('node:module')).createRequire(import.meta.url);" },
  plugins: [requiredPackages],
};

const withBunyan: BuildOptions = { alias: { bunyan: './node_modules/bunyan/lib/bunyan.js' } };

const escaped = (character: string): string => `\\u{${character.codePointAt(0)?.toString(16)}}`;
/** esbuild escapes only code. One typographic quote in a comment makes V8 store the whole source as UTF-16, which loads more slowly. */
const withAsciiComments = (code: string): string =>
  code.replace(/^ *(?:\/\/|\/?\*).*/gm, (comment) => comment.replace(/\P{ASCII}/gu, escaped));

/** esbuild keeps the doc comments of members, which a running program has no use for. It marks licences with `/*!` instead. */
const withoutDocComments = (code: string): string => code.replace(/^ +\/\*\*(?:[^*]|\*(?!\/))*\*\/\n/gm, '');

/** Resolves with the files that the bundle contains. */
async function bundle(source: string, options: BuildOptions): Promise<string[]> {
  const { metafile, outputFiles } = await build({
    ...options,
    entryPoints: [join(root, source)],
    absWorkingDir: root,
    bundle: true,
    platform: 'node',
    target: 'node26',
    define: { ...options.define, ...withoutAddons },
    write: false,
    metafile: true,
    logLevel: 'warning',
  });
  for (const { path, text } of outputFiles) await writeOutput(path, withAsciiComments(withoutDocComments(text)));
  return Object.keys(metafile.inputs);
}

/** A thread runs its part of the node's bundle, so that the package has that code only once. */
function writeThreadEntry(folder: string, run: string): Promise<void> {
  const nodeBundle = posix.relative(`/${folder}`, '/library/serveNode.cjs');
  const code = `import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);
require('${nodeBundle}').${run}();
`;
  return writeOutput(join(dist, folder, 'threadEntry.js'), code);
}

export async function buildPrograms(): Promise<string[]> {
  await writeThreadEntry('server/embedded', 'runEmbeddedThread');
  await writeThreadEntry('testing', 'runKitThread');
  const contained = await Promise.all([
    bundle('scripts/serve.ts', { ...asModule, ...withRequire, ...withBunyan, outdir: join(dist, 'scripts') }),
    bundle('scripts/health.ts', { ...asModule, outdir: join(dist, 'scripts') }),
    bundle('command/main.ts', { ...asModule, splitting: true, outdir: join(dist, 'command') }),
    bundle('scripts/build/libraryNode.ts', { ...asCommonJs, outfile: join(dist, 'library/serveNode.cjs') }),
  ]);
  return contained.flat();
}
