/** Locates the node script of the current build, or of an earlier release that `npm run keep` saved in test/releases/. */
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gunzipSync } from 'node:zlib';

const folder = join(import.meta.dirname, '../../test/releases/');
const root = join(import.meta.dirname, '../..');

/** The newest kept release. Its nodes and its library must work beside the current ones. */
export const lastRelease = readdirSync(folder)
  .filter((name) => /^[\d.]+mjs$/.test(name))
  .map((name) => name.slice(0, -'.mjs'.length))
  .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
  .at(-1) as string;

/** The newest release that lacks the floor format. Its node and its `openLog` are kept, for the tests of how it is refused. */
export const refusedRelease = '0.12.0';

/** The script of the given release, or of the current build if none is given. */
export function nodeScript(release?: string): string {
  if (release !== undefined) return `${folder}${release}.mjs`;
  // The bundle starts sooner, and is what users run. But it is known to be current only if an npm script has just built it.
  const isBundled = process.env.DLOG_BUILT !== undefined;
  return join(root, isBundled ? 'dist/scripts/serve.js' : 'scripts/serve.ts');
}

type KeptLibrary = typeof import('../../client/node.ts') &
  typeof import('../../client/xstate.ts') &
  typeof import('../../client/steps/index.ts');

/** The client, the workflows and the steps of a kept release. */
export const libraryOf = (release: string): Promise<KeptLibrary> =>
  import(pathToFileURL(`${folder}library-${release}.mjs`).href);

/** Unpacks a release's `openLog` below this folder, with the current dependencies. Returns the URL of the module that exports it. */
export function unpackEmbedded(release: string, parent: string): URL {
  const unpacked = join(parent, `package-${release}`);
  const packed = readFileSync(`${folder}embedded-${release}.json.gz`);
  const files: Record<string, string> = JSON.parse(String(gunzipSync(packed)));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(unpacked, path)), { recursive: true });
    writeFileSync(join(unpacked, path), text);
  }
  symlinkSync(join(root, 'node_modules'), join(unpacked, 'node_modules'), 'junction');
  return pathToFileURL(join(unpacked, 'dist', 'library', 'index.mjs'));
}
