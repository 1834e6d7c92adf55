/** The dashboards of three real nodes. A write at one node appears on all of them, and so does a leader crash. */
import type { Browser } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  accessibilityViolations,
  clippedTexts,
  hasBrowser,
  inBrowser,
  type Visit,
  visitOf,
  waitForStatusTexts,
} from '../support/browser.ts';
import { goTo } from '../support/dashboardPage.ts';
import { productionDefaults, type RealNode, until, untilTrue, withRunningCluster } from '../support/realCluster.ts';

const Cluster = suite('dashboards of a real cluster');
const test = hasBrowser() ? Cluster : Cluster.skip;

const pageOf = ({ port }: RealNode): string => `http://127.0.0.1:${port}/dashboard?lang=en`;
const open = (browser: Browser, node: RealNode): Promise<Visit> => visitOf(browser, pageOf(node));
/**
 * Ignores expected console errors: the connections that a page loses when its node dies, and a Chromium quirk. It reports a fully
 * streamed `no-store` response as aborted if it came in two chunks: https://github.com/microsoft/playwright/issues/42742.
 */
const besidesLive = ({ faults }: Visit): readonly string[] =>
  faults.filter(
    (fault) => !/\/live|\/session net::|load resource: net::|\/messages\?\S* net::ERR_ABORTED$/.test(fault),
  );
/** Also ignores the retries while the page's node is down, and the 503s while it is starting or has no leader yet. */
const besidesStart = (visit: Visit): readonly string[] =>
  besidesLive(visit).filter((fault) => !/\/incidents\?\S* net::|load resource: .* status of 503/.test(fault));
const withinMs = 60_000;

/** Waits until exactly one page shows the leader badge, and returns its index. Briefly, none or two may show it. */
const leaderShown = (visits: readonly Visit[]): Promise<number> =>
  until(
    'one page to be that of the leader',
    async () => {
      const badges = await Promise.all(visits.map(({ page }) => page.locator('header .badge').count()));
      return badges.filter((count) => count > 0).length === 1 ? badges.findIndex((count) => count > 0) : undefined;
    },
    withinMs,
    100,
  );

/** Retries with the same idempotency key during a leader change, so the message is written once. */
const write = (node: RealNode, text: string): Promise<void> =>
  untilTrue(`"${text}" to be written`, async () => (await node.post(text, { key: text })).status === 200, withinMs);

test('show every write as text, show the new leader after a crash, and reconnect to a restarted node', async () => {
  await withRunningCluster({ env: productionDefaults }, (cluster) =>
    inBrowser(async (browser) => {
      const visits: Visit[] = [];
      for (const node of cluster.nodes) visits.push(await open(browser, node));
      const see = (visit: Visit, text: string | RegExp): Promise<void> =>
        visit.page
          .getByText(text)
          .first()
          .waitFor({ timeout: withinMs })
          .catch(async (cause) => {
            const rows = await visit.page.locator('.rows tbody tr').allInnerTexts();
            const node = cluster.nodes[visits.indexOf(visit)]?.id;
            throw new Error(`the page of node ${node} did not show "${text}"; its rows: ${JSON.stringify(rows)}`, {
              cause,
            });
          });
      for (const visit of visits) await see(visit, 'Live');

      const written = ['from the first', '<img src=x onerror="document.title=1">', '{"json": true}'];
      for (const [i, node] of cluster.nodes.entries()) await write(node, written[i] as string);
      for (const visit of visits) {
        for (const text of written) await see(visit, text);
        assert.is(await visit.page.locator('main img').count(), 0);
        assert.ok(await visit.page.locator('.rows').getByText('OK').first().isVisible());
      }

      // Any leader will do. Other tests check that the highest id leads.
      const led = await leaderShown(visits);
      const leader = cluster.nodes[led] as RealNode;
      const ofLeader = visits[led] as Visit;
      const survivors = visits.filter((visit) => visit !== ofLeader);
      const [first, second] = survivors as [Visit, Visit];
      await first.page.getByLabel('Message', { exact: true }).fill('from the page');
      await first.page.keyboard.press('Enter');
      await see(first, /Committed as id 4/);
      for (const visit of visits) await see(visit, 'from the page');

      await leader.kill();
      await see(ofLeader, /Connection lost/);
      await leaderShown(survivors);
      await see(first, new RegExp(`cannot reach ${leader.id}, last update`));
      await write(cluster.nodes[visits.indexOf(first)] as RealNode, 'without the leader');
      await see(second, 'without the leader');

      leader.start();
      await cluster.ready(leader.id);
      await waitForStatusTexts(ofLeader.page, 'Connection lost', 'Live');
      await see(ofLeader, 'without the leader');
      await waitForStatusTexts(first.page, `Node ${leader.id} is unreachable`, `Node ${leader.id} is reachable again`);

      for (const visit of visits) {
        for (const hash of ['messages', 'incidents', 'network', 'cluster', 'trace', 'actors', 'overview']) {
          await goTo(visit.page, hash);
          if (visit === first) assert.equal(await accessibilityViolations(visit.page), [], hash);
          // A message gets one line, and is truncated on purpose.
          const clipped = (await clippedTexts(visit.page)).filter((text) => !text.includes('<img'));
          assert.equal(clipped, [], hash);
        }
        assert.equal(visit === ofLeader ? besidesStart(visit) : besidesLive(visit), []);
        const ids = await visit.page.locator('.rows tbody .id').allInnerTexts();
        assert.equal(ids, ['5', '4', '3', '2', '1']);
      }
      for (const visit of visits) await visit.close();
    }),
  );
});

Cluster.run();
