/** Reads the project's sources as text, and finds their imports. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

export interface Source {
  /** The path from the project's root. */
  readonly file: string;
  readonly text: string;
}

/** The folder that holds package.json. This file is built into <outDir>/test/imports/. */
const root = join(import.meta.dirname, '../..');

export function sourcesIn(folder: string): Source[] {
  if (!existsSync(join(root, folder))) return [];
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const file = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : sourcesIn(file);
    return /\.(?:tsx?|mjs|js)$/.test(entry.name) ? [{ file, text: readFileSync(join(root, file), 'utf8') }] : [];
  });
}

export const withoutComments = (source: string): string =>
  source.replace(/\/\*[\s\S]*?\*\//g, ' ').replace(/(^|[\s;,{}()])\/\/.*$/gm, '$1');
export const withoutTypeImports = (source: string): string =>
  withoutComments(source).replace(/\b(?:import|export)\s+type\b[^'"]*?\bfrom\s*['"][^'"]+['"]/g, ' ');
/** Strips comments and strings. Expressions inside template literals are stripped too, which is good enough here. */
export const withoutText = (source: string): string =>
  withoutComments(source).replace(/'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`/g, "''");

/** The modules that a source file imports, including type-only imports. */
export function importsOf(source: string): string[] {
  const named = /(?:^|[\n;}])\s*(?:import|export)\b[^'"`;]*?\bfrom\s*['"]([^'"]+)['"]/g;
  const bare = /(?:^|[\n;}])\s*import\s*['"]([^'"]+)['"]/g;
  const called = /\bimport\s*\(\s*['"]([^'"]+)['"]/g;
  const code = withoutComments(source);
  return [named, bare, called].flatMap((pattern) => [...code.matchAll(pattern)].map(([, name = '']) => name));
}

/** Like `importsOf`, but gives each relative import as a path from the project's root. */
export const importedBy = (file: string, source: string): string[] =>
  importsOf(source).map((name) => (name.startsWith('.') ? posix.join(posix.dirname(file), name) : name));

/** The folder that holds the file directly, with its trailing slash. */
export const folderOf = (file: string): string => `${posix.dirname(file)}/`;

/** Finds import cycles, including type-only imports. Each is returned as a path. */
export function circlesIn(files: readonly Source[]): string[] {
  const imports = new Map(files.map(({ file, text }) => [file, importedBy(file, text)]));
  const done = new Set<string>();
  const found: string[] = [];
  const follow = (file: string, way: readonly string[]): void => {
    const since = way.indexOf(file);
    if (since >= 0) found.push([...way.slice(since), file].join(' > '));
    if (since >= 0 || done.has(file)) return;
    for (const next of imports.get(file) ?? []) follow(next, [...way, file]);
    done.add(file);
  };
  for (const file of imports.keys()) follow(file, []);
  return found;
}
