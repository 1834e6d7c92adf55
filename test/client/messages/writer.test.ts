/** A session's writes: their order, their deduplication, and what their callers get back. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, json, type LogError } from '../../../client/index.ts';
import { slow, someOf } from '../../support/seeds.ts';
import { breaks, fakeNodes, never, refuses, says, takes } from '../falseNodes.ts';
import { failureOf } from '../outcomes.ts';

const Writes = suite('client: writes');

const [a, b] = ['http://a.test', 'http://b.test'];
const is = ({ code, outcome }: LogError, ...expected: readonly string[]): void =>
  assert.equal([code, ...(outcome === undefined ? [] : [outcome])], expected);

Writes('are sent one request at a time, and appends made meanwhile are batched in order', async () => {
  const { fetch, asked } = fakeNodes(takes());
  const log = connect(a, { fetch });
  const first = log.append('1');
  await undefined;
  await undefined;
  const others = [log.append('2'), log.appendBatch(['3', '4']), log.append('5')];
  assert.equal(await first, { id: 1, lamport: 10 });
  assert.equal((await Promise.all(others)).flat().map(({ id }) => id), [2, 3, 4, 5]); // biome-ignore format: one line
  assert.equal(
    asked.map(({ body }) => body),
    ['["1"]', '["2","3","4","5"]'],
  );
  const [one, two] = asked.map(({ headers }) => headers.get('idempotency-key'));
  assert.is.not(one, two);
});

Writes('keep their idempotency key across retries and nodes', async () => {
  const { fetch, asked } = fakeNodes(breaks, () => says(503, { code: 'NO_LEADER', error: 'No' }), takes());
  const notices: string[] = [];
  const log = connect([a, b], { fetch, notice: (text) => notices.push(text) });
  assert.is((await log.append('x')).id, 1);
  assert.is(new Set(asked.map(({ headers }) => headers.get('idempotency-key'))).size, 1);
  assert.is(new Set(asked.slice(0, 2).map(({ host }) => host)).size, 2);
  assert.is(notices.length, 2);
});

Writes('report their outcome when no node accepts them in time', async () => {
  const unknown = (): Response => says(503, { code: 'OUTCOME_UNKNOWN', error: 'Unknown', outcome: 'unknown' });
  const noLeader = (): Response => says(503, { code: 'NO_LEADER', error: 'No leader', outcome: 'not_done' });
  const cutOff = (): Response => says(200, '{"messages":[{"id"');
  const cases = [
    [[refuses], 'UNREACHABLE', 'not_done'],
    [[noLeader], 'NO_LEADER', 'not_done'],
    [[unknown, noLeader], 'NO_LEADER', 'unknown'],
    [[never], 'TIMEOUT', 'unknown'],
    [[cutOff], 'UNREACHABLE', 'done'],
  ] as const;
  await Promise.all(
    cases.map(async ([replies, ...expected]) =>
      is(
        await failureOf(connect(a, { fetch: fakeNodes(...replies).fetch }).append('x', { timeoutMs: 400 })),
        ...expected,
      ),
    ),
  );
});

slow(Writes)('are not_done without a leader, because no node is asked to wait longer than the caller', async () => {
  const { fetch, asked } = fakeNodes(async ({ query }) => {
    await new Promise((resolve) => setTimeout(resolve, Number(query.get('timeout'))));
    return says(503, { code: 'NO_LEADER', error: 'No leader', outcome: 'not_done' });
  });
  is(await failureOf(connect([a, b], { fetch }).append('x', { timeoutMs: 600 })), 'NO_LEADER', 'not_done');
  assert.ok(asked.length >= 1);
});

Writes('fail with an error that lists each address and its reason', async () => {
  const error = await failureOf(connect([a, b], { fetch: fakeNodes(refuses).fetch }).append('x', { timeoutMs: 400 }));
  assert.match(error.message, /http:\/\/a\.test: refused/);
  assert.match(error.message, /http:\/\/b\.test: refused/);
});

Writes('are sent alone if the caller supplies a key', async () => {
  const { fetch, asked } = fakeNodes(takes());
  const log = connect(a, { fetch });
  await Promise.all([log.append('1'), log.append('2', { key: 'order-17' }), log.append('3'), log.append('4')]);
  assert.equal(
    asked.map(({ body }) => body),
    ['["1"]', '["2"]', '["3","4"]'],
  );
  assert.is(asked[1]?.headers.get('idempotency-key'), 'order-17');
});

slow(Writes)('are split into requests that a node accepts', async () => {
  const { fetch, asked } = fakeNodes(takes());
  const log = connect(a, { fetch, bufferBytes: 2 ** 30 });
  const positions = await Promise.all(Array.from({ length: 10_001 }, (_, i) => log.append(`${i}`)));
  assert.equal(positions.at(-1), { id: 10_001, lamport: 100_010 });
  const long = 'x'.repeat(600_000);
  await Promise.all([log.append(long), log.append(long)]);
  assert.equal(
    asked.map(({ body }) => (JSON.parse(body) as unknown[]).length),
    [10_000, 1, 1, 1],
  );
});

Writes('are joined into bodies of at most 1,000,000 bytes, which nginx lets through by default', async () => {
  for (const text of someOf(['€'.repeat(333), 'x'.repeat(997), '\n'.repeat(500)])) {
    const { fetch, asked } = fakeNodes(takes());
    const log = connect(a, { fetch });
    await Promise.all(Array.from({ length: 3_000 }, () => log.append(text)));
    const largest = Math.max(...asked.map(({ body }) => Buffer.byteLength(body)));
    assert.ok(largest > 990_000 && largest <= 1_000_000, `${largest} bytes`);
  }
});

Writes('that no node would accept are rejected immediately, without affecting the others', async () => {
  const { fetch, asked } = fakeNodes(takes());
  const log = connect(a, { fetch });
  const good = log.append('good');
  is(await failureOf(log.append('x'.repeat(1024 * 1024 + 1))), 'MESSAGE_TOO_LARGE', 'not_done');
  is(await failureOf(log.append('\ud800')), 'NOT_UTF8', 'not_done');
  is(await failureOf(log.append(7 as unknown as string)), 'MESSAGE_NOT_TEXT', 'not_done');
  assert.instance(await failureOf(connect(a, { fetch, codec: json() }).append(undefined)), TypeError);
  assert.is((await good).id, 1);
  assert.is(asked.length, 1);
});

Writes('can be withdrawn until they are sent, without affecting the others', async () => {
  const taking = takes();
  let answer: () => void = () => {};
  const { fetch, asked } = fakeNodes(async (request) => {
    await new Promise<void>((resolve) => (answer = resolve));
    return taking(request);
  }, taking);
  const log = connect(a, { fetch });
  const [sent, queued] = [new AbortController(), new AbortController()];
  const together = [log.append('1', { signal: sent.signal }), log.append('2')] as const;
  while (asked.length === 0) await new Promise(setImmediate);
  const late = log.append('3', { signal: queued.signal });
  sent.abort();
  queued.abort();
  const aborted = await failureOf(together[0]);
  is(aborted, 'ABORTED', 'unknown');
  assert.is(aborted.name, 'AbortError');
  is(await failureOf(late), 'ABORTED', 'not_done');
  answer();
  assert.is((await together[1]).id, 2);
  assert.is((await log.append('4')).id, 3);
});

Writes('are rejected with BUFFER_FULL instead of piling up when the log is too slow', async () => {
  const { fetch, asked } = fakeNodes(never);
  const log = connect(a, { fetch, bufferBytes: 100, timeoutMs: 50 });
  const waiting = failureOf(log.append('x'.repeat(90)));
  is(await failureOf(log.append('x'.repeat(90))), 'BUFFER_FULL', 'not_done');
  // On a busy machine, the time can run out before the request is sent.
  is(await waiting, 'TIMEOUT', asked.length > 0 ? 'unknown' : 'not_done');
  assert.is((await failureOf(log.append('x'.repeat(200)))).code, 'TIMEOUT', 'a single one always fits');
});

Writes('ask for a new token once if the old one is rejected', async () => {
  const refused = (): Response => says(401, { code: 'TOKEN_REQUIRED', error: 'Token required', outcome: 'not_done' });
  const { fetch, asked } = fakeNodes(refused, takes(), refused, refused);
  let tokens = 0;
  const log = connect(a, { fetch, auth: () => `token-${++tokens}` });
  assert.is((await log.append('x')).id, 1);
  assert.equal(
    asked.map(({ headers }) => headers.get('authorization')),
    ['Bearer token-1', 'Bearer token-2'],
  );
  const error = await failureOf(log.append('x'));
  is(error, 'TOKEN_REQUIRED', 'not_done');
  assert.not.match(JSON.stringify(error) + error.stack, /token-\d/);
  is(await failureOf(connect(a, { fetch: fakeNodes(refused).fetch, auth: 'fixed' }).append('x')), 'TOKEN_REQUIRED', 'not_done'); // biome-ignore format: one line
});

Writes('finish before the client closes, and later ones are rejected', async () => {
  const { fetch } = fakeNodes(takes());
  const log = connect(a, { fetch });
  const last = log.append('last');
  await log.close();
  assert.is((await last).id, 1);
  is(await failureOf(log.append('late')), 'CLOSED', 'not_done');
  const stuck = connect(a, { fetch: fakeNodes(never).fetch });
  const write = failureOf(stuck.append('x'));
  await stuck.close({ timeoutMs: 20 });
  is(await write, 'ABORTED', 'unknown');
});

const Sessions = suite('client: sessions');

Sessions('send their position with each call, and share it as a bookmark', async () => {
  const { fetch, asked } = fakeNodes(takes());
  const log = connect(a, { fetch });
  assert.is(log.bookmark, '');
  await log.append('x');
  assert.is(log.bookmark, 'log-1@10');
  await log.append('y');
  const other = log.session(log.bookmark);
  await other.append('z');
  const fresh = log.session();
  await fresh.append('z');
  assert.equal(
    asked.map(({ headers }) => [headers.get('lamport-time'), headers.get('log-id')]),
    [[null, null], ['10', 'log-1'], ['20', 'log-1'], [null, null]], // biome-ignore format: one line
  );
  assert.throws(() => log.session('nonsense'), /"nonsense" is not a session bookmark/);
});

Sessions('fail with LOG_REPLACED when the log has started over', async () => {
  const log = connect(a, { fetch: fakeNodes(takes(), () => says(200, {}, { 'Log-Id': 'log-2' })).fetch });
  await log.append('x');
  assert.is((await failureOf(log.get(1))).code, 'LOG_REPLACED');
});

Sessions('require valid node URLs', () => {
  const refusals: readonly (readonly [string | string[], RegExp])[] = [
    ['127.0.0.1:8001', /"127\.0\.0\.1:8001" is not a node URL, such as http/],
    ['ws://a.test', /not a node URL/],
    ['http://user:secret@a.test', /^a\.test: the URL must not have credentials/],
    [[], /needs the URL of a node/],
  ];
  for (const [urls, words] of refusals) assert.throws(() => connect(urls), (error: Error) => words.test(error.message)); // biome-ignore format: one line
});

Sessions('reject a response from a server that is not a node', async () => {
  const page = (): Response => new Response('<h1>Welcome to the hotel</h1>', { status: 200 });
  const error = await failureOf(connect(a, { fetch: fakeNodes(page).fetch }).append('x', { timeoutMs: 300 }));
  assert.match(error.message, /not a log node/);
});

Writes.run();
Sessions.run();
