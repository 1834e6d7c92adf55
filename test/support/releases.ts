/** Locates the node script of the current build, or of an earlier release that `npm run keep` saved in test/releases/. */
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { gunzipSync } from 'node:zlib';

const folder = fileURLToPath(new URL('../../../test/releases/', import.meta.url));
const built = (path: string): string => fileURLToPath(new URL(`../../scripts/${path}`, import.meta.url));

/** The versions of the kept releases, oldest first. */
export const keptReleases: readonly string[] = readdirSync(folder)
  .filter((name) => /^[\d.]+mjs$/.test(name))
  .map((name) => name.slice(0, -'.mjs'.length))
  .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));

/** The newest kept release. */
export const lastRelease = keptReleases.at(-1) as string;

/** The release that the benchmarks' targets and the published figures (docs/speed.md) compare the current build with. */
export const baselineRelease = '0.10.0';
export const baselineReleaseCommit = 'c5cc2f80';

/** Stands for the current build as separate modules, which a preloaded script can patch and a profile can tell apart. */
export const unbundled = 'unbundled';

/** The script of the given release, or of the current build if none is given. */
export function nodeScript(release?: string): string {
  if (release === undefined) return built('serve.js');
  return release === unbundled ? built('../server/main.js') : `${folder}${release}.mjs`;
}

/** The library of a kept release, from 0.8.0 on. That of 0.8.0 lacks much of what the type has, such as workflows and timers. */
export const libraryOf = (
  release: string,
): Promise<typeof import('../../client/node.ts') & typeof import('../../client/xstate.ts')> =>
  import(pathToFileURL(`${folder}library-${release}.mjs`).href);

const embeddedFileOf = (release: string): string => `${folder}embedded-${release}.json.gz`;

/** The kept releases that have `openLog`. */
export const embeddedReleases = keptReleases.filter((release) => existsSync(embeddedFileOf(release)));

/** Unpacks a release's `openLog` below this folder, with the current dependencies. Returns the URL of the module that exports it. */
export function unpackEmbedded(release: string, parent: string): URL {
  const root = join(parent, `package-${release}`);
  const files: Record<string, string> = JSON.parse(String(gunzipSync(readFileSync(embeddedFileOf(release)))));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  symlinkSync(join(folder, '..', '..', 'node_modules'), join(root, 'node_modules'), 'junction');
  return pathToFileURL(join(root, 'dist', 'library', 'index.mjs'));
}
