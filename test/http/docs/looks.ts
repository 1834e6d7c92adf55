/** Checks the appearance of the /docs page. */
import * as assert from 'uvu/assert';
import { accessibilityViolations, clippedTexts, inBrowser, visitOf } from '../../support/browser.ts';
import { anHttpWorld } from '../../support/httpWorld.ts';

interface Reader {
  readonly width: number;
  readonly colorScheme: 'light' | 'dark';
  readonly locale: string;
}

/** axe is slow on so long a page. A `sample` gives it only the first article of each section. */
export async function judgeDocs(reader: Reader, axe: 'whole' | 'sample'): Promise<void> {
  const world = await anHttpWorld({ kill: () => {} });
  await inBrowser(async (browser) => {
    const label = Object.values(reader).join(' ');
    const { page, faults } = await visitOf(browser, `${world.url}/docs`, reader);
    assert.is(await page.getAttribute('html', 'lang'), reader.locale.slice(0, 2), label);
    assert.equal(await clippedTexts(page), [], label);
    const tall = `[...document.querySelectorAll('td:nth-child(2)')].filter((cell) => {
          const range = document.createRange();
          range.selectNodeContents(cell);
          return range.getClientRects().length !== 1;
        }).length`;
    assert.is(await page.evaluate(tall), 0, `${label}: numbers of the table of errors go over several lines`);
    const [wide, seen] = await page.evaluate<[number, number]>('[document.documentElement.scrollWidth, innerWidth]');
    assert.ok(wide <= seen, `${label}: the page is ${wide} wide`);
    const [ground, ink] = await page.evaluate<[string, string]>(
      '[getComputedStyle(document.body).backgroundColor, getComputedStyle(document.body).color]',
    );
    const light = (colour: string): number => Number(/\d+/.exec(colour)?.[0]);
    assert.is(light(ground) > light(ink), reader.colorScheme === 'light', `${label}: ${ink} on ${ground}`);
    assert.equal(faults, [], label);
    if (axe === 'sample')
      await page.evaluate(
        `for (const one of document.querySelectorAll('article ~ article, tr:nth-child(n+6)')) one.remove()`,
      );
    assert.equal(await accessibilityViolations(page), [], label);
  }).finally(() => world.stop());
}
