/** Named streams at fake nodes, which give the responses that real ones do not: wrong, cut off or lost. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Log } from '../../../client/node.ts';
import { untilTrue } from '../../support/waiting.ts';
import { breaks, fakeNodes, never, type Reply, says } from '../falseNodes.ts';
import { all, failureOf } from '../outcomes.ts';

const Streams = suite('client: named streams at fake nodes');

const at = (time: number): string => `${String(time).padStart(16, '0')}_0000000000000000`;
const message = (time: number, stream = 'a') => ({ stream, offset: at(time), value: time });
const upToDate = { 'Stream-Up-To-Date': 'true' };
const page =
  (body: unknown, next: number, headers: Record<string, string> = {}): Reply =>
  () =>
    says(200, body, { 'Stream-Id': '1', 'Stream-Next-Offset': at(next), ...headers });
const answers =
  (status: number, body: unknown): Reply =>
  () =>
    says(status, body);

/** The client pauses only after it has tried every address, so with this many it retries at once. */
const urls = [...'abcdefg'].map((host) => `http://${host}.test`);

function clientOf(...replies: readonly Reply[]) {
  const { fetch, asked } = fakeNodes(...replies);
  const log: Log<string> = connect(urls, { fetch, bookmark: 'log-1@3' });
  return { log, stream: log.stream<number>('a'), asked };
}

Streams('repeats an append under one key until the answer has an offset for each stream', async () => {
  const wrong = [null, {}, { offsets: [] }, { offsets: ['7'] }, { offsets: [at(6), at(7)] }, '{"offsets":['];
  const replies = [...wrong, { offsets: [at(7)] }].map((body) => answers(200, body));
  const { stream, log, asked } = clientOf(...replies);
  assert.is(await stream.append([1]), at(7));
  assert.is(asked.length, replies.length);
  const keys = new Set(asked.map(({ headers }) => `${headers.get('idempotency-key')} ${headers.get('key-since')}`));
  assert.is(keys.size, 1);
  assert.match([...keys].join(), /^\w{8,}:\d+ 3$/);
  assert.is(log.bookmark, 'log-1@7');
});

Streams('reports an outdated offset as not done even after a lost attempt, but not a missing stream', async () => {
  const refusalAfterLoss = (code: string) =>
    failureOf(
      clientOf(breaks, answers(409, { code, stream: 'a', tail: at(5) })).stream.append([1], { expected: at(4) }),
    );
  const { outcome, stream, tail } = await refusalAfterLoss('OFFSET_CONFLICT');
  assert.equal([outcome, stream, tail], ['not_done', 'a', at(5)]);
  assert.is((await refusalAfterLoss('STREAM_NOT_FOUND')).outcome, 'unknown');
});

Streams('counts a delete as done only after a 204', async () => {
  const missing = answers(404, { code: 'STREAM_NOT_FOUND' });
  assert.is((await failureOf(clientOf(breaks, missing).stream.delete())).outcome, 'unknown');
  assert.is((await failureOf(clientOf(missing).stream.delete())).outcome, 'not_done');
  const { stream, asked } = clientOf(
    answers(200, []),
    () => new Response(null, { status: 204, headers: { 'Lamport-Time': '7' } }),
  );
  await stream.delete();
  assert.is(asked.length, 2);
});

const wrongPages: Readonly<Record<string, Reply>> = {
  'is cut off': page('[{"stream":"a"', 4),
  'is not a list': page({}, 4),
  'repeats a message': page([message(2), message(3)], 3),
  'is out of order': page([message(4), message(3)], 4),
  'has a message of another stream': page([message(3, 'b')], 3),
  'has a message without a value': page([{ stream: 'a', offset: at(3) }], 3),
  'ends before its last message': page([message(3), message(4)], 3),
  'has no next offset': answers(200, [message(3)]),
};
for (const [fault, wrong] of Object.entries(wrongPages))
  Streams(`delivers nothing of a page that ${fault}, and asks again`, async () => {
    const { stream, asked } = clientOf(page([message(2)], 2), wrong, page([message(3), message(4)], 4, upToDate));
    assert.equal(await all(stream.read()), [message(2), message(3), message(4)]);
    assert.equal(
      asked.map(({ query }) => query.get('offset')),
      [null, at(2), at(2)],
    );
  });

Streams('ends a read at the time of its first answer, though the stream keeps growing', async () => {
  const { stream } = clientOf(page([message(2)], 2), page([message(7)], 7, { 'Lamport-Time': '20' }), never);
  assert.equal(await all(stream.read()), [message(2), message(7)]);
});

Streams('returns the last messages that a trim has left, and fails if it has left none', async () => {
  const gone = answers(410, { code: 'OFFSET_GONE' });
  assert.equal(await all(clientOf(page([message(5)], 5), gone).stream.read({ last: 9 })), [message(5)]);
  assert.is((await failureOf(all(clientOf(gone).stream.read({ last: 9 })))).code, 'OFFSET_GONE');
});

Streams('delivers nothing from a node that ignores since and until', async () => {
  const { stream } = clientOf(page([message(2)], 2, upToDate));
  for (const options of [{ since: new Date(0) }, { until: new Date(0) }])
    assert.is((await failureOf(stream.read(options)[Symbol.asyncIterator]().next())).code, 'FORMAT_TOO_OLD');
});

Streams('sends nothing for values or names that would change on the way', async () => {
  const { log, asked } = clientOf(never);
  for (const values of [[undefined], [1, new Uint8Array(1)]])
    assert.instance(await failureOf(log.stream('a').append(values)), TypeError);
  for (const values of ['abc', Buffer.from('abc')])
    assert.match((await failureOf(log.stream('a').append(values as never))).message, 'must be an array');
  for (const name of ['', '..', 'a/../b']) assert.instance(await failureOf(log.stream(name).delete()), TypeError);
  const { code, outcome } = await failureOf(log.stream('a').append([1], { signal: AbortSignal.abort() }));
  assert.equal([code, outcome, asked], ['ABORTED', 'not_done', []]);
});

Streams('aborts a waiting append, read and follower', async () => {
  const { stream, asked } = clientOf(never);
  const stop = new AbortController();
  const { signal } = stop;
  const calls = [stream.append([1], { signal }), all(stream.read({ signal })), all(stream.follow({ signal }))];
  await untilTrue('three requests', () => asked.length >= 3);
  stop.abort();
  const errors = await Promise.all(calls.map(failureOf));
  assert.equal(
    errors.map(({ code }) => code),
    ['ABORTED', 'ABORTED', 'ABORTED'],
  );
  assert.is(errors[0]?.outcome, 'unknown');
});

Streams('on close, ends a follower, fails an unfinished read, and gives up an append after the timeout', async () => {
  const { log, stream, asked } = clientOf(never);
  const calls = Promise.all([all(stream.follow()), failureOf(all(stream.read())), failureOf(stream.append([1]))]);
  await untilTrue('three requests', () => asked.length >= 3);
  await log.close({ timeoutMs: 10 });
  const [followed, read, append] = await calls;
  assert.equal([followed, read.code, append.code, append.outcome], [[], 'CLOSED', 'ABORTED', 'unknown']);
  assert.is((await failureOf(stream.append([1]))).code, 'CLOSED');
});

Streams.run();
