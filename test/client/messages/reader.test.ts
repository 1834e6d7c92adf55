/** Readers deliver each message once and in order, even if nodes stop, repeat messages or skip them. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, json, type Log, LogError, type Message, type ReadOptions } from '../../../client/index.ts';
import { inWorld, until } from '../../support/httpWorld.ts';
import { breaks, event, fakeNodes, type Reply, raw, says } from '../falseNodes.ts';
import { failureOf, idsOf } from '../outcomes.ts';

const Readers = suite('client: readers');

const urls = ['http://a.test', 'http://b.test'];
const list =
  (...ids: readonly number[]): Reply =>
  () =>
    says(200, ids.map((id) => raw(id)).join(''), { 'Last-Id': `${ids.at(-1) ?? 0}` });
const tail =
  (...parts: readonly string[]): Reply =>
  () =>
    says(200, `retry: 1000\n\n${parts.join('')}`);
/** Makes the response say that its list ends with this id. */
const endingAt =
  (lastId: number, reply: Reply): Reply =>
  async (asked) => {
    const response = await reply(asked);
    response.headers.set('Last-Id', `${lastId}`);
    return response;
  };
const streamed = (pieces: readonly Uint8Array[], end: (to: ReadableStreamDefaultController) => void): Response => {
  const left = [...pieces];
  const body = new ReadableStream<Uint8Array>({
    pull: (to) => {
      const piece = left.shift();
      if (piece === undefined) end(to);
      else to.enqueue(piece);
    },
  });
  return new Response(body, { headers: { 'Lamport-Time': '7', 'Log-Id': 'log-1' } });
};
/** A response whose connection breaks after this text. */
const cut =
  (text: string): Reply =>
  () =>
    streamed([new TextEncoder().encode(text)], (to) => to.error(new Error('reset')));
/** A response that arrives one byte at a time. */
const slow =
  (text: string): Reply =>
  () =>
    streamed(
      [...new TextEncoder().encode(text)].map((byte) => Uint8Array.of(byte)),
      (to) => to.close(),
    );

const reading = (options: ReadOptions, ...replies: readonly Reply[]) => {
  const { fetch, asked } = fakeNodes(...replies);
  const log: Log<string> = connect(urls, { fetch });
  return { log, ids: idsOf(log.read(options)), asked };
};

Readers('resume after the last message, at another node', async () => {
  const { ids, asked } = reading(
    { limit: 5 },
    endingAt(5, cut(raw(1) + raw(2) + raw(3).slice(0, 20))),
    breaks,
    list(3, 4, 5),
  );
  assert.equal(await ids, [1, 2, 3, 4, 5]);
  assert.equal(
    asked.map(({ query }) => [query.get('after'), query.get('limit')]),
    [[null, '5'], ['2', '3'], ['2', '3']], // biome-ignore format: one line
  );
  assert.is.not(asked[0]?.host, asked[1]?.host);
});

Readers('accept only the next message in sequence', async () => {
  const { ids, asked } = reading({ after: 1 }, list(1, 2, 2, 3, 5), list(3, 4, 5));
  assert.equal(await ids, [2, 3, 4, 5]);
  assert.is(asked.length, 2);
});

Readers('miss nothing when a line is corrupt or a character is split across chunks', async () => {
  const texts = ['é€😀', 'two'];
  const [one, two] = texts.map((text, i) => raw(i + 1, text)) as [string, string];
  for (const [follows, spoilt, whole] of [
    [false, `${one}{"id":2,"con\n`, one + two],
    [true, `${event(1)}data: {"id":2,"con\n\n`, `id: 1\ndata: ${one}\nid: 2\ndata: ${two}\n`],
  ] as const) {
    const { fetch, asked } = fakeNodes(
      endingAt(2, () => says(200, spoilt)),
      endingAt(2, slow(whole)),
    );
    const log = connect(urls, { fetch });
    const found: string[] = [];
    for await (const { text } of follows ? log.follow({ limit: 2 }) : log.read()) found.push(text);
    assert.equal([found, asked.length], [texts, 2]);
  }
});

Readers('that start with `last` resume by id once they have a message', async () => {
  const { ids, asked } = reading({ last: 3 }, endingAt(10, cut(raw(8))), list(9, 10));
  assert.equal(await ids, [8, 9, 10]);
  assert.equal(
    asked.map(({ query }) => [query.get('last'), query.get('after')]),
    [['3', null], [null, '8']], // biome-ignore format: one line
  );
  assert.throws(() => reading({ last: 3, after: 1 }, list()), /use `after` or `last`, not both/);
});

Readers('try another node if one runs an older release, and fail if all do', async () => {
  const older = (): Response => says(400, { code: 'UNKNOWN_PARAMETER', error: 'Unknown parameter' });
  const { ids, asked } = reading({ last: 1 }, older, list(8));
  assert.equal(await ids, [8]);
  assert.is.not(asked[0]?.host, asked[1]?.host);
  const none = reading({ last: 1 }, older);
  assert.equal([(await failureOf(none.ids)).code, none.asked.length], ['UNKNOWN_PARAMETER', urls.length]);
});

