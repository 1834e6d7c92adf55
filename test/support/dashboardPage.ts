/** Opens a dashboard page in a real browser, connected to a fake node that the test controls. */
import type { Page } from 'playwright-core';
import * as assert from 'uvu/assert';
import { inBrowser, type Visit, type VisitOptions, visitOf } from './browser.ts';
import { aView, type FakeFeed, seen, voters } from './fakeFeed.ts';
import { until } from './waiting.ts';

export interface World extends Visit {
  readonly feed: FakeFeed;
}
/** `hash` selects the page. If `lang` is null, the browser's locale decides. */
export async function onPage(
  feed: FakeFeed,
  body: (world: World) => Promise<void>,
  {
    hash = 'overview',
    lang = 'en',
    ...options
  }: VisitOptions & { readonly hash?: string; readonly lang?: string | null } = {},
): Promise<void> {
  try {
    await inBrowser(async (browser) => {
      const visit = await visitOf(browser, `${feed.url}${lang ? `?lang=${lang}` : ''}#${hash}`, options);
      await body({ ...visit, feed });
      await visit.close();
    });
  } finally {
    await feed.close();
  }
}

/** Goes to a page of the dashboard, and waits until it has loaded its code and its data. */
export async function goTo(page: Page, hash: string): Promise<void> {
  await page.evaluate(`location.hash = '${hash}'`);
  await page.locator(`nav a[href^="#${hash.split('/')[0]}"][aria-current=page]`).waitFor({ state: 'attached' });
  await page.locator('main:has(.panel):not(:has(.loading))').waitFor();
}

export const all = (parts: Parameters<typeof aView>[1] = {}) => voters.map((node) => seen(aView(node, parts)));
/** Filters out faults about `/live`. A refused socket logs a console error, which these tests expect. */
export const besidesLive = (faults: readonly string[]): readonly string[] =>
  faults.filter((fault) => !fault.includes('/live'));
export const see = (page: Page, text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();
export const rowsOf = (page: Page): Promise<readonly string[]> =>
  page.locator('[aria-labelledby=messages] .rows tbody .content').allInnerTexts();
/** Waits for these rows, because the table is drawn one frame later than the text next to it. */
export async function showsRows(page: Page, rows: readonly string[]): Promise<void> {
  const wanted = rows.join('\n');
  const areShown = async (): Promise<true | undefined> =>
    (await rowsOf(page)).join('\n') === wanted ? true : undefined;
  await until('the rows', areShown, 30_000, 50).catch(() => {});
  assert.equal(await rowsOf(page), rows);
}

/** The rows of a titled table, as text. */
export const rowsIn = async (page: Page, title: string): Promise<string[]> => {
  const rows = page.getByRole('region', { name: `${title}: table` }).locator('tbody tr');
  await rows.first().waitFor();
  return (await rows.allInnerTexts()).map((row) => row.replace(/\s+/g, ' ').trim());
};
