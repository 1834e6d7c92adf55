/** Collects the examples and the manual's code blocks from a checkout, and keeps them in one file per release. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';

/** The text of each file, by its path in the release. */
export type Files = Readonly<Record<string, string>>;

const keptFolder = join(import.meta.dirname, '../../../test/releases/');
const fileOf = (folder: string, release: string): string => join(folder, `programs-${release}.json.gz`);

const folders = ['docs', 'examples'];

const codeBlocksOf = (page: string): string => page.match(/^```\w*\n.*?^```\n/gms)?.join('\n') ?? '';

function pathsIn(checkout: string): string[] {
  const below = (folder: string): string[] =>
    readdirSync(join(checkout, folder), { recursive: true, encoding: 'utf8' }).map(
      (path) => `${folder}/${path.replaceAll(sep, '/')}`,
    );
  const readmes = readdirSync(checkout).filter((name) => name.startsWith('README.'));
  const isKept = (path: string): boolean => /\.(?:ts|md|html)$/.test(path);
  return [...readmes, ...folders.flatMap(below)].filter(isKept).sort();
}

function collectFiles(checkout: string): Files {
  const entries = pathsIn(checkout).map((path) => {
    const text = readFileSync(join(checkout, path), 'utf8');
    return [path, path.endsWith('.md') ? codeBlocksOf(text) : text];
  });
  return Object.fromEntries(entries);
}

/** Writes programs-VERSION.json.gz into this folder and returns its path. */
export function keepPrograms(checkout: string, folder: string): string {
  const { version } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')) as { readonly version: string };
  const file = fileOf(folder, version);
  writeFileSync(file, gzipSync(JSON.stringify(collectFiles(checkout)), { level: 9 }));
  return file;
}

export const keptFilesOf = (release: string): Files =>
  JSON.parse(gunzipSync(readFileSync(fileOf(keptFolder, release))).toString()) as Files;
