/**
 * Measures the overhead of the client library against bare `fetch` calls that do the same work. It covers callers that each await
 * one append after another, and a `for await` over the whole log. Both run in this process, in the order library, bare, bare,
 * library.
 *
 * - Each bare caller sends its own request, so there are as many in flight as there are callers. The library sends one request at
 *   a time, which batches the appends of all callers. Only with one caller do both send the same requests, so that the difference
 *   is the library's own overhead.
 * - Bare requests also carry an idempotency key, a deadline and a Lamport token. Without those they would guarantee less.
 */
import { connect } from '../../../client/node.ts';
import type { Row } from '../engine/book.ts';
import { pause, type Scenario, type Stage, textBytes, times, words } from '../engine/stage.ts';
import { ours } from '../systems/ours.ts';

const callers = [1, 16, 256] as const;
const turns = ['library', 'bare', 'bare', 'library'] as const;
type Way = (typeof turns)[number];
const text = 'x'.repeat(textBytes);
const timeoutMs = 30_000;

const rowOf = (way: Way, what: string, unit = 'messages/s'): Row => ({
  id: `client-${way}-${what}`,
  scenario: 'client',
  words: `${way === 'library' ? 'client library' : 'bare fetch'}, ${what}`,
  unit,
  best: 'high',
});

/** For the library and for bare `fetch`, a function that makes one append. A caller waits for it before making the next. */
function appendersAt(url: string): Readonly<Record<Way, () => Promise<unknown>>> {
  const log = connect(url);
  const body = JSON.stringify([text]);
  const session = Math.random().toString(36).slice(2);
  let n = 0;
  let seen: Readonly<Record<string, string>> = {};
  const bare = async (): Promise<unknown> => {
    const stop = new AbortController();
    const timer = setTimeout(() => stop.abort(), timeoutMs + 1_000);
    const headers = { 'Content-Type': 'application/json', 'Idempotency-Key': `${session}:${++n}`, ...seen };
    const call = { method: 'POST', headers, body, signal: stop.signal };
    try {
      const answer = await fetch(`${url}/messages?timeout=${timeoutMs}`, call);
      if (!answer.ok) throw new Error(`an append with bare fetch returned ${answer.status}`);
      const lamport = answer.headers.get('lamport-time') ?? '0';
      seen = { 'Key-Since': lamport, 'Lamport-Time': lamport, 'Log-Id': answer.headers.get('log-id') ?? '' };
      return await answer.json();
    } finally {
      clearTimeout(timer);
    }
  };
  return { library: () => log.append(text), bare };
}

/** The appends per second that `count` callers achieve together. */
async function rateOf(append: () => Promise<unknown>, count: number, ms: number): Promise<number> {
  let done = 0;
  let isOver = false;
  const call = async (): Promise<void> => {
    while (!isOver) {
      await append();
      done++;
    }
  };
  const all = Promise.all(times(count).map(call));
  await pause(Math.min(500, ms / 2));
  const [before, since] = [done, performance.now()];
  await pause(ms);
  const rate = ((done - before) * 1000) / (performance.now() - since);
  isOver = true;
  await all;
  return rate;
}

const readers: Readonly<Record<Way, (url: string) => Promise<number>>> = {
  library: async (url) => {
    let count = 0;
    for await (const { value } of connect(url).read()) count += value.length > 0 ? 1 : 0;
    return count;
  },
  bare: async (url) => {
    let [count, rest] = [0, ''];
    const { body } = await fetch(`${url}/messages`, { headers: { Accept: 'application/x-ndjson' } });
    const decoder = new TextDecoder();
    for await (const piece of body ?? []) {
      const lines = (rest + decoder.decode(piece, { stream: true })).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) count += JSON.parse(line).content.length > 0 ? 1 : 0;
    }
    return count;
  },
};

/** Reads the whole log repeatedly for at least `ms`, and returns the messages per second. */
async function readRateOf(read: (url: string) => Promise<number>, url: string, ms: number): Promise<number> {
  const since = performance.now();
  let count = 0;
  while (performance.now() - since < ms) count += await read(url);
  return (count * 1000) / (performance.now() - since);
}

async function measure({ running, system, wanted, book, say }: Stage): Promise<void> {
  const { leader } = await running.endpoints();
  const url = `http://127.0.0.1:${leader.port}`;
  const append = appendersAt(url);
  const log = connect(url);
  await log.appendFrom(times(wanted.million / 10).map(() => text), { session: 'bench' }); // biome-ignore format: one line
  for (const way of turns) await rateOf(append[way], 16, wanted.warmMs);
  for (const count of callers) {
    for (const way of turns) {
      const rate = await rateOf(append[way], count, wanted.seconds * 1000);
      say(`    ${way}, ${count} callers: ${words(rate)}/s`);
      book.add(rowOf(way, `${count} ${count === 1 ? 'caller' : 'callers'}`), system.name, rate);
    }
  }
  for (const way of turns) await readRateOf(readers[way], url, wanted.warmMs);
  for (const way of turns) {
    const rate = await readRateOf(readers[way], url, wanted.seconds * 1000);
    say(`    ${way}, reading: ${words(rate)}/s`);
    book.add(rowOf(way, 'reading all'), system.name, rate);
  }
  const since = performance.now();
  const { count } = await log.appendFrom(Array(wanted.million / 2).fill(text), { session: 'timed' });
  book.add(rowOf('library', 'appendFrom'), system.name, (count * 1000) / (performance.now() - since));
}

export const client: Scenario = {
  name: 'client',
  words: 'the client library compared with bare fetch: appends by 1, 16 and 256 callers, and reading the whole log',
  isLong: true,
  systems: [ours],
  runsOf: ({ runs }) => times(runs).map(() => measure),
};
