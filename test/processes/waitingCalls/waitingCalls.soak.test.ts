/**
 * Sends every declared call that can wait as often and as large as is allowed, to a real node with a small heap. Reads are sent
 * with a token that may only read. The node must survive, refuse in a few words, and serve again afterwards. It must also
 * survive crowds that ask for large responses.
 *
 *   OPERATIONS=awaitJobs,claimJob npm test -- waitingCalls     only these calls
 *   ONLY=answers npm test -- waitingCalls                      only the large responses
 *   RELEASE=0.13.0 npm test -- waitingCalls                    a kept release, instead of the current build
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { WebSocket } from 'ws';
import type { Call } from '../../../api/call.ts';
import { calls } from '../../../api/calls.ts';
import { maxAwaitedJobs } from '../../../api/jobs.ts';
import { maxTimeoutMs } from '../../../api/parsing/query.ts';
import { defaultLimits } from '../../../http/load/limits.ts';
import { maxMessagesInWrite } from '../../../protocol/formats/write.ts';
import { secretOf, tokenFileText } from '../../releases/differential/tokens.ts';
import { type HttpAnswer, printNote, type RealNode, untilTrue, withCluster } from '../../support/realCluster.ts';
import { Crowd, type Failure } from './crowd.ts';
import { largeSizesOf, numbered, requestOf, type Size, type Transport, type Variant } from './requests.ts';

const chosenIds = process.env.OPERATIONS?.split(',');
const hasOnlyAnswers = process.env.ONLY === 'answers';
const chosen = calls.filter(({ id }) => chosenIds?.includes(id) ?? true);

// -------------------------------------------------------------------------------------------------------- the node

async function send(node: RealNode, method: string, path: string, json?: unknown): Promise<HttpAnswer> {
  const headers = { Authorization: `Bearer ${secretOf('owner')}`, Accept: path === '/metrics' ? 'text/plain' : '*/*' };
  const body = json === undefined ? {} : { body: JSON.stringify(json) };
  const answer = await node.call(path, { method, headers, ...body, withinMs: maxTimeoutMs });
  assert.ok(answer.status < 300, `${method} ${path}: ${answer.body}`);
  return answer;
}

async function gaugeAt(node: RealNode, name: string): Promise<number> {
  const { body } = await send(node, 'GET', '/metrics');
  return Number(new RegExp(`^dlog_http_${name} (\\d+)`, 'm').exec(`${body}`)?.[1] ?? 0);
}

async function assertServes(node: RealNode): Promise<void> {
  await send(node, 'POST', '/v1/append', { appends: [{ stream: 'probe', values: [1] }] });
  await send(node, 'GET', '/v1/stream/probe?offset=now');
}

/** An idle node holds only the call that asks for its metrics. */
async function assertRecovers(node: RealNode): Promise<void> {
  await untilTrue('the calls to end', async () => (await gaugeAt(node, 'held_bytes')) < 30_000, 2 * maxTimeoutMs);
  await assertServes(node);
}

function withNode(use: (node: RealNode) => Promise<void>): Promise<void> {
  const { RELEASE: release } = process.env;
  const env = { NODE_OPTIONS: '--max-old-space-size=384', API_TOKEN: secretOf('owner'), API_TOKEN_FOR: 'all' };
  return withCluster(
    { nodes: 1, env: { ...env, LONG_POLL_MS: `${maxTimeoutMs}` }, ...(release && { release }) },
    async (cluster) => {
      const node = cluster.node(1);
      node.env.TOKENS_FILE = join(cluster.folder, 'tokens');
      writeFileSync(node.env.TOKENS_FILE, tokenFileText, { mode: 0o600 });
      cluster.start();
      await cluster.ready();
      await use(node);
      assert.ok(node.running, node.process?.stderr);
    },
  );
}

const tokenFor = ({ effect }: Call): string => secretOf(effect === 'read' ? 'reader' : 'owner');
const transportsOf = ({ onSocket }: Call): readonly Transport[] => (onSocket ? ['HTTP', 'the socket'] : ['HTTP']);
const isRefusal = ({ body }: Failure): boolean => /"code":"(?:OVERLOADED|TOO_MANY_\w+)"/.test(body);

