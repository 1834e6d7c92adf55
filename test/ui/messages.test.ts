/** The logic of the Messages page: reading a window of the log, searching it, and presenting content. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, LogError } from '../../client/index.ts';
import { minIdGap } from '../../protocol/membership/configuration.ts';
import { linkTo } from '../../ui/messages/address.ts';
import { Browser, maxRows } from '../../ui/messages/browser.ts';
import { hexDump, indented, textIn, withQuotedValues } from '../../ui/messages/content.ts';
import { idIn, placeIn } from '../../ui/messages/parseAddress.ts';
import type { Row } from '../../ui/messages/rowWindow.ts';
import { maxFound, Search } from '../../ui/messages/search.ts';
import { logSource, nextPageSize, type Source } from '../../ui/messages/source.ts';
import { aLogLine, aMessage } from '../support/fakeFeed.ts';
import { inWorld } from '../support/httpWorld.ts';
import { slow } from '../support/seeds.ts';
import { until } from '../support/waiting.ts';

const never = new AbortController().signal;
const idsOf = (rows: readonly Row[] = []): readonly number[] => rows.map(({ id }) => id);
const range = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, i) => from + i);
const texts = (from: number, to: number): string[] => range(from, to).map((id) => `message ${id}`);

/** A log in memory that a test can grow and break. */
function aSource(lastId: number, partsOf: (id: number) => Partial<Row> = () => ({})) {
  const rows = async (from: number, to: number): Promise<Row[]> => {
    if (source.error) throw source.error;
    return range(Math.max(1, from), Math.min(to, source.lastId)).map((id) => ({ ...aMessage(id), ...partsOf(id) }));
  };
  const source: Source & { lastId: number; error?: LogError | undefined } = {
    lastId,
    before: async (id, count) => {
      const end = Math.min(id - 1, source.lastId);
      return { rows: await rows(end - count + 1, end), start: end <= count ? 'first' : null };
    },
    after: (id, count) => rows(id + 1, id + count),
    get: async (id) => (await rows(id, id))[0],
  };
  return source;
}

/** Runs a browser. `reach` acts as a table that is scrolled to one end until a condition holds. */
async function browsing(source: Source, body: (browser: Browser, reach: Reach) => Promise<void>): Promise<void> {
  const browser = new Browser(() => source);
  const stop = new AbortController();
  const running = browser.run(stop.signal);
  const reach: Reach = (end, isThere) =>
    until(
      String(isThere),
      async () => {
        if (isThere(idsOf(browser.window.peek()?.rows))) return true;
        browser.approach({ older: end === 'older', newer: end === 'newer' });
        return undefined;
      },
      30_000,
      1,
    );
  try {
    await body(browser, reach);
  } finally {
    stop.abort();
    await running;
  }
}
type Reach = (end: 'older' | 'newer' | null, isThere: (ids: readonly number[]) => boolean) => Promise<unknown>;

const Window = suite('a window of messages');

