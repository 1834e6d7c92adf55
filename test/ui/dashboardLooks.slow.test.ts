/** The dashboard's appearance (looks.ts): CI checks the overview. The soak tries each state, and every page with every reader. */
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hasBrowser } from '../support/browser.ts';
import { besidesLive, onPage, type World } from '../support/dashboardPage.ts';
import { aHello, aView, type FakeFeed, fakeFeed, seen } from '../support/fakeFeed.ts';
import { heavy } from '../support/seeds.ts';
import { aBusyHello, judge, judgePages, pages, readers } from './looks.ts';

const Looks = suite('dashboard layouts');
const test = hasBrowser() ? Looks : Looks.skip;

test('are right on the overview', () => judgePages(readers[0], pages.slice(0, 1)));

heavy(test)('are right on every page, and in each language, theme and width', async () => {
  for (const [i, reader] of readers.entries())
    await judgePages(
      reader,
      pages.filter((_, place) => place % readers.length === i),
    );
});

interface State {
  readonly name: string;
  readonly hello: () => ReturnType<typeof aHello> | null;
  readonly happens?: (feed: FakeFeed, page: Page) => Promise<void>;
}
const states: readonly State[] = [
  { name: 'first load', hello: () => null },
  { name: 'empty', hello: () => aHello() },
  {
    name: 'stale',
    hello: aBusyHello,
    happens: async (feed, page) => {
      feed.isSilent = true;
      await page.locator('.connection.stale').waitFor();
    },
  },
  {
    name: 'reconnecting',
    hello: aBusyHello,
    happens: async (feed, page) => {
      feed.isDown = true;
      feed.drop();
      await page.locator('.connection.reconnecting').waitFor();
    },
  },
  {
    name: 'many troubles',
    hello: () => aBusyHello({ chaos: { supervised: true, active: [] } }),
    happens: async (feed, page) => {
      const links = [{ peer: 8002, up: false, link: 'waiting', error: 'connect ECONNREFUSED 127.0.0.1:9002' }] as const;
      const chaos = [
        { id: 'k', what: 'killed', node: 8002, healsAtWallMs: Date.now() + 20_000 },
        { id: 'c', what: 'cut', node: 8001, peer: 8003, healsAtWallMs: Date.now() + 30_000 },
      ] as const;
      feed.tick({
        chaos,
        views: [
          seen(aView(8001, { links, metrics: { violations: 3 }, status: { diskFull: true } })),
          seen(aView(8003, { status: { leader: 8001, trouble: 'IDENTITY_LOST' } })),
        ],
      });
      await page.locator('.banner.bad').waitFor(); // Appears once the nodes have disagreed for a while.
      await page.getByText(/está lleno.*no tiene conexión con 8002.*tiene otro disco/).waitFor();
    },
  },
  {
    name: 'another version',
    hello: () => aHello({ version: 9 }),
    happens: (_, page) => page.locator('.banner.bad').waitFor(),
  },
];

heavy(test)('are right in every state', async () => {
  for (const [i, { name, hello, happens }] of states.entries())
    for (const hash of name === 'many troubles' ? ['overview', 'network'] : ['overview']) {
      const look = async ({ page, feed, faults }: World): Promise<void> => {
        await page.locator('main .panel').first().waitFor();
        if (feed.hello?.version === aHello().version) await page.locator('.connection.live').waitFor();
        await happens?.(feed, page);
        await judge(page, `${name} ${hash}`);
        assert.equal(besidesLive(faults), [], name);
      };
      await onPage(await fakeFeed(hello()), look, { ...readers[i % readers.length], hash, lang: null });
    }
});

heavy(test)('hold with text twice as large, with forced colours, and with the charts as tables', async () => {
  const look = async ({ page, faults }: World): Promise<void> => {
    await page.locator('.picture canvas').last().waitFor();
    for (let i = 0; i < 2; i++) await page.getByRole('button', { name: 'Como tabla' }).first().click();
    await page.evaluate(`document.documentElement.style.fontSize = '200%'`);
    await page.locator('.twin').nth(1).waitFor();
    const rows = await page.locator('.twin tbody tr').count();
    assert.ok(rows >= 40 && rows <= 62, `${rows} rows`);
    await judge(page, 'large forced');
    assert.equal(faults, []);
  };
  await onPage(await fakeFeed(aBusyHello()), look, { lang: 'es', width: 900, forcedColors: 'active' });
});

Looks.run();
