/** Measures the dashboard's memory, CPU time and paint times over a long time and under load. */
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hasBrowser, inBrowser, type Visit, visitOf } from '../support/browser.ts';
import { all, onPage, see } from '../support/dashboardPage.ts';
import { aMessage, aView, fakeFeed, seen, voters } from '../support/fakeFeed.ts';
import { startLoad } from '../support/loadClient.ts';
import { printNote, productionDefaults, withRunningCluster } from '../support/realCluster.ts';

const Load = suite('dashboard under load');
const test = hasBrowser() ? Load : Load.skip;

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

test('uses less than 100 MB after eight hours', async () => {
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

/** Measures the CPU time of the page's main thread from now on. On a busy machine, this is less than the elapsed time. */
async function busyTimeOf(page: Page): Promise<() => Promise<number>> {
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  const spentMs = async (): Promise<number> => {
    const { metrics } = await session.send('Performance.getMetrics');
    return 1000 * (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? Number.NaN);
  };
  const before = await spentMs();
  return async () => (await spentMs()) - before;
}

const busyTicks = 40;
const tickMs = 200;

test('stays smooth while a cluster takes 50,000 messages a second, and its memory does not grow with them', async () => {
  const feed = await fakeFeed();
  await onPage(feed, async ({ page, faults }) => {
    await see(page, 'Live');
    const busyMs = await busyTimeOf(page);
    const step = 10_000 / 50; // 50,000 messages a second in five ticks, with 50 shown per tick.
    for (let tick = 0; tick < busyTicks; tick++) {
      const messages = Array.from({ length: 50 }, (_, i) => aMessage(1 + (tick * 50 + i) * step));
      feed.tick({ views: all({ messages, metrics: { perSecond: 50_000 } }) });
      await page.waitForTimeout(50);
    }
    await see(page, 'Ids 399,602 to 399,800 are not shown here');
    assert.ok((await page.locator('.rows tbody tr').count()) < 60);
    const spentMs = (await busyMs()) / busyTicks;
    process.stdout.write(`\n    ${spentMs.toFixed(1)} ms of processor a tick\n`);
    assert.ok(
      spentMs < tickMs / 2,
      `a tick, which comes every ${tickMs} ms, took ${spentMs.toFixed(0)} ms of processor`,
    );
    assert.equal(faults, []);
  });
});

/** Chromium reports a streamed response as aborted if it came in two chunks (dashboardCluster.soak.test.ts). */
const harmless = /\/messages\?\S* net::ERR_ABORTED$/;

interface Paint {
  /** Milliseconds since navigation started. */
  readonly firstMs: number;
  readonly largestMs: number;
  /** The durations of tasks longer than 50 ms, including waits for the page's files. */
  readonly longTasks: readonly number[];
}
const paintOf = ({ page }: Visit): Promise<Paint> =>
  page.evaluate<Paint>(`new Promise((resolve) => {
    const entries = (type, withinMs) => new Promise((told) => {
      new PerformanceObserver((list) => told(list.getEntries())).observe({ type, buffered: true });
      setTimeout(() => told([]), withinMs);
    });
    // There may have been no long task; a paint there was.
    const soonMs = 30_000;
    Promise.all([entries('paint', soonMs), entries('largest-contentful-paint', soonMs), entries('longtask', 200)]).then(
      ([paints, largest, tasks]) => resolve({
        firstMs: Math.round(paints.find(({ name }) => name === 'first-contentful-paint')?.startTime ?? -1),
        largestMs: Math.round(largest.at(-1)?.startTime ?? -1),
        longTasks: tasks.map(({ duration }) => Math.round(duration)),
      }),
    );
  })`);

/** Counts the bytes that the live feed sends to a page from now on. */
async function feedOf({ page }: Visit): Promise<() => number> {
  const session = await page.context().newCDPSession(page);
  let bytes = 0;
  session.on('Network.webSocketFrameReceived', ({ response }) => {
    bytes += Buffer.byteLength(response.payloadData);
  });
  await session.send('Network.enable');
  return () => bytes;
}

test('paints each page, idle and under load, and prints paint times, long tasks and feed size', async () => {
  const watchedMs = 1000;
  const lines: string[] = [];
  await withRunningCluster({ env: productionDefaults }, (cluster) =>
    inBrowser(async (browser) => {
      const url = `http://127.0.0.1:${cluster.node(1).port}/dashboard?lang=en`;
      await (await visitOf(browser, url)).close(); // Warm up the browser.
      for (const connections of [0, 64]) {
        const load =
          connections > 0
            ? startLoad({ targets: cluster.targets, connections, bytes: 100, keep: false, thinkMs: 0 })
            : null;
        for (const hash of ['overview', 'trace', 'actors', 'network', 'cluster']) {
          const before = load?.doneCount ?? 0;
          const visit = await visitOf(browser, `${url}#${hash}`);
          await visit.page.locator('main .panel').first().waitFor();
          const fed = await feedOf(visit);
          await visit.page.waitForTimeout(watchedMs);
          const kilobytes = (fed() / watchedMs).toFixed(1);
          const { firstMs, largestMs, longTasks } = await paintOf(visit);
          assert.ok(firstMs > 0 && largestMs > 0, `${hash}: first paint ${firstMs}, largest ${largestMs}`);
          assert.equal(
            visit.faults.filter((fault) => !harmless.test(fault)),
            [],
            hash,
          );
          const rate = Math.round(((load?.doneCount ?? 0) - before) / (watchedMs / 1000));
          const tasks = longTasks.length === 0 ? 'no long task' : `long tasks ${longTasks.join(', ')} ms`;
          const paint = `first paint ${firstMs} ms, largest ${largestMs} ms, ${tasks}`;
          lines.push(`${hash}, ${rate} messages/s: ${paint}, feed ${kilobytes} kB/s`);
          await visit.close();
        }
        await load?.stop();
      }
    }),
  );
  process.stdout.write(`\n    ${lines.join('\n    ')}\n`);
});

Load.run();