Window('moves back to the first message and forward again, bounded and without holes', () =>
  browsing(aSource(maxRows + 700), async (browser, reach) => {
    browser.pause();
    await reach('older', (ids) => ids[0] === 1);
    assert.equal([idsOf(browser.window.peek()?.rows), browser.window.peek()?.start], [range(1, maxRows), 'first']);
    await reach('newer', (ids) => ids.at(-1) === maxRows + 700);
    assert.equal([idsOf(browser.window.peek()?.rows), browser.window.peek()?.start], [range(701, maxRows + 700), null]);
  }),
);
slow(Window)('retries after a failure, and skips to the end of a log that grows faster than it reads', async () => {
  const source = aSource(10);
  source.error = new LogError('UNREACHABLE', 'down');
  await browsing(source, async (browser, reach) => {
    await reach(null, () => browser.error.peek() !== null);
    source.error = undefined;
    await reach(null, (ids) => ids.at(-1) === 10 && browser.error.peek() === null);
    source.lastId = 1_000_000;
    await reach(null, (ids) => ids.at(-1) === 1_000_000);
    assert.equal(idsOf(browser.window.peek()?.rows), range(999_961, 1_000_000));
  });
});
Window('ignores a response that arrives after the user has jumped elsewhere', async () => {
  const source = aSource(9000);
  const seen: number[] = [];
  await browsing(source, async (browser, reach) => {
    browser.window.subscribe((page) => seen.push(...idsOf(page?.rows)));
    browser.jumpTo(500);
    await reach(null, (ids) => ids.includes(500));
    assert.equal([Math.max(...seen) < 600, browser.target.peek()], [true, { asked: 500, id: 500 }]);
  });
});
slow(Window)(
  'drops trimmed messages from its rows and from the search results, and then cannot open them',
  inWorld(async ({ url, node, expireAll }) => {
    node.fill(texts(1, 30));
    const source = logSource(connect(url));
    await browsing(source, async (browser, reach) => {
      await reach('older', (ids) => ids[0] === 1);
      await browser.search.start(source, { text: 'message 2', onlyViolations: false });
      await node.change({ first_id: 28 });
      await reach('older', (ids) => ids[0] === 28 && browser.window.peek()?.start !== null);
      assert.equal([browser.window.peek()?.start, idsOf(browser.search.found.peek()?.rows)], ['trimmed', [28, 29]]);
      assert.is(await source.get(27, never), undefined);
      browser.jumpTo(3);
      await reach(null, () => browser.target.peek()?.id === 28);
      browser.jumpTo(1_000_000);
      await reach(null, () => browser.target.peek()?.id === 30);
      await expireAll();
      assert.equal(await source.before(Infinity, 5, never), { rows: [], start: 'trimmed' });
    });
  }),
);
Window('reads fewer messages at once when they are large', () => {
  const sized = (bytes: number): readonly Row[] => [aMessage(1, { bytes })];
  assert.equal(
    [100, 50_000, 1024 * 1024].map((bytes) => nextPageSize(40, sized(bytes), 200)),
    [200, 40, 2],
  );
});
Window.run();

const Reading = suite('reading the log');

Reading('checks the first message of a page against its predecessor', async () => {
  const fetch = async (): Promise<Response> => {
    const lines = range(19, 30).map((id) => aLogLine(id, id % 10 === 0 ? { lamport_timestamp: id * 10 - 15 } : {}));
    const body = lines.map((line) => `${JSON.stringify(line)}\n`).join('');
    return new Response(body, { headers: { 'lamport-time': '300', 'last-id': '30' } });
  };
  const { rows } = await logSource(connect('http://127.0.0.1:1', { fetch })).before(31, 11, never);
  assert.equal([idsOf(rows), idsOf(rows.filter(({ violation }) => violation))], [range(20, 30), [20, 30]]);
});
for (const nextId of [151 + minIdGap, 1_000_000_000]) {
  Reading(
    `crosses a gap that ends at id ${nextId} in both directions, with few requests`,
    inWorld(async ({ url, node }) => {
      node.fill(texts(1, 150));
      await node.change({ next_id: nextId });
      const source = logSource(connect(url));
      assert.equal(idsOf((await source.before(Infinity, 3, never)).rows), [148, 149, 150], 'nothing has come since');
      node.fill(['new 1', 'new 2']);
      const all = [...range(1, 150), nextId, nextId + 1];
      assert.equal(idsOf((await source.before(nextId + 2, 10, never)).rows), [nextId, nextId + 1]);
      await browsing(source, async (browser, reach) => {
        await reach('older', (ids) => ids[0] === 1);
        assert.equal(idsOf(browser.window.peek()?.rows), all);
      });
      for (const onlyViolations of [false, true]) {
        const search = new Search();
        await search.start(source, { text: onlyViolations ? '' : 'new 1', onlyViolations });
        const { state, rows, count } = search.found.peek() ?? {};
        assert.equal([state, idsOf(rows), count], ['done', onlyViolations ? [] : [nextId], all.length]);
      }
      assert.ok(node.readCalls < 40, `${node.readCalls} reads`);
    }),
  );
}
Reading(
  'reaches into the archive only when the user scrolls that far',
  inWorld(async ({ url, node }) => {
    node.fill(texts(1, 20));
    node.fill(texts(21, 30));
    node.archivedBefore = 21;
    let archiveReads = 0;
    node.bucket = async () => void archiveReads++;
    await browsing(logSource(connect(url)), async (_, reach) => {
      await reach(null, (ids) => ids.at(-1) === 30);
      assert.is(archiveReads, 0);
      await reach('older', (ids) => ids.length === 30);
      assert.ok(archiveReads > 0);
    });
  }),
);
Reading.run();

const Searching = suite('searching');

async function searched(source: Source, text: string, onlyViolations = false) {
  const search = new Search();
  await search.start(source, { text, onlyViolations });
  const { rows, from, to, state } = search.found.peek() ?? {};
  return { ids: idsOf(rows), from, to, state };
}