function assertShortRefusals(failures: readonly Failure[]): void {
  for (const { status, body } of failures) {
    assert.is(status, 503, body.slice(0, 1_000));
    assert.ok(body.length < 500, body.slice(0, 1_000));
    assert.match(body, /"outcome":"not_done".*"retry_after_ms":\d+/);
  }
}

// ------------------------------------------------------------------------------------------------ waiting for news

/** The stream, the group and the queue of the examples, in which nothing is going to happen. */
async function prepareSilence(node: RealNode): Promise<void> {
  await send(node, 'PUT', '/v1/stream/chat/tea', []);
  await send(node, 'PUT', '/v1/groups/audit', { streams: 'bank/*' });
  await send(node, 'POST', '/v1/queues/mails/pause');
  const ids = ['ann', 'bob', ...Array.from({ length: maxAwaitedJobs }, (_, i) => numbered('ann', i))];
  while (ids.length > 0) {
    const appends = ids.splice(0, 100).map((id) => ({ stream: `jobs/mails/${id}`, values: [{ value: 1 }] }));
    await send(node, 'POST', '/v1/append', { appends });
  }
}

/** What the examples of these calls lack in order to wait, besides the values in their `waits`. */
const toWait: Readonly<Record<string, Partial<Variant>>> = {
  listMessages: { headers: { Accept: 'text/event-stream' } },
  readStream: { query: { offset: 'now', envelope: 'true' } },
};

function waysToWait({ waits = true }: Call): readonly Variant['query'][] {
  if (waits === true) return [{}];
  return Object.entries(waits).flatMap(([name, values]) => values.map((value) => ({ [name]: value })));
}

/** Sends calls until one is refused. None may succeed, so the refusal has not waited for capacity. */
async function fillWithWaits(node: RealNode, crowd: Crowd): Promise<number> {
  let waiting = 0;
  while (crowd.failures.length === 0) {
    assert.ok(crowd.sent < defaultLimits.maxConnections, 'The node sets no limit.');
    await crowd.sendWave();
    await untilTrue(
      'each call to wait or be refused',
      async () => {
        assert.not(crowd.hasSucceeded, 'A call was answered. Make it wait with `prepareSilence` or `toWait`.');
        waiting = await gaugeAt(node, 'open_tails');
        return waiting + crowd.failures.length >= crowd.sent;
      },
      maxTimeoutMs,
    );
  }
  return waiting;
}

const News = suite('a node with a small heap survives calls that wait for news:');

for (const call of chosen.filter(({ waits }) => waits))
  for (const way of waysToWait(call))
    News(`${call.id} ${new URLSearchParams(way)}`, () =>
      withNode(async (node) => {
        await prepareSilence(node);
        const { query, headers } = toWait[call.id] ?? {};
        const variant: Variant = {
          query: { ...query, ...way, timeout: `${maxTimeoutMs}` },
          headers: { ...headers, Authorization: tokenFor(call) },
        };
        const sizes = new Set<Size>(['the example', 'long headers', ...largeSizesOf(call)]);
        // A socket carries no event streams.
        for (const transport of way.live === 'sse' ? (['HTTP'] as const) : transportsOf(call))
          for (const size of sizes) {
            const crowd = new Crowd(node.port, transport, requestOf(call, size, transport, variant));
            try {
              const waiting = await fillWithWaits(node, crowd);
              printNote(`${call.id} with ${size} over ${transport}: ${waiting} wait`);
              assertShortRefusals(crowd.failures);
              assert.ok(waiting > 0 && crowd.failures.every(isRefusal));
              if (call.effect === 'read') await assertServes(node);
            } finally {
              crowd.hangUp();
            }
            await untilTrue('the waits to end', async () => (await gaugeAt(node, 'open_tails')) === 0);
            await assertRecovers(node);
          }
      }),
    );

if (!hasOnlyAnswers) News.run();

// --------------------------------------------------------------------------------------------- waiting for the log

/** The log does not reach this time, so a call waits for its whole timeout, as it does for a leader or a commit that does not come. */
const farFuture = { 'Lamport-Time': `${1_000_000}` };
const timeout = '4000';

