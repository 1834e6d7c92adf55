/** Every call ends by its deadline or signal, and then reports its outcome. */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Log, LogError, type Tally } from '../../../client/index.ts';
import { type Runtime, standardRuntime } from '../../../client/runtime/runtime.ts';
import type { OpenSocket } from '../../../client/runtime/webSocket.ts';
import { connectIn } from '../../../client/session/full.ts';
import { aSocket, connectWith } from '../connectWith.ts';
import { fakeNodes, forbidsStreams, never, raw, says, takes } from '../falseNodes.ts';
import { failureOf } from '../outcomes.ts';

const Ends = suite('client: calls that end early');

const [a, b] = ['http://a.test', 'http://b.test'];
async function endOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return 'done';
  } catch (error) {
    assert.instance(error, LogError);
    return [(error as LogError).code, (error as LogError).outcome ?? ''].join(' ').trim();
  }
}

Ends('during the initial health check: a write reported as not_done is never sent', async () => {
  const { fetch, asked } = fakeNodes(takes());
  const { promise: greeting, resolve: greet } = Promise.withResolvers<void>();
  const slowly = async (...[url, init]: Parameters<typeof fetch>): Promise<Response> => {
    if (String(url).endsWith('/health')) await greeting;
    return fetch(url, init);
  };
  const log = connect([a, b], { fetch: slowly as typeof fetch });
  const stop = new AbortController();
  const aborted = endOf(log.append('aborted', { signal: stop.signal }));
  await new Promise(setImmediate);
  stop.abort();
  assert.is(await aborted, 'ABORTED not_done');
  assert.is(await endOf(log.append('late', { timeoutMs: 20 })), 'TIMEOUT not_done');
  greet();
  await log.append('sent');
  assert.equal(
    asked.map(({ body }) => body),
    ['["sent"]'],
  );
});

Ends('while other appends share the request: a write reported as not_done is left out of the retry', async () => {
  const taking = takes();
  let isUp = false;
  const noLeader = (): Response => says(503, { code: 'NO_LEADER', error: 'No leader', outcome: 'not_done' });
  const { fetch, asked } = fakeNodes((request) => (isUp ? taking(request) : noLeader()));
  const log = connect(a, { fetch });
  const [late, patient] = [endOf(log.append('late', { timeoutMs: 20 })), log.append('patient')];
  assert.is(await late, 'NO_LEADER not_done');
  isUp = true;
  assert.is((await patient).id, 1);
  assert.equal([asked[0]?.body, asked.at(-1)?.body], ['["late","patient"]', '["patient"]']);
  assert.is.not(asked[0]?.headers.get('idempotency-key'), asked.at(-1)?.headers.get('idempotency-key'));
});

Ends('while its token is being fetched', async () => {
  const log = connect(a, { fetch: fakeNodes(takes()).fetch, auth: never });
  assert.is(await endOf(log.get(1, { timeoutMs: 20 })), 'TIMEOUT');
});

Ends('not before the time in Retry-After, which may be a date by a clock that differs from ours', async () => {
  const date = (seconds: number): string => new Date(seconds * 1000).toUTCString();
  const cases = [
    [{ 'Retry-After': '7' }, 7000],
    [{ 'Retry-After': date(1007) }, 7000],
    [{ 'Retry-After': date(5009), Date: date(5000) }, 9000],
  ] as const;
  for (const [headers, ms] of cases) {
    const waits: number[] = [];
    const setTimer: Runtime['setTimer'] = (ms, callback) =>
      standardRuntime.setTimer(waits.push(ms) === 3 ? 0 : ms, callback);
    const { fetch } = fakeNodes(
      () => says(429, 'busy', headers),
      () => says(200, { relation: 'same' }),
    );
    await connectIn({ ...standardRuntime, now: () => 1e6, setTimer }, () => '')(a, { fetch }).relation(1, 1);
    assert.is(waits[2], ms);
  }
});

