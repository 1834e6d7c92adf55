/**
 * Opens the dashboard in a real browser on a node with a long log. Measures how soon it shows the newest message, and how much
 * CPU time it costs the node while it is open.
 */
import type { Browser } from 'playwright-core';
import { median } from './book.ts';
import { LoadProcess } from './load.ts';
import { ours } from './ours.ts';
import { clusterOf, untilAcknowledged, VerdictBuilder } from './own.ts';
import { pause, type Stage, textBytes, times, words } from './stage.ts';
import { cpuMs } from './usage.ts';

const newest = 'the newest of all';
const firstViewMostMs = 1000;
const mostPercent = 1;
const windowMs = 8000;

async function fill({ system, running, wanted }: Stage): Promise<number> {
  const { leader } = await running.endpoints();
  const job = { at: [leader], clients: 4, window: 4, batch: 512, bytes: textBytes };
  const load = await LoadProcess.start(system.name, 'socket', job);
  return (await untilAcknowledged(load, wanted.messages ?? wanted.million).finally(() => load.end())).acknowledged;
}

/** A process's CPU usage, as a percentage of one core. */
async function percentOf(pid: number): Promise<number> {
  await pause(2000);
  const before = cpuMs(pid);
  await pause(windowMs);
  return ((cpuMs(pid) - before) * 100) / windowMs;
}

/** Visits the dashboard with an empty browser cache. */
async function visit(browser: Browser, port: number, pid: number): Promise<{ ms: number; percent: number }> {
  const alone = await percentOf(pid);
  const tab = await browser.newPage();
  await tab.goto(`http://127.0.0.1:${port}/dashboard`, { waitUntil: 'commit' });
  const shown = await tab.waitForFunction(
    (text: string) =>
      (globalThis as { document?: { body?: { textContent: string } } }).document?.body?.textContent.includes(text) &&
      performance.now(),
    newest,
  );
  const ms = Number(await shown.jsonValue());
  const watched = await percentOf(pid);
  await tab.close();
  return { ms, percent: watched - alone };
}

export const page = {
  name: 'page',
  words: "the dashboard in a browser, with a million messages: time to the first view, and the node's CPU use",
  isLong: true,
  systems: [ours],
  run: async (stage: Stage): Promise<void> => {
    const { system, wanted, book, say } = stage;
    const { hasBrowser, inBrowser } = await import('../support/browser.ts');
    if (!hasBrowser()) throw new Error('chromium is not installed (apt-get install chromium)');
    const count = await fill(stage);
    const node = await clusterOf(stage).leader();
    await pause(10_000); // Wait until the node has written its segment summaries.
    await node.post(newest);
    const visits: { ms: number; percent: number }[] = [];
    await inBrowser(async (browser) => {
      for (const _ of times(wanted.runs)) {
        const { ms, percent } = await visit(browser, node.port, node.process?.pid ?? 0);
        visits.push({ ms, percent });
        say(`    first view after ${words(ms)} ms; ${percent.toFixed(2)} % of a core`);
      }
    });
    const [ms, percent] = [median(visits.map((one) => one.ms)), median(visits.map((one) => one.percent))];
    const judge = new VerdictBuilder();
    judge.look(
      ms <= firstViewMostMs,
      `first view of ${words(count)} messages: ${words(ms)} ms, limit ${firstViewMostMs}`,
    );
    judge.look(percent < mostPercent, `an open page: ${percent.toFixed(2)} % of a core, limit ${mostPercent}`);
    book.verdicts.push(judge.verdict('page', system.name));
  },
};
