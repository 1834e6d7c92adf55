/** Runs a script in which the product's modules import a seeded bug instead of the real module (replaceModules.ts). */
import { join, posix } from 'node:path';
import type { SeededBug } from './table.ts';

const root = join(import.meta.dirname, '../../..');

/** Returns Node's arguments for this script. `replacements` gives the seeded bug for each real module. Paths start at the repository. */
export function withReplaced(replacements: ReadonlyMap<string, string>, script: string): string[] {
  const hook = new URL('replaceModules.ts', import.meta.url);
  hook.search = `${new URLSearchParams([...replacements])}`;
  return [`--import=${hook}`, join(root, script)];
}

export function withBug({ file, replaces, alsoReplaces }: SeededBug, script: string): string[] {
  const replacements = new Map([[`${replaces}.ts`, `test/simulation/bugs/${file}.ts`]]);
  for (const other of alsoReplaces)
    replacements.set(`${other}.ts`, `test/simulation/bugs/${file}.${posix.basename(other)}.ts`);
  return withReplaced(replacements, script);
}
