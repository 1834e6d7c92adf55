import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { packed } from '../../api/live/packedTrace.ts';
import { accessibilityViolations, clippedTexts, hasBrowser } from '../support/browser.ts';
import { all, onPage, rowsOf, see, showsRows, type World } from '../support/dashboardPage.ts';
import { aCluster, aHello, aLogLine, aMessage, aView, fakeFeed, seen } from '../support/fakeFeed.ts';
import { heavy } from '../support/seeds.ts';
import { until } from '../support/waiting.ts';

const Dashboard = suite('dashboard: messages');
const test = hasBrowser() ? Dashboard : Dashboard.skip;

const hostile = [
  '<img src=x onerror="document.title=`owned`">',
  '<script>document.title="owned"</script>',
  '"><svg onload=alert(1)>',
  '</td></tr></table><h1>owned</h1>',
  '{{constructor.constructor("alert(1)")()}}',
  'javascript:alert(1)',
  '\u202Eevil\u202C',
  '\u0000\u0007',
];

test('shows messages as plain text everywhere, whatever they contain', async () => {
  const messages = hostile.map((content, i) => aMessage(i + 1, { content }));
  const story = hostile.map((words, i) => ({ wallMs: i + 1, lamport: i, event: words, words, epoch: 1, leader: 8001 }));
  const views = [seen(aView(8001, { story, links: [{ peer: 8002, up: false, error: hostile[0] as string }] }))];
  const feed = await fakeFeed(aHello({ history: { messages }, views }));
  await onPage(feed, async ({ page, faults }) => {
    feed.onPost = () => ({
      status: 400,
      body: { error: hostile[0], code: hostile[1], hint: hostile[2], detail: hostile[3] },
    });
    await see(page, 'Live');
    await page.getByLabel('Message', { exact: true }).fill(hostile[0] as string);
    await page.keyboard.press('Enter');
    await see(page, /Not sent/);
    await page
      .locator('.rows tbody .content')
      .nth(hostile.length - 1)
      .waitFor();
    const texts = (await rowsOf(page)).join('\n');
    for (const content of hostile.slice(0, 6)) assert.ok(texts.includes(content), content);
    assert.ok(texts.includes('⟨U+202E⟩evil⟨U+202C⟩'));
    feed.log = hostile.map((content, i) => aLogLine(i + 1, { content }));
    await page.goto(`${feed.url}?lang=en#messages/1`);
    await page
      .getByRole('dialog')
      .getByText(hostile[0] as string)
      .waitFor();
    await see(page, '⟨U+202E⟩evil⟨U+202C⟩');
    assert.is(await page.locator('main img, main script, main h1').count(), 0);
    await page.goto(`${feed.url}?lang=en#network`);
    await page.locator('.stories tbody tr').first().waitFor();
    assert.is(await page.title(), '8001 · distributed-log');
    assert.is(await page.locator('main img, main script, main h1').count(), 0);
    assert.equal(
      faults.filter((fault) => !fault.includes('400')),
      [],
    );
  });
});

heavy(test)(
  'marks what the overview leaves out, holds it still when the user scrolls, and drops trimmed messages',
  async () => {
    const many = Array.from({ length: 3000 }, (_, i) => aMessage(1 + i * 20));
    const views = [seen(aView(8001, { status: { lastId: 59_981 } }))];
    const feed = await fakeFeed(aHello({ views, history: { messages: many } }));
    await onPage(feed, async ({ page, faults }) => {
      const hole = page.getByRole('link', { name: 'Ids 59,962 to 59,980 are not shown here' });
      assert.is(await hole.getAttribute('href'), '#messages/59980');
      assert.ok((await page.locator('.rows tbody tr').count()) < 60);
      const rows = page.locator('.rows');
      await rows.evaluate((box) => box.scrollTo(0, 3200));
      await see(page, 'message 58981');
      const before = await rows.innerText();
      feed.tick({ views: all({ messages: [aMessage(70_000, { content: 'newest of all' })] }) });
      await page.locator('.rows [aria-rowcount="6004"]').waitFor();
      await until('the same rows as before', async () => (await rows.innerText()) === before || undefined);
      await rows.evaluate((box) => box.scrollTo(0, 0));
      await see(page, 'Ids 59,982 to 69,999 are not shown here');
      await see(page, 'Ids 70,001 to 90,208 are not shown here');
      feed.cluster = { ...aCluster, firstId: 59_981 };
      await showsRows(page, ['newest of all', 'message 59981']);
      await see(page, 'Earlier messages were trimmed.');
      assert.equal(faults, []);
    });
  },
);

