/** Simulates a page that stays open for a working day, sped up. It must keep only what it shows. */
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hasBrowser } from '../support/browser.ts';
import { onPage } from '../support/dashboardPage.ts';
import { aMessage, aView, fakeFeed, seen, voters } from '../support/fakeFeed.ts';
import { printNote } from '../support/realCluster.ts';

const Hours = suite('dashboard after eight hours');
const test = hasBrowser() ? Hours : Hours.skip;

const everyMs = 1000;
const ticks = (8 * 3_600_000) / everyMs;
const atOnce = 300;
const mostMegabytes = 100;

/** The JavaScript heap size in MB, after garbage collection. */
async function heapOf(page: Page): Promise<number> {
  const session = await page.context().newCDPSession(page);
  await session.send('HeapProfiler.collectGarbage');
  const { usedSize } = await session.send('Runtime.getHeapUsage');
  return usedSize / 1e6;
}

test('uses less than 100 MB, however much data it has received', async () => {
  await onPage(await fakeFeed(), async ({ page, feed, faults }) => {
    const sizes = [await heapOf(page)];
    const beganMs = Date.now();
    for (let i = 0; i < ticks; i++) {
      const wallMs = beganMs + i * everyMs;
      // The leader changes every five minutes.
      const leader = voters[Math.floor(i / 300) % voters.length] as number;
      const epoch = 65_536 * Math.floor(i / 300) + leader;
      const told = { wallMs, lamport: i * 10, event: 'follows', words: `node ${leader} leads`, epoch, leader };
      const status = { leader, epoch, lastId: i + 1, lamport: i * 10 };
      const story = i % 300 === 0 ? [told] : [];
      const messages = [aMessage(i + 1, { content: `${i} `.padEnd(100, 'x') })];
      feed.tick({ views: voters.map((node) => seen(aView(node, { wallMs, status, story, messages }))) });
      if (i % atOnce !== 0) continue;
      await page.evaluate('new Promise(requestAnimationFrame)');
      if (i % (ticks / 8) < atOnce) sizes.push(await heapOf(page));
    }
    printNote(`megabytes after each hour: ${sizes.map((size) => size.toFixed(1)).join(', ')}`);
    assert.ok(Math.max(...sizes) < mostMegabytes, `${sizes}`);
    assert.equal(faults, []);
  });
});

Hours.run();