Ends('after a sleep only if they have a timeout of their own or no key, or have been extended before', async () => {
  const attemptsOf = async (call: (log: Log<string>) => Promise<unknown>): Promise<string> => {
    let now = 1e12;
    const { fetch, asked } = fakeNodes(() => {
      now += 40_000;
      return says(503, { code: 'OUTCOME_UNKNOWN', error: 'Unknown', outcome: 'unknown' });
    });
    const end = await endOf(call(connectIn({ ...standardRuntime, now: () => now }, () => '')(a, { fetch })));
    return `${asked.length} ${end}`;
  };
  assert.is(await attemptsOf((log) => log.stream('s').append([1])), '2 OUTCOME_UNKNOWN unknown');
  assert.is(await attemptsOf((log) => log.stream('s').append([1], { timeoutMs: 30_000 })), '1 OUTCOME_UNKNOWN unknown');
  assert.is(await attemptsOf((log) => log.stream('s').truncate({ before: 'now' })), '1 OUTCOME_UNKNOWN unknown');
});

Ends('in the middle of a list', async () => {
  const stuck = (): Response => {
    const body = new ReadableStream<Uint8Array>({ start: (to) => to.enqueue(new TextEncoder().encode(raw(1))) });
    return new Response(body, { headers: { 'Lamport-Time': '7', 'Log-Id': 'log-1', 'Last-Id': '2' } });
  };
  const log = connect(a, { fetch: fakeNodes(stuck).fetch });
  const seen: number[] = [];
  const reading = async (): Promise<void> => {
    for await (const { id } of log.read({ timeoutMs: 50 })) seen.push(id);
  };
  assert.is(await endOf(reading()), 'TIMEOUT');
  assert.equal(seen, [1]);
});

/** A socket that accepts all frames but acknowledges only the first `n`. */
const socketThatAnswers =
  (n: number): OpenSocket =>
  () => {
    const socket = aSocket((frame, { answer }) => frame === n && answer(n, n));
    socket.readyState = 0;
    setImmediate(() => {
      socket.readyState = 1;
      socket.onopen();
    });
    return socket;
  };

Ends('during a stream: the outcome of unacknowledged frames is unknown', async () => {
  const log = connectWith(socketThatAnswers(2))(a, { fetch: fakeNodes(forbidsStreams).fetch });
  assert.is(await endOf(log.appendFrom(['1', '2', '3'], { session: 's', timeoutMs: 50 })), 'TIMEOUT unknown');
  const stop = new AbortController();
  const progress = (): void => void setImmediate(() => stop.abort());
  const { code, outcome, hint } = await failureOf(
    log.appendFrom(['1', '2', '3'], { session: 's', signal: stop.signal, progress }),
  );
  assert.equal([code, outcome, hint], ['ABORTED', 'unknown', 'Resume with from: 3.']);
});

Ends('during a stream whose source has not yielded anything yet', async () => {
  const log = connectWith(socketThatAnswers(1))(a, { fetch: fakeNodes(forbidsStreams).fetch });
  const stop = new AbortController();
  const silent = { [Symbol.asyncIterator]: () => ({ next: never }) };
  const streaming = endOf(log.appendFrom(silent, { session: 's', signal: stop.signal }));
  await new Promise(setImmediate);
  stop.abort();
  assert.is(await streaming, 'ABORTED not_done');
});

Ends('when the client closes: it waits for a stream, but not forever', async () => {
  const client = (answers: number) =>
    connectWith(socketThatAnswers(answers))(a, { fetch: fakeNodes(forbidsStreams).fetch });
  const [log, other] = [client(2), client(1)];
  let written = 0;
  const progress = ({ count }: Tally): void => {
    written = count;
  };
  const streaming = log.appendFrom(['1', '2'], { session: 's', progress });
  await log.close();
  assert.is(written, 2);
  await streaming;
  const stuck = endOf(other.appendFrom(['1', '2'], { session: 's' }));
  await other.close({ timeoutMs: 50 });
  assert.is(await stuck, 'ABORTED unknown');
});

Ends.run();