/** Sends calls until one is refused, or has run out of time. */
async function fillUntilAnswered(crowd: Crowd): Promise<void> {
  const isAnswered = (): boolean => crowd.hasSucceeded || crowd.failures.length > 0;
  while (!isAnswered() && crowd.sent < defaultLimits.maxRequests) await crowd.sendWave();
  await untilTrue('an answer', isAnswered, maxTimeoutMs);
}

const Log = suite('a node with a small heap survives calls that wait for the log:');

const timed = chosen.filter(({ query }) => query?.timeout);

for (const call of timed.filter(({ isWebSocket }) => !isWebSocket))
  Log(call.id, () =>
    withNode(async (node) => {
      await prepareSilence(node);
      const variant: Variant = {
        query: { ...toWait[call.id]?.query, timeout },
        headers: { ...farFuture, Authorization: tokenFor(call) },
      };
      for (const size of largeSizesOf(call)) {
        const crowds = transportsOf(call).map(
          (transport) => new Crowd(node.port, transport, requestOf(call, size, transport, variant)),
        );
        try {
          await Promise.all(crowds.map(fillUntilAnswered));
        } finally {
          for (const crowd of crowds) crowd.hangUp();
        }
        const failures = crowds.flatMap((crowd) => crowd.failures);
        assertShortRefusals(failures.filter(isRefusal));
        const unexpected = failures.find(({ status }) => [400, 401, 403, 413, 500].includes(status));
        assert.is(unexpected?.body, undefined);
        await assertRecovers(node);
      }
    }),
  );

