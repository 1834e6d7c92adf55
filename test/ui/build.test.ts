/** The built dashboard: its size, the files it references, and that it opens. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { aCluster, aHello, aMessage, aView, builtPage, fakeFeed, seen } from '../support/fakeFeed.ts';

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
  for (const name of assets) assert.match(name, /-[A-Z0-9]{8}\.(?:js|css)$/);
  assert.not.match(page, /https?:|\bsrc="\/\//);
  for (const name of assets.filter((one) => one.endsWith('.css'))) {
    assert.not.match(readFileSync(join(folder, 'assets', name), 'utf8'), /url\((?!["']?data:)/);
  }
});

Built('is complete in the folder that nodes serve it from', () => {
  const served = fileURLToPath(new URL('../../ui/', import.meta.url));
  assert.equal(readdirSync(join(served, 'assets')), assets);
});

const opens = hasBrowser() ? Built : Built.skip;
opens('opens in a browser, and shows a message as plain text', async () => {
  const content = '<img src=x onerror="document.title=1">';
  const nodeUrls = { 8002: 'http://two.example:8002' };
  const feed = await fakeFeed(
    aHello({ nodeUrls, history: { messages: [aMessage(1, { content })], points: [[1, 2, 3, 4]] } }),
  );
  try {
    await inBrowser(async (browser) => {
      const visit = await visitOf(browser, `${feed.url}?lang=en`);
      await visit.page.getByText(content).waitFor();
      const others = visit.page.locator('.nodes a');
      assert.equal(await others.allInnerTexts(), ['8002'], 'a node whose address is not known is no link');
      assert.is(await others.getAttribute('href'), 'http://two.example:8002/dashboard#overview');
      await visit.page.locator('.picture canvas').first().waitFor();
      assert.is(await visit.page.title(), '8001 · distributed-log');
      assert.equal(visit.faults, []);
      await visit.close();
    });
  } finally {
    await feed.close();
  }
});

opens('shows voters, learners and their progress, and the command that an operator should run next', async () => {
  const feed = await fakeFeed();
  try {
    await inBrowser(async (browser) => {
      const { page, faults, close } = await visitOf(browser, `${feed.url}?lang=en#cluster`);
      await page.getByText('as seen by node 8001').waitFor();
      const rows = await page.locator('.membership tbody tr').allInnerTexts();
      assert.equal(
        rows.map((row) => row.replace(/\s+/g, ' ')),
        [
          '8001 voter 0.4.0 ● this node 0 2 GB, 8 GB free 10.0.0.1:9001',
          '8002 voter unknown ✕ not from 8001 unknown unknown unknown',
          '8003 ★ leader 0.4.0 ● yes 0 2 GB, 8 GB free 10.0.0.3:9001',
          '8004 learner 0.4.0 ● yes 50% 45,100 behind 2 GB, 8 GB free 10.0.0.4:9001',
        ],
      );
      await page.getByText('distributed-log voters 8001,8003,8004').waitFor();
      const rescue = { firstId: 50_001, nextId: 1_000_000_000, physicalSeconds: 1.8e9 };
      feed.cluster = { ...aCluster, nodes: aCluster.nodes.slice(0, 3), rescue };
      await page.getByText('8001 cannot reach voter 8002. Start it with its original data folder.').waitFor();
      await page.getByText(/on 2027-01-15 .*: acknowledged messages from id 50,001 onward may be lost/).waitFor();
      await page.getByText('There is no archive.').waitFor();
      const archive = { timeline: 'a-b', firstId: 1, seconds: 90 * 86_400 };
      feed.cluster = { ...aCluster, firstId: 2001, keep: { bytes: 125e9, seconds: 30 }, archive };
      const uploads = { lagSeconds: 75, error: { kind: 'unavailable', message: 'no bucket' } } as const;
      const status = { archive: uploads, blockedTrim: { cause: 'noRoom', streamId: 7 } } as const;
      feed.tick({ views: [seen(aView(8001)), seen(aView(8003, { status }))] });
      for (const text of [
        'older than 30 sec or fall outside the newest 125 GB',
        'begins at id 2,001. It takes up to 2 GB',
        'Trimming is blocked',
        'the leader is not uploading',
        'The archive begins at id 1, and keeps at least the last 90 days.',
        'a-b is 75 sec behind',
        'The leader cannot upload: no bucket',
        'ARCHIVE_URL is missing on 8001',
      ])
        await page.getByText(text).waitFor();
      feed.cluster = { ...aCluster, nodes: aCluster.nodes.map((node) => ({ ...node, isUp: node.id === 8001 })) };
      await page.getByText(/cannot reach a majority of the voters.*distributed-log rescue FOLDER/).waitFor();
      assert.equal(faults, []);
      await close();
    });
  } finally {
    await feed.close();
  }
});

Built.run();
