/** Loading older messages on scroll, searching the whole log, and the sparklines next to metrics. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { MessageView } from '../../actors/observation.ts';
import { readBacklog, readRange } from '../../ui/backlog.ts';
import { foundMost, LogSearch, OlderRows, olderMost, withOlder } from '../../ui/overview/history.ts';
import { sparkline } from '../../ui/overview/sparkline.ts';
import { aMessage } from '../support/fakeFeed.ts';
import { inWorld } from '../support/httpWorld.ts';

/** A fake log that answers at once, unless `holds` is set. Then reads wait until `release` is called. */
function aLog(content = (id: number): string => `message ${id}`, lamport = (id: number): number => id * 10) {
  const asked: (readonly [number, number])[] = [];
  const waiting: (() => void)[] = [];
  const log = {
    asked,
    fails: false,
    holds: false,
    release: () => {
      for (const go of waiting.splice(0)) go();
    },
    read: async (after: number, upTo: number): Promise<readonly MessageView[]> => {
      asked.push([after, upTo]);
      if (log.holds) await new Promise<void>((go) => waiting.push(go));
      if (log.fails) throw new Error('no');
      return Array.from({ length: upTo - after }, (_, i) => {
        const id = after + 1 + i;
        return aMessage(id, { content: content(id), lamport: lamport(id) });
      });
    },
  };
  return log;
}
const idsOf = (rows: readonly MessageView[]): readonly number[] => rows.map(({ id }) => id);

const Older = suite('older messages');

Older('load page by page, going back to the first message', async () => {
  const log = aLog();
  const older = new OlderRows(log.read);
  await older.more(251);
  assert.equal([log.asked, older.value.peek().state], [[[150, 250]], 'idle']);
  await older.more(251);
  await older.more(251);
  assert.equal(log.asked.slice(1), [[50, 150], [0, 50]]); // biome-ignore format: one line
  assert.equal(
    idsOf(older.value.peek().rows),
    Array.from({ length: 250 }, (_, i) => i + 1),
  );
  assert.is(older.value.peek().state, 'begun');
  await older.more(251);
  assert.is(log.asked.length, 3, 'there is nothing before the first');
});
Older('load one page at a time, can be retried after a failure, and stay cleared after `forget`', async () => {
  const log = aLog();
  const older = new OlderRows(log.read);
  log.fails = true;
  await older.more(500);
  assert.is(older.value.peek().state, 'failed');
  log.fails = false;
  log.holds = true;
  const first = older.more(500);
  void older.more(500);
  assert.is(log.asked.length, 2);
  older.forget();
  log.release();
  await first;
  assert.equal(older.value.peek(), { rows: [], state: 'idle' });
});
Older('are bounded, and say so', async () => {
  const log = aLog();
  const older = new OlderRows(log.read);
  for (let page = 0; page < olderMost; page++) {
    if (older.value.peek().state === 'full') break;
    await older.more(1_000_000);
  }
  assert.equal([older.value.peek().rows.length, older.value.peek().state], [olderMost, 'full']);
});
Older('go between an older retained violation and the current rows, without duplicates', () => {
  const wrong = (id: number) => aMessage(id, { violation: true });
  const rows = [wrong(3), wrong(12), aMessage(20), aMessage(21)];
  assert.equal(idsOf(withOlder([], rows)), [3, 12, 20, 21]);
  const before = [aMessage(10), aMessage(11), wrong(12), ...[13, 14, 15, 16, 17, 18, 19].map((id) => aMessage(id))];
  assert.equal(idsOf(withOlder(before, rows)), [3, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21]);
});
Older.run();

const Reading = suite('reading the log');

/** Fakes GET /messages. Every tenth message has a lower Lamport time than its predecessor. */
async function withNode(bytes: number, body: () => Promise<void>): Promise<void> {
  const { fetch } = globalThis;
  globalThis.fetch = async (url) => {
    const { searchParams } = new URL(String(url), 'http://node');
    const [after, limit] = [Number(searchParams.get('after')), Number(searchParams.get('limit'))];
    let id = after;
    const pull = (stream: ReadableStreamDefaultController): void => {
      if (id++ === after + limit) return stream.close();
      const message = { id, content: 'x'.repeat(bytes), lamport_timestamp: id % 10 === 0 ? id * 10 - 15 : id * 10 };
      stream.enqueue(Buffer.from(`${JSON.stringify(message)}\n`));
    };
    return new Response(new ReadableStream({ pull }));
  };
  try {
    await body();
  } finally {
    globalThis.fetch = fetch;
  }
}
const wrongIn = (rows: readonly MessageView[]): readonly number[] => idsOf(rows.filter(({ violation }) => violation));

Reading('checks the first message of a page against its predecessor', () =>
  withNode(10, async () => {
    const rows = await readRange(19, 30);
    assert.equal([rows.length, rows[0]?.id, wrongIn(rows)], [11, 20, [20, 30]]);
    const newest = await readBacklog(39);
    assert.equal([newest[0]?.id, wrongIn(newest).slice(0, 2)], [40, [40, 50]]);
    assert.equal(idsOf(await readRange(0, 2)), [1, 2]);
  }),
);
Reading('makes progress when a single message fills a response', () =>
  withNode(600 * 1024, async () => {
    assert.equal(wrongIn(await readRange(8, 11)), [10]);
    assert.equal(idsOf(await readBacklog(39)), [40]);
  }),
);
Reading.run();

