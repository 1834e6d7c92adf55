/** Finds the files of the installed package, also when this code runs inside an application's bundle. */
import { existsSync } from 'node:fs';
import Module from 'node:module';
import { dirname, join, resolve } from 'node:path';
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
export function packageFile(relativePath: string): string {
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
      'Install the whole package where the program runs, and mark it as external: `--external:distributed-log` in esbuild, ' +
      "`externals` in webpack, or `serverExternalPackages: ['distributed-log']` in Next.js. " +
      "A build that copies only some files of a package, such as Next's `output: 'standalone'`, cannot run a node.",
  );
}

/** Loads a CommonJS file of the installed package. No bundler follows this call. */
export function requirePackageFile(relativePath: string): unknown {
  const path = packageFile(relativePath);
  return requireFrom(path)(path);
}
