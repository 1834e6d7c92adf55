/**
 * `node scripts/build/main.ts [PART …]` builds these parts into `dist/`, or all of them. Everything else runs from its sources.
 *
 * `dist/` holds exactly what the package ships. The image needs only the dashboard and the programs.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { buildPage } from './dashboard.ts';
import { buildDeclarations } from './declarations.ts';
import { dist } from './folders.ts';
import { buildLibrary } from './library.ts';
import { writeLicences } from './licences.ts';
import { buildPrograms } from './programs.ts';

/** A part resolves with the files that it has bundled, if they need a notice of their licence. */
const parts: Readonly<Record<string, () => Promise<readonly string[]>>> = {
  dashboard: () => buildPage(join(dist, 'ui')).then(() => []),
  programs: buildPrograms,
  library: buildLibrary,
  declarations: () => buildDeclarations().then(() => []),
};

const wanted = process.argv.slice(2);
const unknown = wanted.find((name) => !Object.hasOwn(parts, name));
if (unknown) throw new Error(`there is no part "${unknown}": choose from ${Object.keys(parts).join(', ')}`);

if (wanted.length === 0) await rm(dist, { recursive: true, force: true });
const chosen = Object.entries(parts).filter(([name]) => wanted.length === 0 || wanted.includes(name));
const bundled = (await Promise.all(chosen.map(([, build]) => build()))).flat();
if (bundled.length > 0) await writeLicences(bundled);