Searching('reads whole messages, reports the range it covered, and keeps matches in order', async () => {
  const source = aSource(2500, (id) => ({ content: `${'hay'.repeat(100)}${id % 1000 === 7 ? 'NEEDLE' : ''}` }));
  assert.equal(await searched(source, 'needle'), { ids: [7, 1007, 2007], from: 1, to: 2500, state: 'done' });
});
Searching('finds an id as either language shows it, even if too many other messages match', async () => {
  for (const text of ['6522', '6,522', ' 6.522 ']) {
    assert.equal(
      (
        await searched(
          aSource(7000, () => ({ content: 'x' })),
          text,
        )
      ).ids,
      [6522],
    );
    assert.is(
      (
        await searched(
          aSource(9000, () => ({ content: text })),
          text,
        )
      ).ids[0],
      6522,
    );
  }
});
Searching('stops at the limit, on failure and on request, and never claims more than it searched', async () => {
  const source = aSource(5000, () => ({ content: 'needle' }));
  const from = 5001 - maxFound;
  assert.equal(await searched(source, 'needle'), { ids: range(from, 5000), from, to: 5000, state: 'full' });
  const search = new Search();
  const going = search.start(source, { text: 'needle', onlyViolations: false });
  search.stop();
  await going;
  assert.equal([search.found.peek()?.state, search.found.peek()?.count], ['stopped', 0]);
  source.error = new LogError('UNREACHABLE', 'down');
  await search.start(source, { text: 'needle', onlyViolations: false });
  assert.equal([search.found.peek()?.state, search.found.peek()?.count], ['failed', 0]);
  search.clear();
  assert.is(search.found.peek(), null);
});
Searching('finds violations against earlier messages, across pages', async () => {
  // A page ends at 444. Message 446 is still below the highest time so far, so it is a violation too.
  const late = new Map([[445, 4425], [446, 4430], [2200, 40]]); // biome-ignore format: one line
  const source = aSource(2500, (id) => ({ lamport: late.get(id) ?? id * 10 }));
  assert.equal(await searched(source, '', true), { ids: [445, 446, 2200], from: 1, to: 2500, state: 'done' });
  assert.equal((await searched(source, 'MESSAGE 22', true)).ids, [2200]);
});
Searching.run();

const Content = suite('message content');

Content('is indented without changing numbers, escapes, repeated keys or their order', () => {
  const json = String.raw`{"b":12345678901234567890,"2":1.10,"b":[1e999, { },[]],"s":"\u00e9\"{,:\\"}`;
  const lines = [
    '{',
    '  "b": 12345678901234567890,',
    '  "2": 1.10,',
    '  "b": [',
    '    1e999,',
    '    { },',
    '    []',
    '  ],',
  ];
  assert.is(indented(json), [...lines, String.raw`  "s": "\u00e9\"{,:\\"`, '}'].join('\n'));
  assert.ok(indented(`${'['.repeat(10_000)}${']'.repeat(10_000)}`).length < 1_000_000);
});
Content('is taken from envelopes exactly as it is written', () => {
  const values = ['1.0', '{"value":[{"value":9007199254740993}]}', String.raw`"},\""`, '{}', '[]', 'null'];
  const body = `[${values.map((value) => `{"stream":"value","offset":"1","value":${value}}`)}]`;
  assert.equal(
    JSON.parse(withQuotedValues(body)),
    values.map((value) => ({ stream: 'value', offset: '1', value })),
  );
});
Content('is shown as text if it is text, and otherwise as a hex dump', () => {
  assert.equal([Buffer.from('añ\n'), Buffer.from([0xff]), Buffer.from([0, 65])].map(textIn), ['añ\n', null, null]);
  assert.is(hexDump(Buffer.from([0, 65, 0xff])), `000000  ${'00 41 ff'.padEnd(47)}  .A.`);
});
Content('has a link that leads back to it, whatever its stream is called', () => {
  for (const stream of [null, 'chat/tea', 'a b/50%?offset=1#é'])
    assert.equal(placeIn(linkTo(stream, 6522).slice('#messages/'.length)), { stream, id: 6522 });
  assert.equal(placeIn('stream/100%'), { stream: '100%', id: null });
  assert.equal(['', '1.5', '-1', '9'.repeat(20), 'violations'].map(idIn), [null, null, null, null, null]);
});
Content.run();
