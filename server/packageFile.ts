/** Finds the files of the installed package, also when this code runs inside an application's bundle. */
import { existsSync, readFileSync } from 'node:fs';
import Module from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { release } from '../client/copies.ts';

/** Bundlers rewrite the calls of `createRequire` that they recognize, but these must happen at run time. */
const requireFrom: typeof Module.createRequire = Reflect.get(Module, 'createRequire');

/** Returns the folder and the version of the package that this file or URL would import. */
function installedAt(importer: string): { readonly folder: string; readonly version: string } | undefined {
  try {
    const load = requireFrom(importer);
    const manifest = load.resolve('distributed-log/package.json');
    return { folder: dirname(manifest), version: load(manifest).version };
  } catch {
    return undefined; // Nothing is installed there, or a bundler has left no usable URL.
  }
}

/**
 * Returns the absolute path of a file of the package, such as `dist/testing/threadEntry.js`. Throws if it is not installed.
 *
 * A bundler may remove or replace this module's URL, so we also look from the program's main file and from the working directory.
 */
function packageFile(relativePath: string): string {
  let problem = 'the package is not in a node_modules folder that this program can reach';
  for (const importer of [import.meta.url, resolve(process.argv[1] ?? 'index.js'), resolve('index.js')]) {
    const installed = installedAt(importer);
    if (!installed) continue;
    const path = join(installed.folder, relativePath);
    if (installed.version !== release) problem = `${installed.folder} has the version ${installed.version}`;
    else if (existsSync(path)) return path;
    else problem = `${installed.folder} lacks that file`;
  }
  throw new Error(
    `distributed-log ${release} needs its file ${relativePath} to run a node, but ${problem}. A bundle cannot contain a node. ` +
      'Install the package where the program runs, or mark it as external in a build that copies what the program needs: ' +
      "`traceDeps: ['distributed-log']` in Nitro 3, or `serverExternalPackages: ['distributed-log']` in Next.js. " +
      'Other bundlers copy nothing, even with `--external:distributed-log` in esbuild or `externals` in webpack.',
  );
}

/**
 * Nothing calls this. A tracer reads it, to learn which files a deployment needs. It follows only paths that are written out, and
 * they start at `dist/library`, where the build puts this code.
 *
 * `new URL(path, import.meta.url)` would not do, because bundlers move such a file away from the others.
 */
function filesForTracers(): unknown[] {
  return [
    // @vercel/nft, which Nitro and Next.js with webpack use, understands these. Next.js ignores them in a chunk that webpack splits off.
    readFileSync(join(dirname(fileURLToPath(import.meta.url)), '../server/embedded/threadEntry.js')),
    readFileSync(join(dirname(fileURLToPath(import.meta.url)), '../testing/threadEntry.js')),
    readFileSync(join(dirname(fileURLToPath(import.meta.url)), '../library/serveNode.cjs')),
    readFileSync(join(dirname(fileURLToPath(import.meta.url)), '../ui')),
    readFileSync(join(dirname(fileURLToPath(import.meta.url)), '../../package.json')),
    // This keeps the link by which the program finds the package, if pnpm has installed it.
    readFileSync(join(process.cwd(), 'node_modules/distributed-log/package.json')),
    // Turbopack understands only these.
    readFileSync(join(__dirname, '../server/embedded/threadEntry.js')),
    readFileSync(join(__dirname, '../testing/threadEntry.js')),
    readFileSync(join(__dirname, '../library/serveNode.cjs')),
    readFileSync(join(__dirname, '../ui')),
    readFileSync(join(__dirname, '../../package.json')),
  ];
}
// Without a reference to the function, a bundler would remove it before the tracer runs.
Object.assign(packageFile, { filesForTracers });

/** In a checkout, tests and scripts run this very file. In the package, it is part of a bundle. */
const runsFromSources = `${import.meta.url}`.endsWith('/server/packageFile.ts');

/** Returns the path from which to start the program with this source, such as `scripts/serve.ts`. */
export const programFile = (source: string): string =>
  packageFile(runsFromSources ? source : `dist/${source.replace(/\.ts$/, '.js')}`);

/** Loads the module that has `serveNode`. No bundler follows this call. */
export function requireNode(): unknown {
  const path = packageFile(runsFromSources ? 'server/serveNode.ts' : 'dist/library/serveNode.cjs');
  return requireFrom(path)(path);
}
