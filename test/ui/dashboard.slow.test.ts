/** The dashboard in a real browser, against a scripted fake node: its states and user interactions. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hasBrowser, nextFrames, waitForStatusTexts } from '../support/browser.ts';
import { all, besidesLive, onPage, rowsOf, see, showsRows, type World } from '../support/dashboardPage.ts';
import { aCluster, aHello, aLogLine, aMessage, aView, fakeFeed, seen } from '../support/fakeFeed.ts';
import { exampleIncidents } from '../support/incidents.ts';
import { heavy } from '../support/seeds.ts';
import { inWindow } from '../support/tabs.ts';
import { until, untilTrue } from '../support/waiting.ts';

const Dashboard = suite('dashboard');
const test = hasBrowser() ? Dashboard : Dashboard.skip;

test('goes through connecting, live, stale, reconnecting and live again without losing or duplicating rows', async () => {
  const feed = await fakeFeed(null);
  feed.isSilent = true;
  await onPage(feed, async ({ page, faults }) => {
    await see(page, 'Messages sent');
    await waitForStatusTexts(page, 'Connecting…', 'No response from the node yet');
    feed.hello = aHello({ history: { messages: [aMessage(1), aMessage(2)] } });
    feed.drop();
    const told = ['Live'];
    await waitForStatusTexts(page, ...told);
    await showsRows(page, ['message 2', 'message 1']);
    const want = await until('what the page wants', () => feed.wants.at(-1));
    assert.equal(want, { type: 'want', trace: false, actors: false, oneOf: 1, everyMs: 200, messages: true });

    told.push('No data for');
    await waitForStatusTexts(page, ...told);
    assert.is(await page.locator('.card .figure').first().innerText(), '38,113');
    feed.isSilent = false;
    feed.tick({ views: all({ messages: [aMessage(3)] }) });
    told.push('Live');
    await waitForStatusTexts(page, ...told);
    await showsRows(page, ['message 3', 'message 2', 'message 1']);

    feed.isDown = true;
    feed.drop();
    await see(page, 'Not connected: sending is disabled until the node is back.');
    told.push('Connection lost');
    await waitForStatusTexts(page, ...told);
    assert.is((await rowsOf(page)).length, 3);
    feed.hello = aHello({ history: { messages: [aMessage(2), aMessage(3), aMessage(4)] } });
    feed.isDown = false;
    await waitForStatusTexts(page, ...told, 'Live');
    await showsRows(page, ['message 4', 'message 3', 'message 2', 'message 1']);
    await waitForStatusTexts(page, ...told, 'Connection to the node restored');
    assert.equal(besidesLive(faults), []);
  });
});

heavy(test)('fetches what it missed in a background tab, and a gap below its newest message', async () => {
  const views = (lastId: number) => [seen(aView(8001, { status: { lastId } }))];
  const feed = await fakeFeed(aHello({ views: views(3), history: { messages: [aMessage(1), aMessage(3)] } }));
  feed.log = [1, 2, 3].map((id) => aLogLine(id));
  await inWindow(async (open) => {
    const tab = await open(`${feed.url}?lang=en`);
    const rows = `[...document.querySelectorAll('.rows tbody .content')].map((row) => row.textContent).join()`;
    const shows = (wanted: string) => untilTrue(wanted, async () => (await tab.evaluate(rows)) === wanted);
    await shows('message 3,old 2,message 1');
    feed.tick({ views: views(3) });
    await open('about:blank');
    await untilTrue('the tab to unsubscribe', () => feed.wants.at(-1)?.everyMs === 0);
    assert.is(await tab.evaluate('document.visibilityState'), 'hidden');
    feed.isSilent = true; // Its beat would repeat the old view, which a node never does once it has a newer message.
    feed.log = [aLogLine(4)];
    await tab.bringToFront();
    await untilTrue('the tab to subscribe again', () => feed.wants.at(-1)?.everyMs === 200);
    feed.tick({ views: views(4) });
    await shows('old 4,message 3,old 2,message 1');
  }).finally(() => feed.close());
});

heavy(test)('fetches the backlog once on opening, and again after a reconnect', async () => {
  const views = (lastId: number) => [seen(aView(8001, { status: { lastId } }))];
  const feed = await fakeFeed(aHello({ views: views(250) }));
  feed.isSilent = true;
  feed.log = Array.from({ length: 20 }, (_, i) => aLogLine(231 + i));
  await onPage(feed, async ({ page, faults }) => {
    await see(page, 'old 250');
    feed.hello = aHello({ views: views(252) });
    feed.log = [aLogLine(251), aLogLine(252)];
    feed.drop();
    await see(page, 'old 252');
    assert.equal((await rowsOf(page)).slice(0, 4), ['old 252', 'old 251', 'old 250', 'old 249']);
    // The feed does not report messages committed between the hello and the first view, so the page must fetch them.
    // A view from a node that is still reading its log does not count, because it has no messages yet.
    feed.tick({ views: [seen(aView(8001, { status: { role: 'starting', lastId: 0 } }))] });
    feed.log = [aLogLine(253)];
    feed.tick({ views: views(253) });
    await see(page, 'old 253');
    feed.tick({ views: views(254) });
    await see(page, 'Id 254 is not shown here');
    await page.evaluate(`fetch('/session').then((response) => response.text())`); // A needless read would have come first.
    assert.equal(
      feed.reads.map((query) => /last=(\d+)/.exec(query)?.[1]),
      ['21', '3', '2'],
    );
    assert.equal(besidesLive(faults), []);
  });
});

test('reports problems: a node down, no leader, nodes that disagree, violations, a version mismatch', async () => {
  const feed = await fakeFeed(aHello({ history: { messages: [aMessage(7, { violation: true, content: 'late' })] } }));
  await onPage(feed, async ({ page, faults }) => {
    await see(page, 'Live');
    const row = page.locator('.rows tr', { hasText: 'late' });
    assert.ok((await row.innerText()).includes('VIOLATION'));
    const [ground, plain] = await page.evaluate<[string, string]>(
      `[getComputedStyle(document.querySelector('.rows .violation')).backgroundColor, getComputedStyle(document.querySelector('.rows')).backgroundColor]`,
    );
    assert.is.not(ground, plain);

    const head = page.locator('header .identity');
    assert.not.ok((await head.innerText()).includes('ME'));
    feed.tick({ views: all({ status: { leader: 8001 } }) });
    await head.getByText('ME').waitFor();
    assert.is(await page.title(), '★ 8001 · distributed-log');
    await waitForStatusTexts(page, 'Node 8001 is the leader');

    const cut = [{ peer: 8002, up: false, link: 'waiting', error: 'connection refused' }] as const;
    feed.tick({ views: [seen(aView(8001, { links: cut })), seen(aView(8003))] });
    await see(page, /Node 8001 cannot reach 8002, last update/);

    feed.tick({ views: all({ status: { leader: null, role: 'probing' } }) });
    await see(page, /Node 8001 has had no leader for .* Writes to this node wait for a leader/);
    feed.tick({ views: [seen(aView(8001)), seen(aView(8002, { status: { leader: 8002 } })), seen(aView(8003))] });
    await see(page, 'The nodes disagree about the leader');
    await see(page, 'Node 8002 reports 8002, epoch 5');
    feed.tick({ views: all({ metrics: { violations: 2 } }) });
    await waitForStatusTexts(page, '2 causality violations');
    await page.getByRole('link', { name: 'show them' }).click();
    const chosen = page.getByLabel('Show', { exact: true }).locator('option:checked');
    await chosen.getByText('only violations').waitFor({ state: 'attached' });
    await page.getByLabel('Show', { exact: true }).selectOption('all');
    await page.goBack();
    await page.getByRole('link', { name: 'show them' }).click();
    await chosen.getByText('only violations').waitFor({ state: 'attached' });
    assert.equal(faults, []);

    feed.hello = aHello({ version: 99 });
    feed.drop();
    await page.getByRole('button', { name: 'Reload' }).waitFor();
    assert.equal(besidesLive(faults), []);
  });
});

heavy(test)('treats data it has not received as unknown, and shows the source and age of stale data', async () => {
  const feed = await fakeFeed(aHello({ views: [] }));
  await onPage(feed, async ({ page }) => {
    await see(page, 'Live');
    const head = page.locator('header .identity');
    assert.not.match(await head.innerText(), /⚠/, 'not told yet is not none');
    assert.is(await page.locator('.banner.warn, .banner.bad').count(), 0);
    const links = [{ peer: 8003, up: false, link: 'waiting', error: 'connection refused' }] as const;
    feed.tick({ views: [seen(aView(8001, { status: { leader: null }, links })), seen(aView(8002))] });
    await head.getByText('none known').waitFor();
    await see(page, /Node 8001 has had no leader for .*, but 8002 reports 8003 as the leader/);
    await see(page, 'Node 8001 cannot reach 8003, but 8002 can: the node is up, so check the link');
    feed.isSilent = true;
    await see(page, /Node 8001 is not responding. Showing its data as of \d\d:\d\d:\d\d/);
  });
});

heavy(test)('does not round an unknown metric to zero, or a nearly complete sample to all', async () => {
  const messages = Array.from({ length: 100 }, (_, i) => aMessage(i < 99 ? i + 1 : 101));
  const idle = { status: { lastId: 101 }, metrics: { averageMs: 0, p95Ms: 0 } };
  const feed = await fakeFeed(aHello({ views: all(idle), history: { messages, points: [[1, 2, null, null]] } }));
  const nodes = exampleIncidents.nodes.map((node) => (node.id === 8003 ? { ...node, since: null, slices: [] } : node));
  feed.incidents = { ...exampleIncidents, nodes };
  await onPage(feed, async ({ page, faults }) => {
    await see(page, 'message 101');
    await see(page, 'Id 100 is not shown here');
    const latency = page.locator('.card', { hasText: 'Write latency' });
    await latency.getByText('1.3 ms', { exact: true }).waitFor();
    assert.match(await latency.innerText(), /clients: up to 5.1 ms\s+8002: 1.3 ms\s*8003: \?$/);
    assert.is(await page.getByText('0 ms').count(), 0);
    const later = { ...idle, status: { lastId: 101 }, messages: [aMessage(100)] };
    feed.tick({ views: all(later) });
    await see(page, 'message 100');
    assert.is(await page.getByText('not shown here').count(), 0);
    await see(page, 'Seconds without writes are gaps.');
    assert.equal(faults, []);
  });
});

test('retries a send like any client until its outcome is known, and keeps the text and key after an error', async () => {
  const feed = await fakeFeed(aHello());
  await onPage(feed, async ({ page, faults }) => {
    const box = page.getByLabel('Message', { exact: true });
    await see(page, 'Live');
    await box.fill("it's");
    const refused = { error: 'Not now', code: 'FORBIDDEN', outcome: 'not_done', hint: 'Ask somebody.' };
    feed.onPost = () => ({ status: 403, body: refused });
    await page.keyboard.press('Enter');
    await see(page, /Not now/);
    assert.is(await box.inputValue(), "it's");
    const written = { status: 200, body: { id: 12, lamport_timestamp: 1234 } };
    feed.onPost = () => {
      feed.onPost = () => written;
      return { status: 503, body: { error: 'Outcome unknown', code: 'OUTCOME_UNKNOWN', outcome: 'unknown' } };
    };
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await see(page, 'Committed as id 12, Lamport 1,234');
    assert.is(await box.inputValue(), '');
    assert.is(feed.posts.length, 3);
    for (const { body, headers } of feed.posts) {
      assert.equal(JSON.parse(body), ["it's"]);
      assert.is(headers.authorization, undefined, 'the page holds no token');
    }
    assert.is(new Set(feed.posts.map(({ headers }) => headers['idempotency-key'])).size, 1);
    for (let i = 0; i < 11; i++) {
      feed.onPost = () => ({ status: 200, body: { id: 20 + i, lamport_timestamp: 1 } });
      await box.fill(`next ${i}`);
      await page.keyboard.press('Enter');
      await see(page, `Committed as id ${20 + i},`);
    }
    await see(page, 'Sent from here (10)');
    const keys = new Set(feed.posts.map(({ headers }) => headers['idempotency-key']));
    assert.is(keys.size, feed.posts.length - 2);
    assert.equal(
      faults.filter((fault) => !/403|503/.test(fault)),
      [],
    );
  });
});

heavy(test)('offers fault injection only if the node allows it, and asks for confirmation', async () => {
  const feed = await fakeFeed(aHello({ chaos: { supervised: true, active: [] } }));
  await onPage(
    feed,
    async ({ page, faults }) => {
      await page.getByRole('button', { name: 'Kill' }).click();
      const dialog = page.getByRole('dialog', { name: 'Kill node 8003?' });
      await dialog.getByText('It is the current leader', { exact: false }).waitFor();
      await page.keyboard.press('Escape');
      await dialog.waitFor({ state: 'detached' });
      assert.is(await page.evaluate('document.activeElement.textContent'), 'Kill');
      assert.is(feed.posts.length, 0);
      await page.getByRole('button', { name: 'Cut link' }).click();
      await page.getByRole('button', { name: 'Confirm' }).click();
      await page.getByRole('dialog').waitFor({ state: 'detached' });
      await untilTrue('the order', () => feed.posts.length === 1);
      assert.is(feed.posts[0]?.path, '/chaos/cut');
      assert.equal(JSON.parse(feed.posts[0]?.body ?? ''), { node: 8003, peer: 8001, ms: 30_000 });
      const fault = { id: 'c1', what: 'cut', node: 8003, peer: 8001, healsAtWallMs: Date.now() + 29_000 } as const;
      feed.tick({ chaos: [fault] });
      await page
        .locator('header')
        .getByText(/8003 ✕ 8001, heals in \d+ s/)
        .waitFor();
      feed.onPost = () => ({ status: 409, body: { error: 'Chaos refused', detail: 'it is dead already' } });
      await page.getByRole('button', { name: 'Freeze' }).click();
      await page.getByRole('button', { name: 'Confirm' }).click();
      await see(page, 'Chaos refused: it is dead already');
      // The node that serves the page dies before it responds.
      await page.route('**/kill', (route) => route.abort());
      await page.locator('.chaos select').first().selectOption('8001');
      await page.getByRole('button', { name: 'Kill' }).click();
      const unanswered = page.waitForEvent('requestfailed');
      await page.getByRole('button', { name: 'Confirm' }).click();
      await unanswered;
      await nextFrames(page);
      assert.is(await page.getByText('Request failed').count(), 0);
      feed.hello = aHello();
      feed.drop();
      await page.getByRole('button', { name: 'Kill' }).waitFor({ state: 'detached' });
      assert.equal(
        besidesLive(faults).filter((one) => !/409|ERR_FAILED/.test(one)),
        [],
      );
    },
    { hash: 'network' },
  );
});