heavy(test)(
  'follows the log, holds still and loads older messages on scrolling back, jumps, and searches',
  async () => {
    const feed = await fakeFeed();
    const needle = { content: `${'hay '.repeat(100)}the needle` };
    feed.log = Array.from({ length: 1300 }, (_, i) => aLogLine(i + 1, i + 1 === 42 ? needle : {}));
    const browse = async ({ page, faults }: World): Promise<void> => {
      await see(page, 'old 1300');
      feed.log = [...feed.log, aLogLine(1301)];
      await see(page, 'old 1301');
      const isFirstShown = async (): Promise<true | undefined> => {
        await page.evaluate(`document.querySelector('.rows').scrollTop = 1e6`);
        return (await rowsOf(page)).at(-1) === 'old 1' ? true : undefined;
      };
      await until('the first message of the log', isFirstShown, 60_000, 100);
      await see(page, 'The log begins here.');
      await see(page, 'Paused');
      assert.ok((await page.locator('.rows tbody tr').count()) < 60);
      feed.log = [...feed.log, aLogLine(1302)];
      await page.getByRole('button', { name: 'Follow newest' }).click();
      await see(page, 'old 1302');

      await page.getByLabel('Go to id').fill('600');
      await page.keyboard.press('Enter');
      await page.locator('.rows .target a[href="#messages/600"]:focus').waitFor();
      await see(page, 'old 610');
      await see(page, 'old 590');
      await until('the message to stay in view', () =>
        page.locator('.target').evaluate((row) => {
          const [own, list] = [row, row.closest('.rows') ?? row].map((one) => one.getBoundingClientRect());
          return (own.top >= list.top && own.bottom <= list.bottom) || undefined;
        }),
      );

      const search = async (text: string): Promise<void> => {
        await page.getByRole('searchbox', { name: 'Search' }).fill(text);
        await page.keyboard.press('Enter');
      };
      await search('NEEDLE');
      await see(page, 'Search complete. Messages searched: 1,302 (1 to 1,302). Found: 1.');
      await showsRows(page, ['…hay hay hay the needle… (410 bytes)']);
      assert.equal(await accessibilityViolations(page, '.messages'), []);
      await search('1,201');
      await showsRows(page, ['old 1201']);
      await search('nowhere');
      await see(page, 'Search complete. Messages searched: 1,302 (1 to 1,302). Found: 0.');
      assert.equal(faults, []);
    };
    await onPage(feed, browse, { hash: 'messages' });
  },
);

const violationWords = [
  ['en', 'Search', 'Show', 'only violations', 'Search complete. Messages searched: 300 (1 to 300). Found: 2.'],
  [
    'es',
    'Buscar',
    'Mostrar',
    'solo violaciones',
    'Búsqueda terminada. Mensajes revisados: 300 (del 1 al 300). Encontrados: 2.',
  ],
] as const;

