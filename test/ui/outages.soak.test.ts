/**
 * Outages of real processes on the dashboard. The verdicts are checked in the simulator (simulation/outages.slow.test.ts). This
 * covers what it lacks: how a process notices SIGSTOP, the history file after SIGKILL, and what the pages draw meanwhile.
 *
 * The nodes connect directly. A proxy in this process would really cut their links whenever this process stalls.
 */
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { run } from '../command/running.ts';
import { hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { goTo } from '../support/dashboardPage.ts';
import { longTimeouts, pause, type RealCluster, withRunningCluster } from '../support/realCluster.ts';

const Outages = suite('outages of real nodes');
const test = hasBrowser() ? Outages : Outages.skip;

const says = (page: Page, place: string, hasText: RegExp): Promise<void> =>
  page.locator(place, { hasText }).first().waitFor();

/** Runs an outage on a new cluster with a writer at each node. Afterwards, its card must rank first and blame no link. */
const outage = (headline: RegExp, act: (cluster: RealCluster, first: Page, third: Page) => Promise<void>) => () =>
  withRunningCluster({ env: longTimeouts }, (cluster) =>
    inBrowser(async (browser) => {
      const url = (id: number): string => `http://127.0.0.1:${cluster.node(id).port}`;
      const open = async (id: number) => (await visitOf(browser, `${url(id)}/dashboard?lang=en`)).page;
      const [first, third] = [await open(1), await open(3)];
      await cluster.leads(3);
      let isWriting = true;
      const writers = cluster.nodes.map(async (node) => {
        for (; isWriting; await pause(20)) await node.post('tea', { timeoutMs: 15_000 }).catch(() => {});
      });
      try {
        await says(first, '.cards', /Write latency\s*\d/);
        await says(first, '.last-incident', /\S/); // The page has loaded all its parts, so it will not reload.
        await act(cluster, first, third);
        await cluster.leads(3);
        await says(first, '.health', /Healthy/);
        await says(first, '.last-incident', headline);
        await goTo(first, 'incidents');
        const card = first.locator('.outage:first-child', { hasNotText: 'ongoing' });
        await card.getByRole('button', { name: headline }).click();
        await card.locator('.details').waitFor();
        assert.not.match(await card.innerText(), /cut off|disconnected/);
        assert.match((await run([url(1)], ['incidents', '--since', '1h'])).out, headline);
      } finally {
        isWriting = false;
        await Promise.all(writers);
      }
    }),
  );

const silent = /Health unknown\s*Node 1 is not responding/;

test(
  'both followers are paused',
  outage(/1 and 2 stalled, which left no majority/, async (cluster, first, third) => {
    for (const id of [1, 2]) cluster.pause(id);
    await says(third, '.health', /No majority\s*Node 3 lacks the votes of 1, 2 /);
    await says(first, '.health', silent);
    // No write has ended, so this can only be the one that is still waiting.
    await says(third, '[aria-labelledby=latency] .legend', /maximum [\d.]+ s/);
    for (const id of [1, 2]) cluster.resume(id);
  }),
);

test(
  'the leader is killed',
  outage(/3 crashed or was killed/, async (cluster, first) => {
    await cluster.kill(3);
    await says(first, 'header', /Leader\s*★ 2/);
    await goTo(first, 'incidents');
    await says(first, '.told', /No answer from 3/);
    await says(first, '.happened', /3 was unreachable from .* ongoing for .* no leader for/);
    await goTo(first, 'overview');
    cluster.start(3);
  }),
);

test(
  "the page's own node is killed, and its backlog does not count as throughput",
  outage(/1 crashed or was killed/, async (cluster, first) => {
    await cluster.kill(1);
    await says(first, '.health', silent);
    const body = JSON.stringify(Array(10_000).fill('missed'));
    for (const id of [2, 3]) assert.is((await cluster.node(id).call('/messages', { body })).status, 200);
    cluster.start(1);
    await says(first, '.cards', /Messages received\s*2\d,\d{3}/);
    await says(first, '.last-incident', /1 crashed or was killed/);
    // The three writers cannot exceed 150 messages per second. The backlog would add at least 2,000.
    const chart = await first.locator('[aria-labelledby=throughput] .picture').getAttribute('aria-label');
    assert.match(chart ?? '', /now \d{1,3}(\.\d)?\/s, maximum \d{1,3}(\.\d)?\/s/);
    await says(first, '.nodes', /3\s*★ leader\s*up to date/);
  }),
);

Outages.run();
