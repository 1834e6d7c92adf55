/** The page of the orders example in Chromium. Set SCREENSHOTS to a folder to see how it looks. */
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { accessibilityViolations, hasBrowser, inBrowser } from '../support/browser.ts';
import { withExample } from './runner.ts';

const Orders = suite('the page of the orders example');
const test = hasBrowser() ? Orders : Orders.skip;

test('shows an order in two windows, ships it after its worker was killed, and cancels another', () =>
  withExample('orders --page', async ({ says, child, ends, text }) => {
    const [, site = '', pid] = await says(/Open in two windows: +(\S+)\n.*kill -9 (\d+)\n/s);
    await inBrowser(async (browser) => {
      const context = await browser.newContext({ viewport: { width: 800, height: 360 } });
      context.setDefaultTimeout(60_000);
      const [first, second] = [await context.newPage(), await context.newPage()];
      await first.goto(site);
      await first.getByText(': unpaid').waitFor();
      await second.goto(first.url());
      await second.getByText(': unpaid').waitFor();

      process.kill(Number(pid), 'SIGKILL');
      await first.getByLabel('Card').fill('<i>visa</i>');
      await first.getByRole('button', { name: 'Pay' }).click();
      await second.getByText(': shipped (card “<i>visa</i>”, try 1 of 3)').waitFor();
      assert.ok(await second.getByRole('button', { name: 'Cancel' }).isDisabled());
      if (process.env.SCREENSHOTS) await second.screenshot({ path: join(process.env.SCREENSHOTS, 'orders.png') });

      await first.getByRole('link', { name: 'New order' }).click();
      await first.getByText(': unpaid').waitFor();
      assert.equal(await accessibilityViolations(first), []);
      await first.getByRole('button', { name: 'Cancel' }).click();
      await first.getByText(': cancelled').waitFor();
      for (const page of [first, second]) assert.is(await page.textContent('[role=alert]'), '');

      await first.goto(`${site}?order=${'x'.repeat(151)}`);
      await first.getByRole('alert').getByText('at most 150 bytes').waitFor();
    });
    child.kill('SIGINT');
    assert.is(await ends(), 130, text());
  }));

Orders.run();
