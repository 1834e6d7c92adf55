/** The stream tree of the Messages page, in a browser, on a node in this process. */
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { makeToken, tokensIn } from '../../http/auth/tokenFile.ts';
import { accessibilityViolations, clippedTexts, hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { heavy } from '../support/seeds.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { until } from '../support/waiting.ts';

const Tree = suite('the stream tree');
const test = hasBrowser() ? Tree : Tree.skip;

const ownerToken = 'the-token-of-the-owner-of-this-log';
const odd = ['100%', '<b>bold', 'a b', 'why?#now', '😀'];
const itemOf = (page: Page, name: string) =>
  page.getByRole('treeitem').filter({ has: page.getByText(name, { exact: true }).and(page.locator('bdi')) });
async function showsNames(page: Page, wanted: readonly string[]): Promise<void> {
  const names = (): Promise<string[]> => page.locator('[role=tree] bdi').allTextContents();
  await until('the names', async () => `${await names()}` === `${wanted}` || undefined, 30_000, 50).catch(() => {});
  assert.equal(await names(), wanted);
}

heavy(test)('shows streams as they come and go, and finds any of them', () =>
  withTestCluster({ nodes: 1 }, (cluster) =>
    inBrowser(async (browser) => {
      const { url } = cluster.node(1);
      const log = connect(url);
      const create = (names: readonly string[]) => log.appendAll(names.map((stream) => ({ stream, values: [stream] })));
      const { page, faults } = await visitOf(browser, `${url}/dashboard#messages`, { width: 390 });
      const press = async (...keys: readonly string[]): Promise<void> => {
        for (const key of keys) await page.keyboard.press(key);
      };
      await page.getByText('distributed-log append --stream').waitFor();

      const many = Array.from({ length: 100 }, (_, i) => `many/${100 + i}`);
      await create(many);
      await log.stream('odd', { keep: true }).append([1]);
      await create(['many/200', 'many/z/deep', ...odd.map((name) => `odd/${name}`)]);
      await showsNames(page, ['many/', 'odd', 'odd/']);
      await itemOf(page, 'odd').getByText('kept').waitFor();
      await itemOf(page, 'many/').getByText('102 streams').waitFor();

      await page.getByLabel('Filter by prefix').focus();
      await press('Tab', 'End', 'ArrowRight');
      await showsNames(page, ['many/', 'odd', 'odd/', ...odd]);
      await press('ArrowDown', 'Enter');
      await page.getByRole('heading', { name: 'odd/*' }).waitFor();
      for (const name of odd) {
        await press('ArrowDown', 'Enter');
        await itemOf(page, name).and(page.locator('[aria-selected=true]')).waitFor();
      }
      assert.equal([...(await accessibilityViolations(page, '.stream-tree')), ...(await clippedTexts(page))], []);
      await press('ArrowLeft', 'ArrowLeft');
      await showsNames(page, ['many/', 'odd', 'odd/']);
      await press('Shift+Tab');
      await page.keyboard.type('odd/a');
      await showsNames(page, ['odd/a b']);
      await page.getByLabel('Filter by prefix').fill('');

      // A link reveals a stream beyond the first page of its folder, without listing what lies between.
      await page.goto(`${url}/dashboard#messages/stream/many/z/deep`);
      await itemOf(page, 'deep').waitFor();
      assert.is(await itemOf(page, '200').count(), 0);
      await page.getByRole('treeitem', { name: 'Show more' }).click();
      await itemOf(page, '200').waitFor();
      assert.is(await itemOf(page, 'z/').count(), 1);

      await itemOf(page, 'many/').getByText('0/s').waitFor();
      // A rate is shown only until the next listing, so the page itself has to watch for it.
      await itemOf(page, 'many/').evaluate((item) => {
        const { MutationObserver } = item.ownerDocument.defaultView;
        const note = () => item.querySelector('.rate.good') && item.setAttribute('data-rated', '');
        new MutationObserver(note).observe(item.querySelector('.rate'), { attributes: true });
      });
      await log.stream('many/200').append([1, 2, 3]);
      await page.locator('[data-rated]').waitFor();
      assert.equal(
        faults.filter((fault) => !fault.includes('ERR_ABORTED')),
        [],
      );

      await cluster.node(1).kill();
      await page.getByText('these figures are out of date').waitFor();
      await itemOf(page, 'many/').getByText('?/s').waitFor();
      await cluster.node(1).start();
      await page.getByText('these figures are out of date').waitFor({ state: 'detached' });
      await log.close();
    }),
  ),
);

const { token, line } = makeToken('billing', ['read:orders/', 'read:inv']);

test('a token with a prefix sees only its own streams', () =>
  withTestCluster(
    { nodes: 1, http: { apiToken: ownerToken, tokenFor: 'all', tokens: tokensIn(line) } },
    async (cluster) => {
      const { url } = cluster.node(1);
      const appends = ['orders/1', 'invoices/1', 'secrets'].map((stream) => ({ stream, values: [1] }));
      await connect(url, { auth: ownerToken }).appendAll(appends);
      await inBrowser(async (browser) => {
        const { page } = await visitOf(browser, `${url}/dashboard#messages`);
        await page.getByLabel('Token').fill(token);
        await page.keyboard.press('Enter');
        await showsNames(page, ['invoices/', 'orders/1']);
        await page.getByLabel('Filter by prefix').fill('sec');
        await page.getByText('Your token may not read streams with this prefix.').waitFor();
      });
    },
  ));

Tree.run();
