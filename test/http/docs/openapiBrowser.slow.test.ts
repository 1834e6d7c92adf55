/** The /docs page in a real browser. It must be complete, readable and accessible at every width and in both themes. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { accessibilityViolations, clippedTexts, hasBrowser, inBrowser, visitOf } from '../../support/browser.ts';
import { anHttpWorld } from '../../support/httpWorld.ts';
import { heavy } from '../../support/seeds.ts';
import { untilTrue } from '../../support/waiting.ts';
import { judgeDocs } from './looks.ts';

const Browser = suite('docs in a browser');
const test = hasBrowser() ? Browser : Browser.skip;

heavy(test)('is accessible and unclipped in each language, width and theme', async () => {
  await judgeDocs({ width: 390, colorScheme: 'dark', locale: 'es-MX' }, 'sample');
  await judgeDocs({ width: 1280, colorScheme: 'light', locale: 'en-GB' }, 'sample');
});

test('works by keyboard: the first tab stop skips the table of contents, and links reach their targets', async () => {
  const world = await anHttpWorld();
  try {
    await inBrowser(async (browser) => {
      const { page, faults, close } = await visitOf(browser, `${world.url}/docs?lang=en`);
      await page.keyboard.press('Tab');
      const focus = `({ is: document.activeElement.className, top: document.activeElement.getBoundingClientRect().top })`;
      const { is, top } = await page.evaluate<{ is: string; top: number }>(focus);
      assert.is(is, 'skip');
      assert.ok(top >= 0);
      await page.keyboard.press('Enter');
      assert.is(await page.evaluate('document.activeElement.id'), 'calls');
      await page.getByRole('navigation', { name: 'Contents' }).getByRole('link', { name: 'Get one message' }).click();
      await page.waitForURL(/#getMessage$/);
      const place = await page.evaluate<number>("document.getElementById('getMessage').getBoundingClientRect().top");
      assert.ok(place >= 0 && place < 450, `it is at ${place}`);
      await page.getByRole('link', { name: 'Español' }).click();
      await page.waitForURL(/lang=es/);
      assert.is(await page.title(), 'API HTTP de distributed-log');
      assert.equal(faults, []);
      await close();
    });
  } finally {
    await world.stop();
  }
});

heavy(test)('has checks that detect clipped and overflowing text, foreign requests and script errors', async () => {
  const world = await anHttpWorld();
  try {
    await inBrowser(async (browser) => {
      const { page, faults, close } = await visitOf(browser, `${world.url}/docs`, { width: 390, bypassCSP: true });
      await page.evaluate(`document.body.insertAdjacentHTML('beforeend',
        '<div style="width:3rem;overflow:hidden;white-space:nowrap">much too long for it</div><p style="white-space:nowrap;width:2000px;text-align:right">far out</p>')`);
      const found = await clippedTexts(page);
      assert.equal(found, ['hidden by <div>: much too long for it', 'out of the page: far out']);
      await page.evaluate(
        `new Promise((go) => { const image = new Image(); image.onerror = go; image.src = 'http://127.0.0.1:9/x.png'; })`,
      );
      await page.evaluate(`new Promise((go) => setTimeout(() => { setTimeout(go); throw new Error('planted'); }))`);
      for (const planted of ['foreign: http://127.0.0.1:9/x.png', 'script: planted'])
        await untilTrue(planted, () => faults.includes(planted)).catch(() => assert.unreachable(faults.join('; ')));
      await page.evaluate(
        `document.body.insertAdjacentHTML('beforeend', '<p id="pale" style="color:#999;background:#aaa">pale</p>')`,
      );
      assert.match((await accessibilityViolations(page, '#pale')).join(), /^color-contrast: <p id="pale"/);
      await close();
    });
  } finally {
    await world.stop();
  }
});
Browser.run();
