/** The built dashboard: its size, and the files that it references. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { builtPage } from '../support/fakeFeed.ts';

const folder = builtPage();
const page = readFileSync(join(folder, 'index.html'), 'utf8');
const assets = readdirSync(join(folder, 'assets'));
const zipped = (path: string): number => gzipSync(readFileSync(join(folder, path))).length;

/** The files that the browser fetches for a page: the named ones and their static imports, transitively. */
function filesOf(names: readonly string[]): readonly string[] {
  const found = new Set<string>();
  const visit = (name: string): void => {
    if (found.has(name)) return;
    found.add(name);
    const source = readFileSync(join(folder, 'assets', name), 'utf8');
    for (const [, next = ''] of source.matchAll(/\b(?:from|import)\s*"\.\/([\w.-]+\.js)"/g)) visit(next);
  };
  for (const name of names) visit(name);
  return [...found];
}

const Built = suite('built dashboard');

Built('needs at most 60 kB for its first page, compressed', () => {
  // A disabled link is not fetched until another page is shown.
  const now = page.replace(/<link [^>]*\bdisabled\b[^>]*>/, '');
  const named = [...now.matchAll(/\/dashboard\/assets\/([\w.-]+)/g)].map(([, name = '']) => name);
  const main = named.find((name) => name.startsWith('main-')) as string;
  assert.equal(
    [...named].sort(),
    [...filesOf([main]), named.find((name) => name.endsWith('.css'))].sort(),
    'all at once',
  );
  const overview = assets.find((name) => {
    const source = readFileSync(join(folder, 'assets', name), 'utf8');
    return name.endsWith('.js') && / as OverviewPage\b/.test(source);
  });
  assert.ok(overview);
  const chart = assets.find((name) => name.startsWith('uPlot')) as string;
  const first = filesOf([...named, overview as string, chart]);
  const bytes =
    zipped('index.html') + zipped('icon.svg') + first.reduce((sum, name) => sum + zipped(`assets/${name}`), 0);
  assert.ok(bytes > 20_000 && bytes <= 60_000, `${bytes} bytes: ${first}`);
});

Built('has content hashes in all asset names, and references no external URL', () => {
  for (const name of assets) assert.match(name, /-[A-Z0-9]{8}\.(?:js|css)$|^\.npmignore$/);
  assert.not.match(page, /https?:|\bsrc="\/\//);
  for (const name of assets.filter((one) => one.endsWith('.css'))) {
    assert.not.match(readFileSync(join(folder, 'assets', name), 'utf8'), /url\((?!["']?data:)/);
  }
});

Built('is complete in the folder that nodes serve it from', () => {
  const served = builtPage();
  assert.equal(readdirSync(join(served, 'assets')), assets);
});

Built.run();