Readers('back off between attempts even if a node is listed twice', async () => {
  const busy = (): Response => says(503, { code: 'NO_LEADER', error: 'No leader' });
  const { fetch, asked } = fakeNodes(busy);
  const log = connect(['http://a.test', 'http://a.test/'], { fetch });
  await idsOf(log.read({ timeoutMs: 300 })).catch(() => {});
  assert.ok(asked.length > 0 && asked.length < 20, `${asked.length} requests`); // Each pause is at least 25 ms.
});

Readers('that follow resume when a live tail ends, even if it sent only a position marker', async () => {
  const { fetch, asked } = fakeNodes(tail('id: 4@log-1\n\n'), tail(event(5)), tail(': still here\n\n', event(6)));
  const log = connect(urls, { fetch });
  assert.equal(await idsOf(log.follow({ last: 0, limit: 2 })), [5, 6]);
  assert.equal(
    asked.map(({ query }) => [query.get('last'), query.get('after'), query.get('limit')]),
    [['0', null, null], [null, '4', '2'], [null, '5', '1']], // biome-ignore format: one line
  );
  assert.ok(asked.every(({ headers }) => headers.get('accept') === 'text/event-stream'));
});

Readers('fail with LOG_REPLACED when the log has started over', async () => {
  const replaced = JSON.stringify({ error: 'Log replaced', code: 'LOG_REPLACED', hint: 'Read it anew.' });
  const { fetch } = fakeNodes(tail(event(1)), tail(`event: replaced\nid: 0\ndata: ${replaced}\n\n`, event(1)));
  const seen: number[] = [];
  try {
    for await (const { id } of connect(urls, { fetch }).follow()) seen.push(id);
    assert.unreachable('it ended');
  } catch (error) {
    assert.equal([(error as LogError).code, (error as LogError).hint], ['LOG_REPLACED', 'Read it anew.']);
  }
  assert.equal(seen, [1]);
});

Readers('end when the loop breaks, the signal aborts or the client closes', async () => {
  const { fetch } = fakeNodes(tail(event(1), event(2), event(3)));
  const log = connect(urls, { fetch });
  for await (const { id } of log.follow()) if (id === 2) break;
  const stop = new AbortController();
  const seen: number[] = [];
  try {
    for await (const { id } of log.follow({ signal: stop.signal })) {
      seen.push(id);
      stop.abort();
    }
    assert.unreachable('it ended');
  } catch (error) {
    assert.instance(error, LogError);
    assert.is((error as LogError).name, 'AbortError');
  }
  assert.equal(seen, [1]);
  for await (const { id } of log.follow()) if (id === 1) await log.close();
});

Readers('decode a message on access, so a malformed one throws in the loop and the loop can continue', async () => {
  const { fetch } = fakeNodes(() =>
    says(200, raw(1, '{"n":1}') + raw(2, 'no JSON') + raw(3, '{"n":3}'), { 'Last-Id': '3' }),
  );
  const values: unknown[] = [];
  for await (const message of connect(urls, { fetch, codec: json<{ n: number }>() }).read()) {
    try {
      values.push(message.value.n);
    } catch {
      values.push(message.text);
    }
  }
  assert.equal(values, [1, 'no JSON', 3]);
});

Readers('allow several concurrent calls of next()', async () => {
  const { fetch } = fakeNodes(list(1, 2, 3));
  const messages = connect(urls, { fetch }).read()[Symbol.asyncIterator]();
  const found = await Promise.all([1, 2, 3, 4].map(() => messages.next()));
  assert.equal(
    found.map(({ value }) => value?.id),
    [1, 2, 3, undefined],
  );
});

Readers('of a single message return it, or undefined if it does not exist', async () => {
  const missing = (): Response => says(404, { code: 'MESSAGE_NOT_FOUND', error: 'Message not found' });
  const { fetch } = fakeNodes(() => says(200, raw(3)), missing, () => says(200, { relation: 'before' })); // biome-ignore format: one line
  const log = connect(urls, { fetch });
  const found = await log.get(3);
  assert.equal([found?.value, found?.lamport, found?.time.getTime()], ['m3', 30, 5000]);
  assert.is(await log.get(4), undefined);
  assert.is(await log.relation(1, 2), 'before');
});

Readers(
  'of a live tail end without a heartbeat when they are returned, aborted or closed while they wait',
  inWorld(
    async ({ url, node }) => {
      node.fill(['first']);
      for (const way of ['return', 'abort', 'close'] as const) {
        const log = connect(url);
        const stop = new AbortController();
        const messages: AsyncIterator<Message<string>> = log.follow({ signal: stop.signal })[Symbol.asyncIterator]();
        await messages.next();
        const pending = messages.next().catch(({ code }) => code);
        await new Promise(setImmediate);
        const end = { return: () => messages.return?.(), abort: () => stop.abort(), close: () => log.close() }[way];
        let hasEnded = false;
        void Promise.all([end(), pending]).then(() => (hasEnded = true));
        await until(() => hasEnded, 'the reader to end');
        assert.equal(await pending, way === 'abort' ? 'ABORTED' : { done: true, value: undefined });
        assert.is((await messages.next()).done, true);
        await until(() => node.listeners.size === 0, 'the tail to close');
      }
    },
    { limits: { heartbeatMs: 600_000 } },
  ),
);

Readers.run();
