/**
 * Checks the paths that are only text, which the compiler misses when a file moves. Many seeded bugs run only in the soak, so without
 * this test a lost target would show late. docs/readme.test.ts checks the links of the manual.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { seededBugs } from './simulation/bugs/table.ts';
import { libraryBugs } from './simulation/library/bugs/table.ts';

/** The compiled test is one folder deeper than its source. */
const root = join(import.meta.dirname, '../');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const exists = (path: string): boolean => existsSync(join(root, path));

const generated = new Set(['node_modules', 'dist', 'results']);
const filesIn = (folder: string): string[] =>
  readdirSync(join(root, folder), { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.') && !generated.has(name))
    .flatMap((entry) => {
      const path = posix.join(folder, entry.name);
      return entry.isDirectory() ? filesIn(path) : [path];
    });

const product = [
  'protocol',
  'database',
  'api',
  'actors',
  'transport',
  'storage',
  'diagnosis',
  'http',
  'server',
  'command',
  'client',
  'testing',
];
const sources = [...product, 'ui', 'scripts', 'tools', 'test'].flatMap(filesIn).filter((path) => /\.tsx?$/.test(path));

/** A path may start at the file's own folder, at any folder above that, or at actors/. */
function missingPaths(file: string, text: string): string[] {
  const folders = file.split('/').map((_, depth, parts) => parts.slice(0, depth).join('/'));
  return [...text.matchAll(/(?<![\w/.*<>-])[\w.-]+(?:\/[\w.-]+)+\.tsx?\b/g)]
    .map(([path]) => path)
    .filter((path) => ![...folders, 'actors'].some((folder) => exists(posix.join(folder, path))))
    .map((path) => `${file}: ${path} does not exist`);
}

const Paths = suite('paths in text');

Paths('name a module and its replacement for every seeded bug in the tables', () => {
  const named = [
    ...seededBugs.flatMap(({ file, replaces, alsoReplaces }) => [
      `test/simulation/bugs/${file}`,
      replaces,
      ...alsoReplaces.flatMap((other) => [`test/simulation/bugs/${file}.${posix.basename(other)}`, other]),
    ]),
    ...libraryBugs.flatMap(({ file, replaces }) => [`test/simulation/library/bugs/${file}`, replaces]),
  ];
  assert.equal(
    named.filter((module) => !exists(`${module}.ts`)),
    [],
  );
});

Paths('name a module for every seeded bug that a test lists itself', () => {
  const target = new RegExp(`'((?:${product.join('|')})/[\\w/]+?)(?:\\.ts)?'`, 'g');
  const named = sources
    .filter((file) => /\bwithReplaced\(|\breplaces:/.test(read(file)))
    .flatMap((file) => [...read(file).matchAll(target)].map(([, module]) => module));
  assert.ok(named.includes('client/connection/sickNodes'));
  assert.equal(
    named.filter((module) => !exists(`${module}.ts`)),
    [],
  );
});

Paths('lead to a file from every comment', () => {
  const commentsOf = (file: string): string => (read(file).match(/^\s*(?:\/\/|\/\*|\*) ?.*/gm) ?? []).join('\n');
  assert.equal(
    sources.flatMap((file) => missingPaths(file, commentsOf(file))),
    [],
  );
  assert.equal(
    missingPaths('http/load/x.ts', 'See ../server.ts, api/call.ts, protocol/epoch.ts and answer/errors.ts.'),
    ['http/load/x.ts: answer/errors.ts does not exist'],
  );
});

Paths('lead to a file from the pages on internals, and from the report', () => {
  const internals = filesIn('docs').filter((page) => page.endsWith('.md') && read(page).includes('*Internals*'));
  const report = filesIn('report').filter((file) => /\.(?:tex|md)$/.test(file));
  assert.ok(internals.includes('docs/how-it-works.md'));
  assert.equal(
    ['CONTRIBUTING.md', ...internals, ...report].flatMap((page) => missingPaths(page, read(page))),
    [],
  );
});

Paths('lead to a test from every saved time', () => {
  const timed = [...read('scripts/test/times.json').matchAll(/"(test\/[^"]+)"/g)].map(([, file = '']) => file);
  assert.ok(timed.length > 0);
  assert.equal(
    timed.filter((file) => !exists(file)),
    [],
  );
});

Paths.run();