heavy(test)(
  'shows only violations, by keyboard and in both languages, from the feed and from the whole log',
  async () => {
    const messages = Array.from({ length: 50 }, (_, i) => aMessage(251 + i, { violation: i === 40 }));
    const status = { lastId: 300, lamport: 3000 };
    for (const [lang, search, name, only, done] of violationWords) {
      const feed = await fakeFeed(aHello({ views: [seen(aView(8001, { status }))], history: { messages } }));
      feed.log = Array.from({ length: 300 }, (_, i) => aLogLine(i + 1, i + 1 === 42 ? { lamport_timestamp: 7 } : {}));
      const onlyThem = async ({ page, faults }: World): Promise<void> => {
        await see(page, 'old 300');
        await page.getByRole('searchbox', { name: search, exact: true }).focus();
        await page.keyboard.press('Tab');
        const filter = page.getByRole('combobox', { name, exact: true });
        assert.ok(await filter.evaluate((element) => element.matches(':focus')), 'it is the next stop of the keyboard');
        await page.keyboard.press('ArrowDown');
        await see(page, done);
        assert.is(await filter.locator('option:checked').innerText(), only);
        await showsRows(page, ['old 291', 'old 42']);
        assert.is(await page.locator('.rows tr.violation').count(), 2);
        assert.equal(await accessibilityViolations(page, '.messages'), []);
        assert.equal(faults, []);
      };
      await onPage(feed, onlyThem, { lang, hash: 'messages' });
    }
  },
);

const wholeWords = [
  ['en', 'Message 42', 'Message 41', 'Copy text', 'Close', 'Its Lamport time 7 is not greater than 410,'],
  ['es', 'Mensaje 42', 'Mensaje 41', 'Copiar texto', 'Cerrar', 'Su tiempo de Lamport 7 no es mayor que 410,'],
] as const;

heavy(test)('shows a full message as text, by mouse and keyboard, on a phone, and explains a violation', async () => {
  const long = `${'<b>so long</b> '.repeat(100)}\n\u202Eend`;
  const trace = packed(8001, [
    { seq: 9, lamport: 500, wallMs: 1, kind: 'send', what: 'append', group: 'replication', peer: 8002, ids: [40, 45] },
  ]);
  for (const [lang, name, before, copy, close, why] of wholeWords) {
    const feed = await fakeFeed(aHello({ history: { trace: [[8001, { boot: 1, ...trace }]] } }));
    feed.log = Array.from({ length: 42 }, (_, i) =>
      aLogLine(i + 1, i + 1 === 42 ? { content: long, lamport_timestamp: 7 } : {}),
    );
    const look = async ({ page, faults }: World): Promise<void> => {
      const focusedRow = page.locator('.rows tr.violation a:focus');
      await see(page, 'old 30');
      for (const cell of ['.id', '.at']) assert.ok(await page.locator(`.violation ${cell}`).isVisible(), cell);
      await page.locator('.rows').focus();
      for (const key of ['ArrowDown', 'End', 'Home']) await page.keyboard.press(key);
      await focusedRow.waitFor();
      await page.keyboard.press('Enter');
      const dialog = page.getByRole('dialog', { name });
      await dialog.getByText('⟨U+202E⟩end').waitFor();
      assert.is(await dialog.locator('b').count(), 0);
      await dialog.getByText(why).waitFor();
      assert.is(await dialog.locator('a[href="#trace/8001:9"]').count(), 1);
      assert.equal(await accessibilityViolations(page, 'dialog'), []);
      // The rows behind the dialog are truncated to one line.
      const clipped = (await clippedTexts(page)).filter((text) => !/so long|bytes\)$/.test(text));
      assert.equal(clipped, []);
      await dialog.getByRole('button', { name: copy }).click();
      assert.is(await page.evaluate('navigator.clipboard.readText()'), long);
      await dialog.getByRole('link', { name: before }).click();
      await page.getByRole('dialog', { name: before }).getByText('old 41').waitFor();
      await page.goBack();
      await dialog.waitFor();
      await page.keyboard.press('Escape');
      await dialog.waitFor({ state: 'detached' });
      await focusedRow.waitFor(); // The reader is back at the row.
      await page.getByRole('link', { name: 'old 39' }).click();
      await page.getByRole('button', { name: close }).click();
      await page.getByRole('dialog').waitFor({ state: 'detached' });
      assert.equal(faults, []);
    };
    await onPage(feed, look, {
      lang,
      hash: 'messages',
      width: 360,
      permissions: ['clipboard-read', 'clipboard-write'],
    });
  }
});

Dashboard.run();
