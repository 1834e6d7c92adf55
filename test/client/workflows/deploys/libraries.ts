/** The parts of a library that decide and record steps: the current ones, and those of 0.10.0. */
import { readFileSync } from 'node:fs';
import { foldWith } from '../../../../client/workflows/fold.ts';
import { History } from '../../../../client/workflows/history.ts';

export interface Library {
  readonly foldWith: typeof foldWith;
  readonly History: typeof History;
}

export const today: Library = { foldWith, History };

/** The kept bundle does not export these. It never changes, so we can export them by their minified names. */
export async function loadOldLibrary(): Promise<Library> {
  const bundle = readFileSync(new URL('../../../../../test/releases/library-0.10.0.mjs', import.meta.url), 'utf8');
  // A module that is loaded from a text can import packages only by their URLs.
  const located = bundle.replace(/from"(ws|xstate|devalue)"/g, (_, name) => `from"${import.meta.resolve(name)}"`);
  return import(
    `data:text/javascript;base64,${Buffer.from(`${located}\nexport { Vi as foldWith, Qt as History };`).toString('base64')}`
  );
}
