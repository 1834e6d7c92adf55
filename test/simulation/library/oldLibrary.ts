/** Loads the library of a release so that it runs on a simulated runtime. */
import { readFileSync } from 'node:fs';
import { LogError } from '../../../client/common/errors.ts';
import type { connectIn } from '../../../client/session/full.ts';
import type { workflows } from '../../../client/xstate.ts';

/** The kept bundles do not export `connectIn`. They never change, so we can export it by its minified name. */
const minifiedNames = { '0.10.0': 'yi', '0.11.0': 'Bc', '0.12.0': 'Mh' };
type Release = keyof typeof minifiedNames;

export interface Library {
  readonly release: Release;
  readonly connectIn: typeof connectIn;
  readonly workflows: typeof workflows;
}

const loading: Partial<Record<Release, Promise<Library>>> = {};

export function loadOldLibrary(release: Release): Promise<Library> {
  loading[release] ??= load(release);
  return loading[release];
}

async function load(release: Release): Promise<Library> {
  const file = `library-${release}.mjs`;
  const bundle = readFileSync(new URL(`../../../../test/releases/${file}`, import.meta.url), 'utf8');
  // A module that is loaded from a text can import packages only by their URLs.
  const located = bundle.replace(/from"(ws|xstate|devalue)"/g, (_, name) => `from"${import.meta.resolve(name)}"`);
  const code = `${located}\nexport { ${minifiedNames[release]} as connectIn };\n//# sourceURL=${file}`;
  const library = await import(`data:text/javascript;base64,${Buffer.from(code).toString('base64')}`);
  // This lets the checks use `instanceof` for the errors of both libraries.
  Object.setPrototypeOf(library.LogError.prototype, LogError.prototype);
  return { ...library, release };
}
