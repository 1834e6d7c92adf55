/** Loads the library of 0.10.0 so that it runs on a simulated runtime. */
import { readFileSync } from 'node:fs';
import { LogError } from '../../../client/errors.ts';
import type { connectIn } from '../../../client/full.ts';

export interface Library {
  readonly connectIn: typeof connectIn;
}

const file = 'library-0.10.0.mjs';
let loading: Promise<Library> | undefined;

export function loadOldLibrary(): Promise<Library> {
  loading ??= load();
  return loading;
}

/** The kept bundle does not export `connectIn`. It never changes, so we can export that by its minified name. */
async function load(): Promise<Library> {
  const bundle = readFileSync(new URL(`../../../../test/releases/${file}`, import.meta.url), 'utf8');
  // A module that is loaded from a text can import packages only by their URLs.
  const located = bundle.replace(/from"(ws|xstate|devalue)"/g, (_, name) => `from"${import.meta.resolve(name)}"`);
  const code = `${located}\nexport { yi as connectIn };\n//# sourceURL=${file}`;
  const library = await import(`data:text/javascript;base64,${Buffer.from(code).toString('base64')}`);
  // This lets the checks use `instanceof` for the errors of both libraries.
  Object.setPrototypeOf(library.LogError.prototype, LogError.prototype);
  return library;
}
