/** Opens the dashboard in a real browser on a node with a long log and many streams, and measures how soon each page shows its first view. */
import type { Browser } from 'playwright-core';
import { launchArguments } from '../../harness/chromium.ts';
import { median } from '../engine/book.ts';
import { LoadProcess } from '../engine/load.ts';
import { clusterOf, untilAcknowledged, VerdictBuilder } from '../engine/own.ts';
import { pause, type Stage, textBytes, times, words } from '../engine/stage.ts';
import { cpuMs } from '../engine/usage.ts';
import { ours, startOurs } from '../systems/ours.ts';
import { commandPath } from '../systems/peers/servers.ts';
import { forEach, request } from '../systems/streamCalls.ts';
import { bodyOf } from '../systems/streamWays.ts';
import { type Endpoint, textOf } from '../systems/systems.ts';

const newest = 'the newest of all';
const firstViewMostMs = 1000;

interface View {
  readonly hash: string;
  /** The first view is complete once each of these selectors matches an element that contains the text. */
  readonly shows: Readonly<Record<string, string>>;
}

interface Visit {
  readonly ms: number;
  /** The CPU time of the page's main thread and of the node until the first view. A busy machine distorts it less than `ms`. */
  readonly cpu: string;
}

/** Half of the streams are in one folder, which a consumer group reads. The others are spread over 500 folders. */
const streamOf = (i: number): string => (i % 2 === 0 ? `rooms/${i}` : `shops/${i % 1000}/orders/${i}`);
const group = 'moderators';
const lastRoom = 'rooms/98';
const views: readonly View[] = [
  { hash: 'overview', shows: { main: newest } },
  { hash: 'messages', shows: { main: newest, '[role=tree]': 'shops/' } },
  {
    hash: `messages/stream/${lastRoom}`,
    shows: { '.rows': textOf(98, textBytes).slice(0, 20), '[role=tree] [aria-selected=true]': '98' },
  },
  { hash: 'consumers', shows: { 'main table': group } },
  { hash: `consumers/${group}`, shows: { 'main table': 'rooms/' } },
  { hash: 'incidents', shows: { '.time-line .lane': '' } },
  { hash: 'trace', shows: { '.space-time': '', '.connection.live': '' } },
  { hash: 'actors', shows: { '.stage .drawing svg': '' } },
  { hash: 'network', shows: { '.heat tbody tr': '' } },
  { hash: 'cluster', shows: { '.membership tbody tr': '' } },
];

async function createStreams(at: Endpoint, count: number): Promise<void> {
  await forEach(times(Math.ceil(count / 100)), (part) => {
    const indexes = times(Math.min(100, count - 100 * part)).map((i) => 100 * part + i);
    const appends = indexes.map((i) => `{"stream":"${streamOf(i)}","values":[${bodyOf(i, textBytes)}]}`);
    return request(at, 'POST', '/v1/append', `{"appends":[${appends}]}`);
  });
  await request(at, 'PUT', `/v1/groups/${group}`, '{"streams":"rooms/*"}');
}

async function fill({ system, running, wanted }: Stage): Promise<number> {
  const { leader } = await running.endpoints();
  const job = { at: [leader], clients: 4, window: 4, batch: 512, bytes: textBytes };
  const load = await LoadProcess.start(system.name, 'socket', job);
  return (await untilAcknowledged(load, wanted.messages ?? wanted.million).finally(() => load.end())).acknowledged;
}

/** Runs in the browser. */
function timeIfShown(shows: View['shows']): number | false {
  const { document } = globalThis as unknown as {
    document: { querySelectorAll(selector: string): Iterable<{ textContent: string }> };
  };
  const isShown = ([selector, text]: [string, string]): boolean =>
    [...document.querySelectorAll(selector)].some(({ textContent }) => textContent.includes(text));
  return Object.entries(shows).every(isShown) && performance.now();
}

/** Visits a page with an empty browser cache. The time counts from the start of the navigation. */
async function visit(browser: Browser, port: number, pid: number, { hash, shows }: View): Promise<Visit> {
  const tab = await browser.newPage();
  const devTools = await tab.context().newCDPSession(tab);
  await devTools.send('Performance.enable');
  const nodeMsBefore = cpuMs(pid);
  await tab.goto(`http://127.0.0.1:${port}/dashboard#${hash}`, { waitUntil: 'commit' });
  const shown = await tab.waitForFunction(timeIfShown, shows).catch((error: Error) => {
    throw new Error(`#${hash} did not show ${JSON.stringify(shows)}: ${error.message}`);
  });
  const ms = Number(await shown.jsonValue());
  const nodeMs = cpuMs(pid) - nodeMsBefore;
  const { metrics } = await devTools.send('Performance.getMetrics');
  const pageMs = 1000 * (metrics.find(({ name }) => name === 'ThreadTime')?.value ?? Number.NaN);
  await tab.close();
  return { ms, cpu: `${words(pageMs)} ms in the page and ${nodeMs} ms in the node` };
}

async function run(stage: Stage): Promise<void> {
  const { system, wanted, book, say } = stage;
  // People use the whole browser, not its faster headless shell.
  const executablePath = commandPath('chromium');
  if (executablePath === undefined) throw new Error('chromium is not installed (apt-get install chromium)');
  const streams = Math.max(100, wanted.streams ?? 100_000);
  await createStreams((await stage.running.endpoints()).leader, streams);
  const count = await fill(stage);
  const node = await clusterOf(stage).leader();
  await pause(10_000); // Wait until the node has written its segment summaries.
  await node.post(newest);
  const judge = new VerdictBuilder();
  judge.tell(`${words(count)} messages and ${words(streams)} streams`);
  const measure = async (browser: Browser): Promise<void> => {
    // A browser that has just started is slow on any page. Each visit still gets an empty cache.
    for (const view of views.slice(-2)) await visit(browser, node.port, node.process?.pid ?? 0, view);
    for (const view of views) {
      const visits: Visit[] = [];
      for (const _ of times(wanted.runs)) visits.push(await visit(browser, node.port, node.process?.pid ?? 0, view));
      for (const { ms, cpu } of visits) say(`    #${view.hash}: first view after ${words(ms)} ms; CPU time: ${cpu}`);
      const ms = median(visits.map((one) => one.ms));
      judge.aim(
        view.hash,
        ms,
        { most: firstViewMostMs },
        `#${view.hash}, first view: ${words(ms)} ms, limit ${firstViewMostMs}`,
      );
    }
  };
  const { chromium } = await import('playwright-core');
  const browser = await chromium.launch({ executablePath, args: launchArguments });
  await measure(browser).finally(() => browser.close());
  book.verdicts.push(judge.verdict('first-views', system.name));
}

export const firstViews = {
  name: 'first-views',
  words: "the dashboard in a browser, with a million messages and 100,000 streams: time to each page's first view",
  isLong: true,
  systems: [{ ...ours, start: (folder: string) => startOurs(folder, { env: { INSPECT: 'actors' } }) }], // As in `npm start`.
  run,
};
