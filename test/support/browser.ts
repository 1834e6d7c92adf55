/**
 * A real browser for page tests: Debian's chromium, headless, driven by playwright-core.
 *
 *   const test = hasBrowser ? Page : Page.skip;
 *   await inBrowser(async (browser) => { const visit = await visitOf(browser, url, { width: 390 }); … });
 *
 * A page is monitored while it is open. Its errors and its requests to other hosts are collected in `faults`. Its connection
 * status texts and screen reader announcements are recorded for `waitForStatusTexts`.
 */
import { spawnSync } from 'node:child_process';
import { AxeBuilder } from '@axe-core/playwright';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { built } from '../../tools/harness/built.ts';
import { launchArguments } from '../../tools/harness/chromium.ts';
import { needs } from './needs.ts';
import { until } from './waiting.ts';

built();

/** This timeout only detects hangs. It is generous because the machine may be busy. */
const patienceMs = 60_000;

/** Returns false and prints a notice if chromium is missing. In CI, a missing chromium fails the test (needs.ts). */
export const hasBrowser = (): boolean => needs('chromium');

/** The headless shell is the same engine without the browser's own windows, which cost as much CPU time as the pages under test. */
const preferred = ['chromium-headless-shell', 'chromium'];

function firstInstalled(commands: readonly string[]): string {
  const search = commands.map((command) => `command -v ${command}`).join(' || ');
  return spawnSync('sh', ['-c', search], { encoding: 'utf8' }).stdout.trim();
}

/** The browser is kept for the next test in this process, if that test starts right away. */
let idle: { readonly browser: Browser; readonly end: NodeJS.Timeout } | undefined;
const idleMs = 250;

async function aBrowser(): Promise<Browser> {
  const kept = idle;
  idle = undefined;
  clearTimeout(kept?.end);
  if (kept?.browser.isConnected()) return kept.browser;
  return chromium.launch({ executablePath: firstInstalled(preferred), args: launchArguments, timeout: patienceMs });
}

/** Runs `body` with a browser. The browser is always closed: shortly afterwards, or immediately if `body` throws. */
export async function inBrowser(body: (browser: Browser) => Promise<void>): Promise<void> {
  const browser = await aBrowser();
  try {
    await body(browser);
  } catch (error) {
    await browser.close();
    throw error;
  }
  await Promise.all(browser.contexts().map((context) => context.close()));
  const end = setTimeout(() => {
    idle = undefined;
    void browser.close();
  }, idleMs);
  idle = { browser, end };
}

export interface Visit {
  readonly page: Page;
  /** Console and script errors, failed requests and requests to other hosts. Should be empty at the end of a test. */
  readonly faults: readonly string[];
  close(): Promise<void>;
}

export interface VisitOptions extends Omit<BrowserContextOptions, 'viewport'> {
  readonly width?: number;
  readonly height?: number;
}

/** Records status texts from inside the page. They appear only briefly, so polling would miss them on a busy machine. */
const keepWhatIsSaid = `(() => {
  const said = (window.saidSoFar = []);
  const last = new Map();
  new MutationObserver(() => {
    for (const place of document.querySelectorAll('.connection, [aria-live]')) {
      const text = place.textContent.trim();
      if (text !== '' && text !== last.get(place)) said.push(text);
      last.set(place, text);
    }
  }).observe(document, { subtree: true, childList: true, characterData: true });
})()`;

/** Waits until the page has shown these sentences in this order. Other texts may come between them. */
export async function waitForStatusTexts(page: Page, ...sentences: readonly (string | RegExp)[]): Promise<void> {
  let said: readonly string[] = [];
  const isSaid = async (): Promise<true | undefined> => {
    said = await page.evaluate<readonly string[]>('saidSoFar');
    let at = 0;
    for (const text of said) {
      const wanted = sentences[at];
      if (wanted !== undefined && (typeof wanted === 'string' ? text.includes(wanted) : wanted.test(text))) at++;
    }
    return at === sentences.length ? true : undefined;
  };
  await until(`the page to say ${sentences.join(', ')}`, isSaid, patienceMs, 50).catch((error: Error) => {
    throw new Error(`${error.message}; it said: ${said.join(' | ')}`);
  });
}

