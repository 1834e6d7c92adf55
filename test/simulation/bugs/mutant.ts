/**
 * Copies a built script and all that it imports to a temporary folder. In the copy, the product's modules (`affected`) import a
 * seeded bug instead of the real module. Others are unaffected. A resolve hook could do the same, but on Node 20 it more than
 * doubles the time that the modules take to load.
 */
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { SeededBug } from './table.ts';

export interface Mutant {
  /** The path of the copied script. */
  readonly script: string;
  remove(): void;
}

const built = fileURLToPath(new URL('../../../', import.meta.url));
/** The simulated opening stands in for a module of the product. */
const affected =
  /^(protocol|database|actors|api|http|client|server\/embedded)\/|\/library\/embedded\/embeddedInstance\.js$/;
/** The compiler puts each import on one line. */
const relativeImport = /^((?:import|export) (?:.* from )?)['"](\.[^'"]+)['"];/gm;

/** `script` is relative to dist/. */
export function createMutant({ file, replaces, alsoReplaces }: SeededBug, script: string): Mutant {
  const replacements = new Map([[`${replaces}.js`, `test/simulation/bugs/${file}.js`]]);
  for (const other of alsoReplaces)
    replacements.set(`${other}.js`, `test/simulation/bugs/${file}.${posix.basename(other)}.js`);
  return copyWith(replacements, script);
}

/** `replacements` gives the seeded bug for each real module. All paths are relative to dist/. */
export function copyWith(replacements: ReadonlyMap<string, string>, script: string): Mutant {
  const folder = mkdtempSync(join(tmpdir(), 'mutant-'));
  const dist = join(folder, 'dist');
  copyFileSync(join(built, '..', 'package.json'), join(folder, 'package.json')); // The HTTP layer reads the version there.
  symlinkSync(join(built, '..', 'node_modules'), join(folder, 'node_modules'), 'junction');
  const modules = new Set([script]);
  for (const path of modules) {
    const from = posix.dirname(path);
    const code = readFileSync(join(built, path), 'utf8').replace(
      relativeImport,
      (_, head: string, specifier: string) => {
        const real = posix.join(from, specifier);
        const imported = (affected.test(path) && replacements.get(real)) || real;
        modules.add(imported);
        return `${head}'./${posix.relative(`/${from}`, `/${imported}`)}';`;
      },
    );
    mkdirSync(dirname(join(dist, path)), { recursive: true });
    writeFileSync(join(dist, path), code);
  }
  return { script: join(dist, script), remove: () => rmSync(folder, { recursive: true, maxRetries: 5 }) };
}
