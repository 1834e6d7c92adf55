/** Locates the node script of the current build, or of an earlier release that `npm run keep` saved in test/releases/. */
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { gunzipSync } from 'node:zlib';

const folder = fileURLToPath(new URL('../../../test/releases/', import.meta.url));
const built = (path: string): string => fileURLToPath(new URL(`../../scripts/${path}`, import.meta.url));

/** The newest kept release. Its nodes and its library must work beside the current ones. */
export const lastRelease = readdirSync(folder)
  .filter((name) => /^[\d.]+mjs$/.test(name))
  .map((name) => name.slice(0, -'.mjs'.length))
  .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
  .at(-1) as string;

/** The newest release that lacks the floor format. Its node and its `openLog` are kept, for the tests of how it is refused. */
export const refusedRelease = '0.12.0';

/** Stands for the current build as separate modules, which a preloaded script can patch and a profile can tell apart. */
export const unbundled = 'unbundled';

/** The script of the given release, or of the current build if none is given. */
export function nodeScript(release?: string): string {
  if (release === undefined) return built('serve.js');
  return release === unbundled ? built('../server/main.js') : `${folder}${release}.mjs`;
}

type KeptLibrary = typeof import('../../client/node.ts') &
  typeof import('../../client/xstate.ts') &
  typeof import('../../client/steps/index.ts');

/** The client, the workflows and the steps of a kept release. */
export const libraryOf = (release: string): Promise<KeptLibrary> =>
  import(pathToFileURL(`${folder}library-${release}.mjs`).href);

/** Unpacks a release's `openLog` below this folder, with the current dependencies. Returns the URL of the module that exports it. */
export function unpackEmbedded(release: string, parent: string): URL {
  const root = join(parent, `package-${release}`);
  const packed = readFileSync(`${folder}embedded-${release}.json.gz`);
  const files: Record<string, string> = JSON.parse(String(gunzipSync(packed)));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  symlinkSync(join(folder, '..', '..', 'node_modules'), join(root, 'node_modules'), 'junction');
  return pathToFileURL(join(root, 'dist', 'library', 'index.mjs'));
}