heavy(test)('works by keyboard, requests nothing while hidden, and remembers language and colours', async () => {
  const feed = await fakeFeed(aHello({ history: { messages: [aMessage(1)] } }));
  await onPage(feed, async ({ page, faults }) => {
    await see(page, 'message 1');
    await page.keyboard.press('Tab');
    assert.is(await page.evaluate('document.activeElement.className'), 'skip');
    await page.keyboard.press('Enter');
    assert.is(await page.evaluate('document.activeElement.id'), 'main');
    for (const [name, heading] of [
      ['Network', 'Events reported by each node'],
      ['Overview', 'Messages'],
    ] as const) {
      await page.getByRole('navigation').getByRole('link', { name }).click();
      await page.getByRole('heading', { name: heading, exact: true }).waitFor();
      assert.is(await page.getByRole('navigation').locator('[aria-current]').innerText(), name);
    }
    await page.getByLabel('Language').selectOption('es');
    await see(page, 'Mensajes enviados');
    assert.is(await page.getAttribute('html', 'lang'), 'es');
    await page.getByLabel('Tema').selectOption('dark');
    assert.is(await page.evaluate('getComputedStyle(document.documentElement).colorScheme'), 'dark');
    await page.goto(`${feed.url}#network`);
    await see(page, 'Eventos notificados por cada nodo');
    await page.evaluate(`{
      Object.defineProperty(document, 'hidden', { value: true, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'));
    }`);
    await untilTrue('nothing to be wanted', () => feed.wants.at(-1)?.everyMs === 0);
    // Ignore requests that were still pending when the page navigated away.
    const others = faults.filter((fault) => !fault.endsWith(' net::ERR_ABORTED'));
    assert.equal(others, []);
  });
});

