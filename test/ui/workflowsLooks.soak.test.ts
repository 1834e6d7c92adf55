/** The Workflows pages at each width and in each language, also when things go wrong. DASHBOARD_PICTURES=<folder> saves screenshots. */
import { suite } from 'uvu';
import { connect } from '../../client/node.ts';
import { workflows } from '../../client/xstate.ts';
import { hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { see } from '../support/dashboardPage.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { judge, readers } from './looks.ts';
import { aLargeMachine, openShop } from './workflowsWorld.ts';

const Looks = suite('the looks of the Workflows pages');
const test = hasBrowser() ? Looks : Looks.skip;

const places = [
  ['/orders/1234', '.state.troubled'],
  ['/media/7', '.chart-frame .state.active'],
  ['', 'tbody button'],
  ['/orders', '.instances .status'],
  ['/orders/1235', '.chart-frame .state.failed'],
] as const;

test('are accessible and fit the window, and say what is missing', () =>
  withTestCluster({ nodes: 1 }, async (cluster) => {
    const log = connect(cluster.urls, { notice: () => {} });
    const url = `${cluster.node(1).url}/dashboard`;
    const { stop } = await openShop(log);
    const media = workflows(log, 'media', aLargeMachine(), { version: 'v1' });
    media.work();
    await media.start('7', undefined);
    for (const type of ['submit', 'audio.start', 'next', 'video.start', 'next', 'artwork.start', 'next'])
      await media.send('7', { type });
    await inBrowser(async (browser) => {
      for (const reader of readers) {
        const { page, close } = await visitOf(browser, `${url}#workflows`, reader);
        for (const [place, selector] of places) {
          await page.goto(`${url}#workflows${place}`);
          await page.locator(selector).first().waitFor();
          await judge(page, `workflows${place} ${Object.values(reader).join(' ')}`);
        }
        await close();
      }

      const { page } = await visitOf(browser, `${url}?lang=en#workflows/orders/1237`);
      for (const text of ['Taken by worker-1', '⚠ Waiting for a task'])
        await page.getByText(text).waitFor({ timeout: 40_000 });
      await page.locator('.state.troubled').waitFor();
      await judge(page, 'workflows hung');
      await stop();
      await log.stream('orders/1237').append([{ type: 'cancel' }]);
      for (const text of ['no worker has recorded yet', 'Waiting for a worker']) await see(page, text);

      const structures = log.stream('snapshots/orders/$machine/v1');
      const root = { key: 'other', parent: null, type: 'atomic', initial: false, invokes: [] };
      await structures.append([{ states: [root], transitions: [] }]);
      await page.reload();
      await see(page, 'The published machine lacks this state.');
      await structures.append([{ states: [7], transitions: [] }]);
      await page.reload();
      await see(page, 'the published machine is malformed');
      await structures.delete();
      await page.reload();
      await see(page, 'No worker has published');
      await judge(page, 'workflows without a chart');
    }).finally(() => stop().then(() => log.close()));
  }));

Looks.run();
