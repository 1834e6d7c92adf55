/**
 * Controls the demo's page (the stage) in Chromium: opens it, tells it what to show, and finds the dashboards in it.
 *
 * A node forbids framing its dashboard, to prevent clickjacking. This browser shows only the demo's own page, so we remove that
 * header inside the browser. The nodes themselves are not changed.
 */
import { type Browser, type BrowserContext, chromium, type Frame, type Page } from 'playwright-core';
import { Unusable } from '../experiment/cluster.ts';
import { type Column, type Standing, stagePage, stageSize } from './stagePage.ts';
import type { Language } from './words.ts';

/** The page uses the nodes' IP address, because a page from elsewhere would not be allowed to reach them. */
const stageUrl = 'http://127.0.0.1/stage';

/** The timeout for starting the browser, and for elements to appear in it. */
const patienceMs = 60_000;

export type Route = 'overview' | 'trace' | 'actors';

const launchArguments = [
  // Only this project's pages are shown, and the sandbox does not work as root or in most containers.
  '--no-sandbox',
  '--disable-gpu',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--hide-scrollbars',
  `--window-size=${stageSize.width},${stageSize.height + 90}`,
];

/** Launches Chromium. Signals are left to the caller, which cleans up everything that it started. */
export async function openBrowser(chromiumPath: string, headed: boolean): Promise<Browser> {
  const signals = { handleSIGINT: false, handleSIGTERM: false, handleSIGHUP: false };
  const options = { ...signals, args: launchArguments, timeout: patienceMs };
  try {
    return await chromium.launch({ ...options, executablePath: chromiumPath, headless: !headed });
  } catch (error) {
    const [why] = (error as Error).message.split('\n');
    const advice = headed ? '; is there a screen? Without --headed none is needed' : '';
    throw new Unusable(`${chromiumPath} does not start (${why})${advice}`);
  }
}

async function allowFrames(context: BrowserContext): Promise<void> {
  await context.route('**/dashboard?*', async (route) => {
    try {
      const response = await route.fetch();
      const headers = { ...response.headers() };
      delete headers['content-security-policy']; // Allows framing, in this browser only.
      await route.fulfill({ response, headers });
    } catch {
      await route.abort('connectionrefused');
    }
  });
}

export class Stage {
  readonly page: Page;
  private constructor(page: Page) {
    this.page = page;
  }

  /** `wideAt` is the URL of the node whose dashboard can be shown across all columns. */
  static async open(
    browser: Browser,
    nodes: readonly { readonly id: number; readonly url: string }[],
    wideAt: string,
    language: Language,
  ): Promise<Stage> {
    const context = await browser.newContext({
      viewport: stageSize,
      colorScheme: 'light',
      locale: language,
      permissions: ['local-network-access'],
    });
    context.setDefaultTimeout(patienceMs);
    await allowFrames(context);
    const dashboard = (url: string, route: Route): string => `${url}/dashboard?lang=${language}#${route}`;
    const columns: Column[] = nodes.map(({ id, url }) => ({ node: id, url: dashboard(url, 'overview') }));
    const body = stagePage(columns, dashboard(wideAt, 'trace'));
    await context.route(stageUrl, (route) => route.fulfill({ contentType: 'text/html', body }));
    const page = await context.newPage();
    await page.goto(stageUrl); // Resolves when all iframes have loaded.
    const stage = new Stage(page);
    for (const { id } of nodes) await stage.dashboardOf(id).locator('header .connection.live').waitFor();
    await stage.wide.locator('main .panel').first().waitFor({ state: 'attached' });
    return stage;
  }

  async #invoke(call: string, ...given: readonly unknown[]): Promise<void> {
    await this.page.evaluate(`stage.${call}(${given.map((each) => JSON.stringify(each)).join(', ')})`);
  }
  caption = (text: string): Promise<void> => this.#invoke('caption', text);
  count = (text: string): Promise<void> => this.#invoke('count', text);
  /** Shows a full-screen card with these lines. An empty list hides it. */
  card = (lines: readonly string[]): Promise<void> => this.#invoke('card', lines);
  standing = (node: number, kind: Standing, words: string): Promise<void> =>
    this.#invoke('standing', node, kind, words);
  showWide = (isShown: boolean): Promise<void> => this.#invoke('wide', isShown);

  dashboardOf(node: number): Frame {
    return this.#frame(`node-${node}`);
  }
  get wide(): Frame {
    return this.#frame('wide');
  }
  #frame(name: string): Frame {
    const found = this.page.frame({ name });
    if (found === null) throw new Error(`there is no frame ${name} on the stage`);
    return found;
  }
}

export const goTo = (dashboard: Frame, route: Route): Promise<void> =>
  dashboard.evaluate(`location.hash = '${route}'`).then(() => {});

/** A dashboard may wait ten seconds before it tries its node again. It tries at once if it is notified that the network is back. */
export async function reconnect(dashboard: Frame): Promise<void> {
  await dashboard.evaluate(`dispatchEvent(new Event('online'))`);
  await dashboard.locator('header .connection.live').waitFor();
}

/** Scrolls smoothly to the element, as far as the page allows. Without a selector, scrolls to the top. */
export const scrollTo = (dashboard: Frame, selector?: string, block: 'start' | 'end' = 'end'): Promise<void> =>
  dashboard
    .evaluate(
      selector === undefined
        ? `scrollTo({ top: 0, behavior: 'smooth' })`
        : `document.querySelector('${selector}')?.scrollIntoView({ block: '${block}', behavior: 'smooth' })`,
    )
    .then(() => {});