for (const call of timed.filter(({ isWebSocket }) => isWebSocket))
  Log(`${call.id}, with the most messages in each frame`, () =>
    withNode(async (node) => {
      const url = `ws://127.0.0.1:${node.port}${call.path}?format=ndjson&timeout=${maxTimeoutMs}`;
      const headers = { ...farFuture, Authorization: `Bearer ${tokenFor(call)}` };
      const frame = '"1"\n'.repeat(maxMessagesInWrite);
      const sockets: WebSocket[] = [];
      const lastLines: string[] = [];
      try {
        while (lastLines.length === 0 && sockets.length < defaultLimits.maxStreams) {
          const socket = new WebSocket(url, { headers });
          sockets.push(socket);
          socket.on('message', (line) => lastLines.push(`${line}`));
          await once(socket, 'open');
          socket.send(frame);
        }
        await untilTrue('a refusal', () => lastLines.length > 0, maxTimeoutMs);
        assert.match(lastLines[0] ?? '', /^\{"n":1,.*"code":"OVERLOADED","outcome":"not_done"/);
      } finally {
        for (const socket of sockets) socket.terminate();
      }
      await assertRecovers(node);
    }),
  );

if (!hasOnlyAnswers) Log.run();

// ------------------------------------------------------------------------------------------------- large responses

const large = `ā${'x'.repeat(4_000_000)}`;
const crowdSize = 200;

const addLargeJob = (node: RealNode, id = 'ann'): Promise<unknown> =>
  send(node, 'POST', '/v1/queues/mails/jobs', { id, value: large });
const appendLarge = (node: RealNode, stream: string): Promise<unknown> =>
  send(node, 'POST', '/v1/append', { appends: [{ stream, values: [large] }] });

/** Resolves with the function that ends the job. */
async function startLargeJob(node: RealNode): Promise<(ending: string, fields: object) => Promise<unknown>> {
  await addLargeJob(node);
  const { receipt } = JSON.parse(`${(await send(node, 'POST', '/v1/queues/mails/claim', {})).body}`);
  return (ending, fields) => send(node, 'POST', `/v1/queues/mails/${ending}`, { receipt, ...fields });
}
const completeLargeJob = async (node: RealNode): Promise<unknown> =>
  (await startLargeJob(node))('complete', { result: large });
const killLargeJob = async (node: RealNode): Promise<unknown> =>
  (await startLargeJob(node))('fail', { error: 'no', permanent: true });

function setLargeSchedules(node: RealNode): Promise<unknown> {
  const timer = { every_ms: 3_600_000, value: large.slice(0, 4_000) };
  const timers = Object.fromEntries(Array.from({ length: 900 }, (_, i) => [`t${i}`, timer]));
  return send(node, 'POST', '/v1/append', { appends: [{ stream: 'chat/tea', values: [], timers }] });
}

/** Each claim takes a message for itself, so there must be more of them than fit into the heap. */
async function repeat(add: (i: number) => Promise<unknown>): Promise<void> {
  for (let i = 0; i < crowdSize / 2; i++) await add(i);
}

interface LargeAnswer {
  prepare(node: RealNode): Promise<unknown>;
  readonly query?: Variant['query'];
}

/** What makes the example of each call read or answer with megabytes. */
const largeAnswers: Readonly<Record<string, LargeAnswer>> = {
  getMessage: { prepare: (node) => send(node, 'POST', '/messages', [large.slice(0, 1_000_000)]) },
  listMessages: { prepare: (node) => send(node, 'POST', '/messages', Array(3).fill(large.slice(0, 1_000_000))) },
  readStream: { prepare: (node) => appendLarge(node, 'chat/tea'), query: { envelope: 'true' } },
  listStreams: { prepare: setLargeSchedules, query: { timers: 'true' } },
  listTimers: { prepare: setLargeSchedules, query: { limit: '1000' } },
  listSchedules: { prepare: setLargeSchedules, query: { limit: '1000' } },
  getJob: { prepare: completeLargeJob, query: { value: 'true' } },
  awaitJobs: { prepare: completeLargeJob },
  listJobs: { prepare: addLargeJob },
  getQueueActivity: { prepare: killLargeJob },
  claimJob: { prepare: (node) => repeat((i) => addLargeJob(node, `${i}`)) },
  claimMessages: {
    async prepare(node) {
      await send(node, 'PUT', '/v1/groups/audit', { streams: 'bank/*' });
      await repeat((i) => appendLarge(node, `bank/${i}`));
    },
  },
  listDeadLetters: {
    async prepare(node) {
      await send(node, 'PUT', '/v1/groups/audit', { streams: 'bank/*', tries: 1 });
      await appendLarge(node, 'bank/ann');
      const { receipt } = JSON.parse(`${(await send(node, 'POST', '/v1/groups/audit/claim', {})).body}`);
      await send(node, 'POST', '/v1/groups/audit/fail', { receipt, error: 'no' });
      await untilTrue('the letter', async () => (await send(node, 'GET', '/v1/groups/audit/dead')).body.length > 0);
    },
  },
};

const Answers = suite('a node with a small heap survives large answers:');

for (const call of chosen) {
  const { prepare, query } = largeAnswers[call.id] ?? {};
  if (!prepare) continue;
  for (const transport of transportsOf(call))
    Answers(`${call.id} over ${transport}, for clients that do not read`, () =>
      withNode(async (node) => {
        await prepare(node);
        const variant: Variant = { query: { ...query, timeout }, headers: { Authorization: tokenFor(call) } };
        const request = requestOf(call, 'the example', transport, variant);
        const crowd = new Crowd(node.port, transport, request);
        try {
          await crowd.sendWithoutReading(crowdSize);
          await assertServes(node);
          // This call comes last, so the node has dealt with the whole crowd when it is answered.
          if (call.effect === 'read')
            await send(node, call.method, request.path, call.body && JSON.parse(`${request.body}`));
          else
            await untilTrue(
              'the room to fill',
              async () => (await gaugeAt(node, 'held_bytes')) > 128 * 1024 * 1024,
              maxTimeoutMs,
            );
        } finally {
          crowd.hangUp();
        }
        await assertRecovers(node);
      }),
    );
}

if (chosen.some(({ id }) => id === 'getJob'))
  Answers('every client that waits for one large result gets it', () =>
    withNode(async (node) => {
      const end = await startLargeJob(node);
      const path = `/v1/queues/mails/job?id=ann&wait=true&timeout=${maxTimeoutMs}`;
      const sizes = Array.from({ length: 300 }, async () => (await send(node, 'GET', path)).body.length);
      await untilTrue('all to wait', async () => (await gaugeAt(node, 'open_tails')) === sizes.length);
      await end('complete', { result: large });
      for (const size of await Promise.all(sizes)) assert.ok(size > large.length);
      await assertRecovers(node);
    }),
  );

Answers.run();
