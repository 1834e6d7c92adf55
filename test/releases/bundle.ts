/** Bundles the node and the library of a built checkout, each into one file. The node's includes its dependencies and their licences. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
}
const manifestOf = (folder: string): Manifest =>
  JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Manifest;

/** The licence notices of these packages. A text that several share appears only once. */
function licences(folders: readonly string[]): string {
  const owners = new Map<string, Set<string>>();
  for (const folder of folders) {
    const { name, version, license = '' } = manifestOf(folder);
    const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
    const lines =
      file === undefined
        ? [license]
        : readFileSync(join(folder, file), 'utf8')
            .trim()
            .split(/\s*\n\s*/);
    const isOwner = (line: string): boolean => /^copyright (?:\(c\)|\d)/i.test(line);
    const text = lines.filter((line) => !isOwner(line)).join(' ');
    const owner = [`${name} ${version}`, ...lines.filter(isOwner)].join(', ');
    owners.set(text, new Set(owners.get(text)).add(owner));
  }
  return [...owners].map(([text, names]) => `${[...names].join('\n')}\n\n${text}\n`).join('\n');
}

/** Writes VERSION.mjs into this folder and returns its path. */
export async function bundleNode(checkout: string, folder: string): Promise<string> {
  const { version } = manifestOf(checkout);
  const { metafile, outputFiles } = await build({
    entryPoints: [join(checkout, 'server', 'main.ts')],
    absWorkingDir: checkout,
    bundle: true,
    minify: true,
    legalComments: 'none',
    platform: 'node',
    format: 'esm',
    // CommonJS packages call `require`.
    banner: { js: "import { createRequire } from 'node:module';\nconst require = createRequire(import.meta.url);" },
    // Optional dependencies, which the packages can do without.
    external: ['dtrace-provider', 'mv', 'safe-json-stringify', 'bufferutil', 'utf-8-validate'],
    metafile: true,
    write: false,
  });
  const packages = Object.keys(metafile.inputs).flatMap(
    (path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? [],
  );
  const owned = licences([...new Set(packages)].sort().map((path) => join(checkout, path)));
  const file = join(folder, `${version}.mjs`);
  writeFileSync(file, `${outputFiles[0]?.text}/*\n${owned}*/\n`);
  return file;
}

/** Writes library-VERSION.mjs into this folder and returns its path. It exports the client, the workflows and the steps, and imports its packages. */
export async function bundleLibrary(checkout: string, folder: string): Promise<string> {
  const outfile = join(folder, `library-${manifestOf(checkout).version}.mjs`);
  const contents = "export * from './node.ts'; export * from './xstate.ts'; export * from './steps/index.ts';";
  await build({
    stdin: { contents, resolveDir: join(checkout, 'client') },
    bundle: true,
    minify: true,
    keepNames: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    outfile,
  });
  return outfile;
}

/**
 * Writes embedded-VERSION.json.gz into this folder and returns its path. It holds the files of the package that `openLog` needs, by
 * their paths. They stay as they were built, because the library finds its node as a file of the package.
 */
export async function keepEmbedded(checkout: string, folder: string): Promise<string> {
  const modules = readdirSync(join(checkout, 'dist', 'library')).filter((name) =>
    /^(?:index|client|chunk-.*)\.mjs$/.test(name),
  );
  const threadEntry = 'dist/server/embedded/threadEntry.js';
  const paths = ['package.json', threadEntry, ...[...modules, 'serveNode.cjs'].map((name) => `dist/library/${name}`)];
  const files = Object.fromEntries(paths.map((path) => [path, readFileSync(join(checkout, path), 'utf8')]));
  const file = join(folder, `embedded-${manifestOf(checkout).version}.json.gz`);
  writeFileSync(file, gzipSync(JSON.stringify(files), { level: 9 }));
  return file;
}