/** Opens `url` in its own browser context, so that it shares nothing with other visits. */
export async function visitOf(
  browser: Browser,
  url: string,
  { width = 1280, height = 900, ...options }: VisitOptions = {},
): Promise<Visit> {
  const context = await browser.newContext({ viewport: { width, height }, reducedMotion: 'reduce', ...options });
  context.setDefaultTimeout(patienceMs);
  const page = await context.newPage();
  await page.addInitScript(keepWhatIsSaid);
  const faults: string[] = [];
  let isOpen = true;
  /** Ignores faults that are caused by closing the page, such as aborted requests. */
  const note = (fault: string): void => {
    if (isOpen) faults.push(fault);
  };
  const home = new URL(url).host;
  page.on('console', (message) => {
    if (message.type() === 'error' || message.type() === 'warning') note(`console: ${message.text()}`);
  });
  page.on('pageerror', (error) => note(`script: ${error.message}`));
  page.on('requestfailed', (request) => {
    const why = request.failure()?.errorText;
    // The client library cancels a read once it has enough, or when the user goes elsewhere.
    const isCanceledRead =
      why === 'net::ERR_ABORTED' && request.method() === 'GET' && /[?&]timeout=/.test(request.url());
    if (!isCanceledRead) note(`failed: ${request.url()} ${why}`);
  });
  context.on('request', (request) => {
    const { host, protocol } = new URL(request.url());
    if (protocol !== 'data:' && protocol !== 'blob:' && host !== home) note(`foreign: ${request.url()}`);
  });
  await page.goto(url);
  const close = async (): Promise<void> => {
    isOpen = false;
    await context.close();
  };
  return { page, faults, close };
}

/** Waits until the page has drawn what it knows. Feed messages are applied in one frame, and charts follow in the next ones. */
export const nextFrames = (page: Page): Promise<void> =>
  page.evaluate('(async () => { for (let i = 0; i < 3; i++) await new Promise(requestAnimationFrame); })()');

/**
 * Returns the accessibility violations that axe finds, each with its rule and element. Running axe in the page itself and
 * omitting passed checks takes a third of the time on a few thousand elements. `within` is a selector.
 */
export async function accessibilityViolations(page: Page, within?: string): Promise<readonly string[]> {
  await nextFrames(page);
  const axe = new AxeBuilder({ page }).setLegacyMode(true).options({ resultTypes: ['violations'] });
  const { violations } = await (within === undefined ? axe : axe.include(within)).analyze();
  return violations.flatMap(({ id, nodes }) =>
    nodes.map(({ html, failureSummary = '' }) => `${id}: ${html.slice(0, 200)} ${failureSummary}`),
  );
}

/**
 * Describes each text that is not fully visible, because its container clips it or it extends beyond the page. Text that can be
 * scrolled into view does not count as clipped.
 */
export const clippedTexts = (page: Page): Promise<readonly string[]> =>
  nextFrames(page).then(() => page.evaluate<readonly string[]>(findClipped));
const findClipped = `(() => {
    const found = [];
    const hides = (style) => /hidden|clip/.test(style.overflowX) || /hidden|clip/.test(style.overflowY);
    const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    while (walker.nextNode()) {
      const node = walker.currentNode;
      const text = node.textContent.trim();
      const parent = node.parentElement;
      if (text === '' || !parent.checkVisibility({ visibilityProperty: true, opacityProperty: true })) continue;
      const range = document.createRange();
      range.selectNodeContents(node);
      const box = range.getBoundingClientRect();
      let isMeantToHide = false;
      let scrolls = false;
      for (let at = parent; at !== document.documentElement; at = at.parentElement) {
        const style = getComputedStyle(at);
        if (style.clipPath !== 'none') isMeantToHide = true;
        if (/auto|scroll/.test(style.overflowX)) scrolls = true;
        if (!hides(style) || scrolls) continue;
        const outer = at.getBoundingClientRect();
        if (box.right > outer.right + 1 || box.bottom > outer.bottom + 1 || box.left < outer.left - 1 || box.top < outer.top - 1) {
          if (!isMeantToHide) found.push('hidden by <' + at.localName + '>: ' + text.slice(0, 60));
          break;
        }
      }
      if (isMeantToHide || scrolls) continue;
      if (box.right > innerWidth + 1 || box.left < -1) found.push('out of the page: ' + text.slice(0, 60));
    }
    return found;
  })()`;