heavy(test)('links to the nodes whose address it knows, and draws its charts', async () => {
  const nodeUrls = { 8002: 'http://two.example:8002' };
  await onPage(await fakeFeed(aHello({ nodeUrls, history: { points: [[1, 2, 3, 4]] } })), async ({ page, faults }) => {
    await page.locator('.picture canvas').first().waitFor();
    const others = page.locator('.nodes a');
    assert.equal(await others.allInnerTexts(), ['8002']);
    assert.is(await others.getAttribute('href'), 'http://two.example:8002/dashboard#overview');
    assert.equal(faults, []);
  });
});

heavy(test)('shows voters, learners and their progress, and the command that an operator should run next', async () => {
  const look = async ({ page, feed, faults }: World): Promise<void> => {
    await page.getByText('as seen by node 8001').waitFor();
    const rows = await page.locator('.membership tbody tr').allInnerTexts();
    assert.equal(
      rows.map((row) => row.replace(/\s+/g, ' ')),
      [
        '8001 voter 0.4.0 ● this node 0 2 GB, 8 GB free 10.0.0.1:9001',
        '8002 voter unknown ✕ not from 8001 unknown unknown unknown',
        '8003 ★ leader 0.4.0 ● yes 0 2 GB, 8 GB free 10.0.0.3:9001',
        '8004 learner 0.4.0 ● yes 50% 45,100 behind 2 GB, 8 GB free 10.0.0.4:9001',
      ],
    );
    await page.getByText('distributed-log voters 8001,8003,8004').waitFor();
    const rescue = { firstId: 50_001, nextId: 1_000_000_000, physicalSeconds: 1.8e9 };
    feed.cluster = { ...aCluster, nodes: aCluster.nodes.slice(0, 3), rescue };
    await page.getByText('8001 cannot reach voter 8002. Start it with its original data folder.').waitFor();
    await page.getByText(/on 2027-01-15 .*: acknowledged messages from id 50,001 onward may be lost/).waitFor();
    await page.getByText('There is no archive.').waitFor();
    const archive = { timeline: 'a-b', firstId: 1, seconds: 90 * 86_400 };
    feed.cluster = { ...aCluster, firstId: 2001, keep: { bytes: 125e9, seconds: 30 }, archive };
    const uploads = { lagSeconds: 75, error: { kind: 'unavailable', message: 'no bucket' } } as const;
    const status = { archive: uploads, blockedTrim: { cause: 'noRoom', streamId: 7 } } as const;
    feed.tick({ views: [seen(aView(8001)), seen(aView(8003, { status }))] });
    for (const text of [
      'older than 30 s or fall outside the newest 125 GB',
      'begins at id 2,001. It takes up to 2 GB',
      'Trimming is blocked',
      "About 95 % of the log's 2.00 GB is deleted data",
      'distributed-log retention --gb 0.5',
      'about 100 MB live, 1.90 GB reclaimable',
      'Compaction is turned off at node 8003',
      'the leader is not uploading',
      'The archive begins at id 1, and keeps at least the last 90 days.',
      'a-b is 75 s behind',
      'The leader cannot upload: no bucket',
      'ARCHIVE_URL is missing on 8001',
    ])
      await page.getByText(text).waitFor();
    feed.cluster = { ...aCluster, nodes: aCluster.nodes.map((node) => ({ ...node, isUp: node.id === 8001 })) };
    await page.getByText(/cannot reach a majority of the voters.*distributed-log rescue FOLDER/).waitFor();
    assert.equal(faults, []);
  };
  const limit = { command: 'retention --gb 0.5', bytes: 5e8, plain_messages: 0, has_unkept_streams: false };
  const compaction = {
    live_bytes: 1e8,
    reclaimable_bytes: 1.9e9,
    held_back: { cause: 'setting', node: 8003 },
  } as const;
  await onPage(await fakeFeed(undefined, { deleted: { bytes: 1.9e9, log_bytes: 2e9, limit }, compaction }), look, {
    hash: 'cluster',
  });
});

test('says to run upgrade while a leader of an earlier release leaves the log below the floor', async () => {
  await onPage(await fakeFeed(), async ({ page, feed, faults }) => {
    const nodes = aCluster.nodes.map((node) => ({ ...node, release: node.isLeader ? '0.13.0' : '0.14.0' }));
    const note = page.locator('.health', { hasText: /8001 .* format 9\. Run: distributed-log upgrade/ });
    feed.cluster = { ...aCluster, format: { agreed: 9, known: 10 }, nodes };
    await note.waitFor();
    feed.cluster = { ...aCluster, format: { agreed: 10, known: 10 }, nodes };
    await note.waitFor({ state: 'detached' });
    assert.equal(faults, []);
  });
});

Dashboard.run();
