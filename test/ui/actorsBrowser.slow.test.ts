/** The Actors page in a real browser: every machine on every node. */
import type { Page } from 'playwright-core';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hasBrowser, inBrowser, visitOf } from '../support/browser.ts';
import { see } from '../support/dashboardPage.ts';
import { aHello, aView, fakeFeed, seen } from '../support/fakeFeed.ts';
import { untilTrue } from '../support/waiting.ts';
import { anActor, anActorsHello, charts } from './actorsWorld.ts';

const Actors = suite('actors in a browser');
const test = hasBrowser() ? Actors : Actors.skip;

/** Inspect the drawings on the page: which states are highlighted, and which texts overflow their boxes. */
const litStates = (page: Page): Promise<readonly string[]> =>
  page.evaluate(`[...document.querySelectorAll('.stage .drawing .state.active')].map((state) => state.dataset.state)`);
const tightTexts = (page: Page): Promise<readonly string[]> =>
  page.evaluate(`[...document.querySelectorAll('.chart .state, .chart .label')].flatMap((group) => {
    const box = group.querySelector('rect').getBoundingClientRect();
    return [...group.querySelectorAll('text')].filter((text) => {
      const own = text.getBoundingClientRect();
      return own.left < box.left - 0.5 || own.right > box.right + 0.5 || own.top < box.top - 2 || own.bottom > box.bottom + 2;
    }).map((text) => text.textContent);
  })`);
/** The pixels by which the chart exceeds its box, sideways and downwards, and by which its panel exceeds the window. */
const overflow = (page: Page): Promise<readonly number[]> =>
  page.evaluate(`(() => {
    const { scrollWidth, clientWidth, scrollHeight, clientHeight } = document.querySelector('.stage .drawing');
    const { bottom } = document.querySelector('.stage').getBoundingClientRect();
    return [scrollWidth - clientWidth, scrollHeight - clientHeight, Math.max(0, bottom + scrollY - innerHeight)];
  })()`);

test('show each machine on every node, with active states highlighted and no text overflowing', async () => {
  const feed = await fakeFeed(anActorsHello());
  try {
    await inBrowser(async (browser) => {
      const { page, faults, close } = await visitOf(browser, `${feed.url}?lang=en#actors`, { height: 720 });
      await page.locator('.stage .drawing').waitFor();
      await untilTrue('actors to be wanted', () => feed.wants.at(-1)?.actors === true);
      const rest = { type: 'want', trace: false, oneOf: 1, everyMs: 250, messages: false };
      assert.equal(feed.wants.at(-1), { ...rest, actors: true });
      const leader = page.locator('.stage');
      assert.match(await leader.locator('.node-choice [aria-pressed=true]').innerText(), /8003/);
      await page.getByRole('button', { name: 'node 8001 follower' }).click();
      await page.getByRole('img', { name: 'Statechart of election at node 8001; active: follower' }).waitFor();
      assert.equal(await litStates(page), ['election.follower']);
      assert.equal(await leader.locator('.chips').allTextContents(), ['8001 8002', '8003']);
      assert.is(await leader.locator('.drawing .arrow.taken').count(), 0);
      await page.getByRole('button', { name: 'node 8003 inOffice.leading' }).click();
      await page.getByRole('img', { name: 'Statechart of election at node 8003; active: inOffice.leading' }).waitFor();
      assert.equal(await litStates(page), ['election.inOffice', 'election.inOffice.leading']);
      await leader.getByText('candidate → establishing').waitFor();
      await leader.getByText('peer.disconnected ⇒ probe.consider because mayProbe').waitFor();
      assert.is(await leader.locator('.drawing .arrow.taken').count(), 4, 'the way of the election is lit');

      await page.getByRole('button', { name: 'Pause' }).click();
      const last = [{ event: 'later.event', from: null, wallMs: Date.now(), times: 1, number: 1201 }];
      const later = anActor('election', { states: ['election', 'election.follower'], events: 1201, last });
      feed.tick({ views: [...anActorsHello().views.slice(0, 2), seen(aView(8003, { rest: { actors: [later] } }))] });
      await page.getByRole('button', { name: 'node 8003 follower' }).waitFor();
      assert.is(await page.getByText('later.event').count(), 0);
      await page.getByRole('button', { name: 'Resume' }).click();
      await page.locator('.steps li').first().getByText('later.event').waitFor();
      await page.getByRole('button', { name: 'Changes only' }).click();
      await page.locator('.steps li').first().getByText('establishing → leading').waitFor();

      for (const [actor, chart] of [['node'], ['election'], ['store'], ['link:8003', 'link']] as const) {
        await page.locator('.actor-tree').getByRole('link', { name: actor, exact: true }).click();
        await page.getByRole('heading', { name: `Statechart: ${actor}` }).waitFor();
        const edges = charts.find(({ id }) => id === (chart ?? actor))?.edges.length ?? 0;
        await page
          .locator('.transitions tbody tr')
          .nth(edges - 1)
          .waitFor();
        assert.is(await page.locator('.transitions tbody tr').count(), edges);
        assert.equal(await tightTexts(page), [], actor);
        assert.equal(await overflow(page), [0, 0, 0], actor);
      }
      await see(page, 'not running');
      await page.locator('.actor-tree').getByRole('link', { name: 'pipeline' }).click();
      await see(page, 'Service: pipeline');
      await page.locator('header').getByRole('link', { name: 'Overview' }).click();
      await page.locator('.card').first().waitFor();
      await untilTrue('actors to be wanted only while they are shown', () => feed.wants.at(-1)?.actors === false);
      assert.equal(faults, []);
      await close();

      feed.hello = { ...anActorsHello(), charts: charts.map((chart) => ({ ...chart, hash: 'another' })) };
      const strange = await visitOf(browser, `${feed.url}?lang=en#actors`);
      await see(strange.page, 'There is no diagram for this version of the machine');
      await strange.page.locator('.transitions tbody tr').first().waitFor();
      await strange.close();
      feed.hello = aHello({ inspect: false });
      const off = await visitOf(browser, `${feed.url}?lang=en#actors`);
      await see(off.page, /INSPECT=actors/);
      await off.close();
    });
  } finally {
    await feed.close();
  }
});

Actors.run();
