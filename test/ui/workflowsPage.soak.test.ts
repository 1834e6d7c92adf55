/** The Workflows pages in a browser. workflowsLooks.soak.test.ts has the other widths and languages. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { workflows } from '../../client/xstate.ts';
import { makeToken, tokensIn } from '../../http/auth/tokenFile.ts';
import { hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { rowsIn, see } from '../support/dashboardPage.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { anOrderMachine, openShop } from './workflowsWorld.ts';

const Workflows = suite('the Workflows pages');
const test = hasBrowser() ? Workflows : Workflows.skip;

test('repair failed orders, and show where an order is and why it waits', () =>
  withTestCluster({ nodes: 1 }, async (cluster) => {
    const log = connect(cluster.urls, { notice: () => {} });
    const { bank, orders, stop } = await openShop(log);
    await inBrowser(async (browser) => {
      const { page, faults } = await visitOf(browser, `${cluster.node(1).url}/dashboard?lang=en#workflows`);
      const press = (id: string, name: string) =>
        page.locator('tr', { hasText: id }).getByRole('button', { name }).click();
      await see(page, 'no <b>address</b>');
      await workflows(log, 'orders', anOrderMachine(), { version: 'v2' }).start('2000', undefined);
      await see(page, 'Waiting for fitting code');
      assert.match(
        (await rowsIn(page, 'Stuck instances')).join('\n'),
        /^orders\/1234 ⚠ Retrying a task charge, 3 failed tries: the bank answered 503 Cancel\norders\/2000 .* no machine for the version "v2".*$/,
      );
      bank.isFixed = true;
      await press('orders/1235', 'Retry');
      await see(page, 'The request for orders/1235 is stored.');
      await press('orders/1236', 'Cancel');
      await page.getByRole('button', { name: 'Confirm' }).click();
      await see(page, 'No instance has an open failure.');
      await orders.result('1235');
      assert.is((await orders.describe('1236')).status, 'cancelled');

      await page.getByRole('link', { name: 'orders', exact: true }).click();
      await see(page, 'charge: the bank answered 503');
      await page.getByLabel('Search by id').fill('34');
      await page.getByRole('link', { name: '1238' }).waitFor({ state: 'detached' });
      await page.getByRole('link', { name: '1234', exact: true }).click();
      await page.locator('.state.active.troubled', { hasText: 'charging' }).waitFor();
      assert.match(
        await page.locator('.pending').innerText(),
        /charge ⚠ 3 failed tries\s+Last error: the bank answered 503\s+Next run: .+after 30 min.+fraudCheck: watching/s,
      );
      assert.is(await page.locator('.chart-frame .arrow.taken').count(), 3);
      await page.getByRole('button', { name: 'card declined' }).click();
      await page.locator('.state.active', { hasText: 'unpaid' }).waitFor();
      await see(page, '"card": "visa-0002"');
      await workflows(log, 'returns', anOrderMachine(), { version: 'v1' }).start('1', undefined);
      await page.getByRole('link', { name: 'Overview' }).click();
      await see(page, 'These workflows have instances that keep retrying a task: orders');
      await page.locator('.groups a[href="#workflows/returns"]').waitFor();
      assert.equal(
        faults.filter((fault) => !fault.includes('ERR_ABORTED')),
        [],
      );
    }).finally(() => stop().then(() => log.close()));
  }));

const owner = 'the-token-of-the-owner-of-this-log';
const { token, line } = makeToken('support', ['read:orders/1234']);

test('show a token only the instance that it may read, and let it change nothing', () =>
  withTestCluster({ nodes: 1, http: { apiToken: owner, tokenFor: 'all', tokens: tokensIn(line) } }, async (cluster) => {
    const log = connect(cluster.urls, { auth: owner, notice: () => {} });
    const { stop } = await openShop(log);
    await inBrowser(async (browser) => {
      const { page } = await visitOf(browser, `${cluster.node(1).url}/dashboard?lang=en#workflows/orders/1234`);
      await page.getByLabel('Token').fill(token);
      await page.keyboard.press('Enter');
      await see(page, 'There is no chart, because your token may not read the machine.');
      await see(page, 'Last error: the bank answered 503');
      assert.ok(await page.getByRole('button', { name: 'Cancel' }).isDisabled());
      await page.evaluate("location.hash = '#workflows/orders/1235'");
      await see(page, 'Reading this needs a token with the right read:orders/.');
      assert.not.match(await page.locator('main').innerText(), 'address');
    }).finally(() => stop().then(() => log.close()));
  }));

Workflows.run();
