/** The Incidents page in a real browser, against scripted fake nodes. */
import { readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { accessibilityViolations, hasBrowser } from '../support/browser.ts';
import { onPage, see } from '../support/dashboardPage.ts';
import { fakeFeed } from '../support/fakeFeed.ts';
import { exampleIncidents } from '../support/incidents.ts';
import { heavy } from '../support/seeds.ts';

const Incidents = suite('the Incidents page');
const test = hasBrowser() ? Incidents : Incidents.skip;
const time = 'incidents/2026-12-20T03:00:00Z/2026-12-20T03:02:00Z';
const why = /Writes at 8001 took up to 262 ms: there was no leader for 263 ms because node 8003 stalled for 2 s/;

test('explains a peak in one sentence, by mouse, by keyboard and through a shared link', async () => {
  await onPage(
    await fakeFeed(),
    async ({ page, feed, faults }) => {
      const chart = page.getByRole('slider', { name: /^Writes at 8001/ });
      const { width = 0 } = (await chart.boundingBox()) ?? {};
      await chart.click({ position: { x: (width * 30.5) / 120, y: 20 } });
      await page.locator('.why').getByText(why).waitFor();
      await see(page, /20 done, 0 failed, 0 still waiting. As seen by clients of 8001/);
      assert.match(page.url(), /\/writes-8001@2026-12-20T03:00:30.000Z$/);
      await page.keyboard.press('ArrowRight');
      await page
        .locator('.why')
        .getByText(/03:00:31: p50 1.3 ms/)
        .waitFor();
      await page.getByRole('button', { name: /^Major Node 8003 stalled for 2 s/, expanded: false }).press('Enter');
      await page.getByRole('button', { name: /No leader .*node 8002 transferred leadership to 8003/ }).press('Enter');
      await see(page, 'As seen by 8001, 8003.');
      const sent = `${feed.url}?lang=en#${time}/writes-8001@2026-12-20T03:00:30.000Z`;
      const other = await page.context().newPage();
      await other.goto(sent);
      await other.locator('.why').getByText(why).waitFor();
      await page.goto(`${feed.url}?lang=en#incidents`);
      await page.getByRole('heading', { name: 'Incidents', exact: true, level: 3 }).waitFor();
      assert.equal(faults, []);
    },
    { hash: time, timezoneId: 'UTC' },
  );
});

heavy(test)(
  'saves its data to a file, reopens it without the cluster, and says why it rejects other files',
  async () => {
    await onPage(
      await fakeFeed(),
      async ({ page, feed, faults }) => {
        const [saved] = await Promise.all([
          page.waitForEvent('download'),
          page.getByRole('button', { name: 'Save as a file' }).click(),
        ]);
        assert.is(saved.suggestedFilename(), 'incidents-8001-20261220T030000Z.json');
        const buffer = readFileSync(await saved.path());
        feed.incidents = { ...exampleIncidents, nodes: [], leaders: [], incidents: [] };
        const choose = (name: string, content: Buffer): Promise<void> =>
          page.getByLabel(/Open a file/).setInputFiles({ name, mimeType: 'application/json', buffer: content });
        await page.goto(`${feed.url}?lang=en#incidents`);
        await choose('half.json', buffer.subarray(0, 1000));
        await see(page, /half.json is damaged or truncated and is not valid JSON/);
        await choose('other.json', Buffer.from('{"dependencies":{}}'));
        await see(page, 'other.json was not saved by this page: its JSON has no valid “node”.');
        await choose('three.json', buffer);
        await see(page, /Showing the file three.json, saved from node 8001/);
        await page.getByRole('button', { name: /^Major Node 8003 stalled for 2 s/, expanded: false }).click();
        await page.getByRole('button', { name: why }).click();
        await page.locator('.why').getByText(why).waitFor();
        assert.equal(await accessibilityViolations(page), []);
        await page.getByRole('button', { name: 'Back to this cluster' }).click();

        await page.evaluate(`(() => {
        const files = new DataTransfer();
        files.items.add(new File([${JSON.stringify(buffer.toString())}], 'dropped.json'));
        document.querySelector('.incidents').dispatchEvent(new DragEvent('drop', { dataTransfer: files, bubbles: true }));
      })()`);
        await see(page, /Showing the file dropped.json/);
        assert.equal(faults, []);
      },
      { hash: time, timezoneId: 'UTC' },
    );
  },
);

heavy(test)('ranks a freeze above many later blips, and links each card with the chart', async () => {
  const feed = await fakeFeed();
  const nodes = exampleIncidents.nodes.map((node) => {
    const msAt = (second: number): number => (second === 10 ? 5000 : second > 80 && second % 4 === 0 ? 150 : 0);
    const slices = node.slices.map((slice, second) =>
      msAt(second) > 0 ? { ...slice, writes: { ...slice.writes, max_ms: msAt(second) } } : slice,
    );
    return node.id === 8001 ? { ...node, slices } : node;
  });
  feed.incidents = { ...exampleIncidents, nodes };
  await onPage(
    feed,
    async ({ page }) => {
      const cards = page.locator('.outage');
      assert.match(await cards.first().innerText(), /^Major .*\s+.*03:00:\d\d .* clients waited up to 5 s$/);
      assert.equal([await cards.count(), await page.locator('.outage.major').count()], [7, 2]);
      await cards.first().getByRole('button').click();
      await page.locator('.marked span').waitFor();
      assert.match(page.url(), /\/outage@2026-12-20T03:00:/);

      // This blip is folded away until it is selected in the chart.
      const lane = page.locator('.track').first();
      const { width = 0 } = (await lane.boundingBox()) ?? {};
      await lane.click({ position: { x: (width * 84.5) / 120, y: 10 } });
      await page.getByRole('button', { name: /03:01:24 .* up to 150 ms/, expanded: true }).waitFor();
      await page.getByRole('button', { name: 'Show more (8 of 13 shown)' }).click();
      await cards.nth(12).waitFor();
    },
    { hash: time, timezoneId: 'UTC' },
  );
});

heavy(test)('loads by itself once its node is back, and marks data that it cannot refresh as old', async () => {
  await onPage(await fakeFeed(), async ({ page }) => {
    const loseNode = () => page.route('**/*', (request) => request.abort('connectionrefused'));
    await page.locator('main .panel').first().waitFor();
    await loseNode();
    await page.evaluate(`location.hash = 'incidents'`);
    await see(page, 'This page could not be loaded. It will load as soon as the node answers.');
    await page.unrouteAll();
    await page.locator('.time-line').waitFor();
    const levels = await page.locator('.strip').first().locator('.level').allInnerTexts();
    assert.equal(levels, ['1 ms', '10 ms', '100 ms', '1 s', '10 s']);

    await loseNode();
    await see(page, /This is old data, up to .*The page keeps trying/);
    await page.evaluate(`location.hash = '${time}'`);
    await see(page, /Could not load incidents .*The page keeps trying/);
    await page.unrouteAll();
    await page.locator('.time-line').waitFor();
    await page.getByText('The page keeps trying').waitFor({ state: 'detached' });
  });
});

test("the overview's line about incidents loads once its node is back, but never reloads the page twice", async () => {
  await onPage(
    await fakeFeed(),
    async ({ page }) => {
      const notice = page.getByText('A part of this page could not be loaded.');
      await page.locator('main .panel').first().waitFor();
      await page.route('**/assets/last-*.js', (request) => request.abort('connectionrefused'));
      await Promise.all([page.waitForEvent('load'), page.evaluate(`location.hash = 'overview'`)]);
      assert.not.match(await notice.innerText(), /It will load/);

      await page.unrouteAll();
      await notice.getByRole('button', { name: 'Try again' }).click();
      await page.locator('.last-incident a').first().waitFor();
      assert.is(await notice.count(), 0);
    },
    { hash: 'cluster' },
  );
});

Incidents.run();