const Searching = suite('log search');

Searching('goes from newest to oldest, reports the range it covered, and keeps matches in order', async () => {
  const log = aLog((id) => (id % 1000 === 7 ? 'NEEDLE' : 'hay'));
  const search = new LogSearch(log.read);
  await search.search({ text: 'needle', onlyViolations: false }, 2500);
  const found = search.value.peek();
  assert.equal(log.asked, [[1500, 2500], [500, 1500], [0, 500]]); // biome-ignore format: one line
  assert.equal([found?.from, found?.to, found?.state], [1, 2500, 'done']);
  assert.equal(idsOf(found?.rows ?? []), [7, 1007, 2007]);
});
Searching('stops at the limit, on failure and on request, and never claims more than it searched', async () => {
  const log = aLog(() => 'needle');
  const search = new LogSearch(log.read);
  await search.search({ text: 'needle', onlyViolations: false }, 5000);
  assert.equal([search.value.peek()?.state, search.value.peek()?.from], ['full', 4001]);
  assert.equal(idsOf(search.value.peek()?.rows ?? []).length, foundMost);
  assert.is(search.value.peek()?.rows.at(-1)?.id, 5000);
  log.fails = true;
  await search.search({ text: 'needle', onlyViolations: false }, 5000);
  assert.equal([search.value.peek()?.state, search.value.peek()?.from], ['failed', 5001]);
  log.fails = false;
  log.holds = true;
  const going = search.search({ text: 'other', onlyViolations: false }, 5000);
  search.stop();
  log.release();
  await going;
  assert.equal([search.value.peek()?.state, search.value.peek()?.from], ['stopped', 5001]);
  search.forget();
  assert.is(search.value.peek(), null);
});
Searching('finds violations against earlier messages, across pages, and reports the range it covered', async () => {
  // 1003 has a lower Lamport time than 999. 1004 is still below the highest time so far, so it is a violation too.
  const late = new Map([[1003, 9985], [1004, 9990], [2200, 40]]); // biome-ignore format: one line
  const log = aLog(
    (id) => `message ${id}`,
    (id) => late.get(id) ?? id * 10,
  );
  const search = new LogSearch(log.read);
  await search.search({ text: '', onlyViolations: true }, 2500);
  assert.equal(log.asked, [[0, 1000], [1000, 2000], [2000, 2500]]); // biome-ignore format: one line
  const found = search.value.peek();
  assert.equal([found?.from, found?.to, found?.state], [1, 2500, 'done']);
  assert.equal(idsOf(found?.rows ?? []), [1003, 1004, 2200]);
  assert.ok(found?.rows.every(({ violation }) => violation));
  await search.search({ text: 'MESSAGE 22', onlyViolations: true }, 2500);
  assert.equal(idsOf(search.value.peek()?.rows ?? []), [2200]);
  log.fails = true;
  await search.search({ text: '', onlyViolations: true }, 2500);
  assert.equal([search.value.peek()?.state, search.value.peek()?.to], ['failed', 0], 'it has looked at none');
});
Searching(
  'skips the id gap of a rescue, as scrolling back does, without requesting a billion messages',
  inWorld(async ({ url, node }) => {
    node.fill(Array.from({ length: 150 }, (_, i) => `old ${i}`));
    node.configure({ gap: { firstId: 151, nextId: 1_000_000_000, wallTime: 1 } });
    const { fetch } = globalThis;
    globalThis.fetch = (path, init) => fetch(`${url}${path}`, init);
    try {
      assert.is((await readBacklog(1_000_000_000 - 101)).length, 100, 'nothing has come since');
      node.fill(['new 1', 'new 2']);
      const older = new OlderRows(readRange);
      for (let page = 0; older.value.peek().state !== 'begun' && page < 9; page++) await older.more(1_000_000_001);
      assert.is(older.value.peek().rows.length, 151);
      for (const onlyViolations of [false, true]) {
        const search = new LogSearch(readRange);
        await search.search({ text: onlyViolations ? '' : 'new 1', onlyViolations }, 1_000_000_001);
        const { state, rows = [] } = search.value.peek() ?? {};
        assert.equal([state, rows.at(-1)?.content], ['done', onlyViolations ? undefined : 'new 1']);
      }
      assert.ok(node.readCalls < 40, `${node.readCalls} reads`);
    } finally {
      globalThis.fetch = fetch;
    }
  }),
);

Searching.run();

const Sparks = suite('sparklines');
Sparks('end at the right edge, scale to the maximum, and are omitted without data', () => {
  assert.equal(sparkline([0, null, 0], 60, 16), []);
  assert.equal(sparkline([], 60, 16), []);
  assert.is(sparkline([1, 2, null, null, 3], 60, 16).length, 2, 'no line leads across what nobody knows');
  const [line = ''] = sparkline([0, 5, 10], 59, 16);
  const points = line.split(' ').map((point) => point.split(',').map(Number));
  assert.equal(points, [[57, 15], [58, 8], [59, 1]]); // biome-ignore format: one line
});
Sparks.run();
