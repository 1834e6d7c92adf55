import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { packed } from '../../http/live/packedTrace.ts';
import { accessibilityViolations, clippedTexts, hasBrowser } from '../support/browser.ts';
import { all, onPage, rowsOf, see, showsRows, type World } from '../support/dashboardPage.ts';
import { aHello, aMessage, aView, fakeFeed, seen } from '../support/fakeFeed.ts';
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

test('renders only the visible rows, follows the newest, and holds still when the user scrolls', async () => {
  const many = Array.from({ length: 3000 }, (_, i) => aMessage(1 + i * 20));
  const views = [seen(aView(8001, { status: { lastId: 59_981 } }))];
  const feed = await fakeFeed(aHello({ views, history: { messages: many } }));
  await onPage(feed, async ({ page, faults }) => {
    await see(page, '3,000 of the newest 59,981 · sample: 1 of 20');
    assert.ok((await page.locator('.rows tbody tr').count()) < 60);
    const rows = page.locator('.rows');
    await rows.evaluate((box) => box.scrollTo(0, 3200));
    await see(page, 'Follow newest');
    const before = await rows.innerText();
    feed.tick({ views: all({ messages: [aMessage(70_000, { content: 'newest of all' })] }) });
    await see(page, 'Follow newest (1 new)');
    assert.is(await rows.innerText(), before);
    await page.getByRole('button', { name: /Follow newest/ }).click();
    await see(page, 'newest of all');
    await page.getByLabel('Search').fill('MESSAGE 5981');
    await see(page, 'Searched the 3,001 messages on this page, ids 1 to 70,000. Found: 1.');
    assert.equal(await rowsOf(page), ['message 5981']);
    await page.getByLabel('Search').fill('nowhere');
    await see(page, 'None of the messages shown here matches.');
    assert.equal(faults, []);
  });
});

test('loads older messages on scrolling back, and says which range a search covered', async () => {
  const messages = Array.from({ length: 50 }, (_, i) => aMessage(251 + i));
  const status = { lastId: 300, lamport: 3000 };
  const feed = await fakeFeed(aHello({ views: [seen(aView(8001, { status }))], history: { messages } }));
  feed.log = Array.from({ length: 300 }, (_, i) => ({
    id: i + 1,
    content: i + 1 === 42 ? 'the needle' : `old ${i + 1}`,
    lamport_timestamp: (i + 1) * 10,
    node_id: 8001,
    seen: i,
    physical_timestamp: 1_795_418_878,
  }));
  await onPage(feed, async ({ page, faults }) => {
    await see(page, 'message 300');
    const isFirstShown = async (): Promise<true | undefined> => {
      await page.evaluate(`document.querySelector('.rows').scrollTop = 1e6`);
      return (await rowsOf(page)).at(-1) === 'old 1' ? true : undefined;
    };
    await until('the first message of the log', isFirstShown, 60_000, 100);
    await see(page, 'The log begins here.');
    assert.ok((await page.locator('.rows tbody tr').count()) < 60);
    await page.getByRole('button', { name: /Follow newest/ }).click();
    await see(page, 'message 300');
    await page.getByLabel('Search', { exact: true }).fill('needle');
    await see(page, 'Searched the 50 messages on this page, ids 251 to 300.');
    await page.getByRole('button', { name: 'Search all 300 in the log' }).click();
    await see(page, 'Searched the log, ids 1 to 300. Found: 1.');
    assert.equal(await rowsOf(page), ['the needle']);
    assert.equal(await accessibilityViolations(page, '.messages'), []);
    assert.equal(faults, []);
  });
});

const violationWords = [
  ['en', 'Show', 'only violations', 'Search all 300 in the log', 'Searched the log, ids 1 to 300. Found: 1.'],
  [
    'es',
    'Mostrar',
    'solo violaciones',
    'Buscar en los 300 del registro',
    'Se buscó en el registro, ids 1 a 300. Encontrados: 1.',
  ],
] as const;

