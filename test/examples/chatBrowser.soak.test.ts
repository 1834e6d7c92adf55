/** The chat example in Chromium, run as `npm run example` runs it. Set SCREENSHOTS to a folder to see how it looks. */
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { NodeClient } from '../../command/localCluster/nodeClient.ts';
import { accessibilityViolations, clippedTexts, hasBrowser, inBrowser } from '../support/browser.ts';
import { until } from '../support/waiting.ts';
import { withExample } from './runner.ts';

const Chat = suite('the chat example');
const test = hasBrowser() ? Chat : Chat.skip;

const urlOf = (port: number): string => `http://127.0.0.1:${port}`;
const textsOf = (page: Page): Promise<string[]> => page.locator('article p').allTextContents();
const numbered = (word: string, count: number): string[] => Array.from({ length: count }, (_, i) => `${word} ${i}`);

const shown = (page: Page, count: number): Promise<string[]> =>
  until(`${count} messages`, async () => {
    const texts = await textsOf(page);
    return texts.length >= count ? texts : undefined;
  });

async function say(page: Page, ...texts: readonly string[]): Promise<void> {
  for (const text of texts) {
    await page.getByLabel('Message').fill(text);
    await page.keyboard.press('Enter');
  }
}

/** Opens the chat at one node. The others do not answer the client's first health check, so that it prefers this one. */
async function visit(browser: Browser, site: string, name: string, port: number, errors: Error[]): Promise<Page> {
  const page = await (await browser.newContext({ viewport: { width: 1000, height: 700 } })).newPage();
  page.setDefaultTimeout(60_000);
  page.on('pageerror', (error) => errors.push(error));
  await page.route(
    (url) => url.pathname === '/health' && url.port !== `${port}`,
    (route) => route.abort(),
  );
  await page.goto(site);
  await shown(page, 1);
  await page.unrouteAll();
  await page.getByText(`via 127.0.0.1:${port}`).waitFor();
  await page.getByLabel('Your name').fill(name);
  return page;
}

/** Both people type at once. Both pages must then show each message once, in one order that keeps each person's own. */
async function talk(ana: Page, ben: Page, topic: string): Promise<void> {
  const before = (await textsOf(ana)).length;
  const [fromAna, fromBen] = [numbered(`Ana on ${topic}`, 4), numbered(`Ben on ${topic}`, 4)];
  await Promise.all([say(ana, ...fromAna), say(ben, ...fromBen)]);
  const texts = await shown(ana, before + 8);
  assert.equal(await shown(ben, before + 8), texts);
  const by = (name: string): string[] => texts.slice(before).filter((text) => text.startsWith(name));
  assert.equal([by('Ana'), by('Ben')], [fromAna, fromBen]);
}

async function checkLooks(page: Page): Promise<void> {
  for (const [colorScheme, width] of [
    ['light', 1000],
    ['dark', 390],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 700 });
    const folder = process.env.SCREENSHOTS;
    if (folder) await page.screenshot({ path: join(folder, `chat-${colorScheme}-${width}.png`) });
    assert.equal(await accessibilityViolations(page), []);
    assert.equal(await clippedTexts(page), []);
    assert.ok(
      await page.evaluate('[...document.querySelectorAll("html, main")].every((e) => e.scrollWidth <= innerWidth)'),
    );
  }
}

test('shows one order at two nodes, survives the loss of one, scrolls back, and ends on Ctrl-C', () =>
  withExample('chat', async ({ says, child, ends, text }, ports) => {
    const [, site = ''] = await says(/Open in two windows: +(\S+)\n/);
    const [first, , last] = ports as [number, number, number];
    const errors: Error[] = [];
    await inBrowser(async (browser) => {
      const ana = await visit(browser, site, 'Ana', last, errors);
      const ben = await visit(browser, site, '<i>Ben</i>', first, errors);
      await talk(ana, ben, 'tea');

      // Ana's node is also the preferred leader.
      assert.is(
        await new NodeClient(first, urlOf(first)).chaos('POST /kill', { body: { node: last, ms: 300_000 } }),
        undefined,
      );
      await ana.getByText(new RegExp(`via 127.0.0.1:(?!${last})`)).waitFor();
      await talk(ana, ben, 'coffee');

      const awkward = ['<img src="x" onerror="document.title = 1"> &amp; <b>bold</b>', 'long'.repeat(40)];
      await say(ben, '   ', ...awkward);
      assert.equal((await shown(ana, 19)).slice(17), awkward);
      assert.is(await ana.locator('article b').last().textContent(), '<i>Ben</i>');
      assert.is(await ana.locator('article img, article i, article p *').count(), 0);
      await checkLooks(ana);

      const history = numbered('Earlier', 70);
      const log = connect(urlOf(first));
      await log.stream('chat/tea').append(history.map((text) => ({ name: 'Cai', text, sentAt: Date.now() })));
      await log.close();
      await ben.getByRole('link', { name: '#tea' }).click();
      await ben.getByRole('heading', { name: '#tea' }).waitFor();
      assert.equal(await shown(ben, 30), history.slice(-30));
      await ben.evaluate('older.click(), older.click()'); // A quick second click must not load the same page again.
      assert.equal(await shown(ben, 70), history);
      assert.not.ok(await ben.getByText('Show older messages').isVisible());
      await say(ben, 'Only in this room');
      assert.equal(await shown(ben, 71), [...history, 'Only in this room']);
      assert.is((await textsOf(ana)).length, 19);
      for (const page of [ana, ben]) assert.is(await page.textContent('#problem'), '');
    });
    assert.equal(errors, []);
    child.kill('SIGINT');
    assert.is(await ends(), 130, text());
  }));

Chat.run();
