/** Locates the node script of the current build, or of an earlier release that `npm run keep` saved in test/releases/. */
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const folder = fileURLToPath(new URL('../../../test/releases/', import.meta.url));
const today = fileURLToPath(new URL('../../scripts/node/main.js', import.meta.url));

/** The versions of the kept releases. */
export const keptReleases: readonly string[] = readdirSync(folder)
  .filter((name) => name.endsWith('.mjs'))
  .map((name) => name.slice(0, -'.mjs'.length));

/** The script of the given release, or of the current build if none is given. */
export const nodeScript = (release?: string): string => (release === undefined ? today : `${folder}${release}.mjs`);