test('shows only violations, by keyboard and in both languages, also from the whole log', async () => {
  const messages = Array.from({ length: 50 }, (_, i) => aMessage(251 + i, { violation: i === 40 }));
  const status = { lastId: 300, lamport: 3000 };
  for (const [lang, name, only, button, done] of violationWords) {
    const feed = await fakeFeed(aHello({ views: [seen(aView(8001, { status }))], history: { messages } }));
    feed.log = Array.from({ length: 300 }, (_, i) => ({
      id: i + 1,
      content: `old ${i + 1}`,
      lamport_timestamp: i + 1 === 42 ? 7 : (i + 1) * 10,
      node_id: 8001,
      seen: i,
      physical_timestamp: 1_795_418_878,
    }));
    const onlyThem = async ({ page, faults }: World): Promise<void> => {
      await see(page, 'message 300');
      await page.getByRole('searchbox').focus();
      await page.keyboard.press('Tab');
      const filter = page.getByRole('combobox', { name, exact: true });
      assert.ok(await filter.evaluate((element) => element.matches(':focus')), 'it is the next stop of the keyboard');
      await page.keyboard.press('ArrowDown');
      await showsRows(page, ['message 291']);
      assert.is(await filter.locator('option:checked').innerText(), only);
      const search = page.getByRole('button', { name: button });
      await search.focus();
      await page.keyboard.press('Enter');
      await see(page, done);
      await showsRows(page, ['old 42']);
      assert.is(await page.locator('.rows tr.violation').count(), 1);
      assert.equal(await accessibilityViolations(page, '.messages'), []);
      assert.equal(faults, []);
    };
    await onPage(feed, onlyThem, { lang });
  }
});

const wholeWords = [
  [
    'en',
    'Message 42',
    'Message 41',
    'Back to message 42',
    'Copy text',
    'Close',
    'Its Lamport time 7 is not greater than 410,',
  ],
  [
    'es',
    'Mensaje 42',
    'Mensaje 41',
    'Volver al mensaje 42',
    'Copiar texto',
    'Cerrar',
    'Su tiempo de Lamport 7 no es mayor que 410,',
  ],
] as const;

test('shows a full message as text, by mouse and keyboard, on a phone, and explains a violation', async () => {
  const long = `${'<b>so long</b> '.repeat(100)}\n\u202Eend`;
  const line = (id: number) => ({
    id,
    content: id === 42 ? long : `old ${id}`,
    lamport_timestamp: id === 42 ? 7 : id * 10,
    node_id: 8002,
    seen: id - 1,
    physical_timestamp: 1_795_418_878,
  });
  const messages = Array.from({ length: 42 }, (_, i) => aMessage(i + 1));
  const cut = aMessage(42, {
    lamport: 415,
    content: long.slice(0, 200),
    bytes: Buffer.byteLength(long),
    violation: true,
  });
  const trace = packed(8001, [
    { seq: 9, lamport: 500, wallMs: 1, kind: 'send', what: 'append', group: 'replication', peer: 8002, ids: [40, 45] },
  ]);
  for (const [lang, name, before, back, copy, close, why] of wholeWords) {
    const history = {
      messages: [...messages.slice(0, 41), { ...cut, lamport: 7 }],
      trace: [[8001, { boot: 1, ...trace }]] as const,
    };
    const feed = await fakeFeed(aHello({ history }));
    feed.log = Array.from({ length: 42 }, (_, i) => line(i + 1));
    const look = async ({ page, faults }: World): Promise<void> => {
      const row = page.locator('.rows tr.violation button');
      await see(page, 'message 41');
      await page.locator('.rows').focus();
      await page.keyboard.press('ArrowDown');
      await page.keyboard.press('End');
      await page.locator('.rows tr.violation button:focus').waitFor();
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
      await dialog.getByRole('button', { name: before }).click();
      await page.getByRole('dialog', { name: before }).getByText('old 41').waitFor();
      await page.getByRole('button', { name: back }).click();
      await dialog.waitFor();
      await page.keyboard.press('Escape');
      await dialog.waitFor({ state: 'detached' });
      assert.ok(await row.evaluate((element) => element.matches(':focus')), 'the reader is back at the row');
      await page.getByText('message 3', { exact: true }).click();
      await page.getByRole('button', { name: close }).click();
      await page.getByRole('dialog').waitFor({ state: 'detached' });
      assert.equal(faults, []);
    };
    await onPage(feed, look, { lang, width: 360, permissions: ['clipboard-read', 'clipboard-write'] });
  }
});

Dashboard.run();
