/**
 * Selects the files of `dist/` that the package ships: its entry points, and everything that they import.
 *
 * The selection is written as an `.npmignore` in each folder, because `npm pack` and an installation from git both obey those.
 * One file for all of `dist/` would be slow, because npm tries each of its patterns on each path.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { build } from 'esbuild';

/** The code that is loaded by its path, although package.json does not name it. */
const loadedByPath = [
  'dist/command/main.js', // scripts/command.mjs
  'dist/scripts/serve.js', // Images and service units start these two.
  'dist/scripts/health.js',
  'dist/library/serveNode.cjs', // server/serve.ts and both threads
  'dist/server/embedded/threadEntry.js', // server/embedded/sharedNode.ts
  'dist/testing/threadEntry.js', // testing/thread.ts
];

const pathsIn = (value: unknown): string[] =>
  typeof value === 'string' ? [posix.normalize(value)] : Object.values(Object(value)).flatMap(pathsIn);

async function withImportedCode(root: string, entryPoints: string[]): Promise<string[]> {
  const { metafile } = await build({
    entryPoints,
    absWorkingDir: root,
    bundle: true,
    splitting: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    outdir: 'unused',
    entryNames: '[hash]',
    write: false,
    metafile: true,
    logLevel: 'error',
  });
  return Object.keys(metafile.inputs);
}

function withImportedTypes(root: string, entryPoints: readonly string[]): string[] {
  const relativeImport = /(?:\bfrom |\bimport\(?\s*)['"](\.[^'"]+)\.(ts|cjs)['"]/g;
  const files = new Set(entryPoints);
  for (const file of files) {
    for (const [, name, extension] of readFileSync(join(root, file), 'utf8').matchAll(relativeImport))
      files.add(posix.join(posix.dirname(file), `${name}.d.${extension === 'ts' ? 'ts' : 'cts'}`));
  }
  return [...files];
}

function dashboardFiles(root: string): string[] {
  const assets = readdirSync(join(root, 'dist/ui/assets')).map((name) => `assets/${name}`);
  return ['index.html', 'icon.svg', ...assets].map((path) => `dist/ui/${path}`);
}

/** Each folder's file ignores all its entries, except for those that are shipped or contain something that is. */
function writeIgnoreFiles(root: string, shipped: readonly string[]): void {
  const patterns = new Map<string, Set<string>>();
  for (const file of shipped) {
    for (let path = file; path !== 'dist'; path = posix.dirname(path)) {
      const folder = posix.dirname(path);
      patterns.set(folder, (patterns.get(folder) ?? new Set(['/*'])).add(`!/${posix.basename(path)}`));
    }
  }
  for (const [folder, lines] of patterns) writeFileSync(join(root, folder, '.npmignore'), `${[...lines].join('\n')}\n`);
}

export async function selectContents(root: string): Promise<void> {
  const { exports, main, types, typesVersions } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const named = [...new Set(pathsIn([exports, main, types, typesVersions]))];
  const code = named.filter((path) => /\.[cm]?js$/.test(path));
  const declarations = named.filter((path) => /\.d\.c?ts$/.test(path));
  writeIgnoreFiles(root, [
    ...(await withImportedCode(root, [...code, ...loadedByPath])),
    ...withImportedTypes(root, declarations),
    ...dashboardFiles(root),
    'dist/library/LICENSES.txt',
  ]);
}
