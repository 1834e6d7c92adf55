/**
 * `add-many` and `complete-many` take exactly the jobs that the single calls take (R95). Twin nodes get the same generated jobs, one in
 * single calls and the other in batches. The jobs lie just below, at and just above each limit.
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { maxBodyBytes } from '../../../api/content.ts';
import { streamLimits } from '../../../database/schema/limits.ts';
import { memoryDisk } from '../../../storage/memoryDisk.ts';
import type { TestClusterOptions, TestNode } from '../../../testing/cluster.ts';
import { bearer, callAt, ownerToken, tokensFor } from '../../support/nodeCalls.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { largeWrites, withTestCluster } from '../../support/testCluster.ts';
import { bodyOf, QueueCalls } from './queueCalls.ts';

const Limits = suite('batches of jobs beside the single calls');
const seed = process.env.SEED ?? 'batches';

type Verdict = 'taken' | 'known' | 'refused';
type Route = 'add' | 'complete';
/** Sends the JSON of some jobs, and says what has become of each. */
type Send = (route: Route, jobs: readonly string[], queue?: QueueCalls) => Promise<Verdict[]>;
interface Twin {
  readonly node: TestNode;
  readonly queue: QueueCalls;
  readonly send: Send;
}

async function sendAlone(queue: QueueCalls, route: Route, jobs: readonly string[]): Promise<Verdict[]> {
  const verdicts: Verdict[] = [];
  for (const job of jobs) {
    const { status, json } = await queue.call('POST', route === 'add' ? '/jobs' : '/complete', job);
    assert.is.not(status, 500);
    verdicts.push(status !== 200 ? 'refused' : json.is_new === false ? 'known' : 'taken');
  }
  return verdicts;
}

/** The batches have random sizes, as far as they fit into a body. */
async function sendInBatches(queue: QueueCalls, route: Route, jobs: readonly string[], random: SeededRandom) {
  const verdicts: Verdict[] = [];
  while (verdicts.length < jobs.length) {
    const batch = jobs.slice(verdicts.length, verdicts.length + 1 + random.int(12));
    const bodyFor = (): string => `{"jobs":[${batch}]}`;
    while (batch.length > 1 && Buffer.byteLength(bodyFor()) > maxBodyBytes) batch.pop();
    const { status, json } = await queue.call('POST', `/${route}-many`, bodyFor());
    assert.is.not(status, 500);
    const isIn = (places: unknown, i: number): boolean => Array.isArray(places) && places.includes(i);
    for (const i of batch.keys())
      verdicts.push(status !== 200 || isIn(json.left_out, i) ? 'refused' : isIn(json.known, i) ? 'known' : 'taken');
  }
  return verdicts;
}

/** The queue's name is so long that a job reaches its own limit before its body does. */
const name = 'q'.repeat(59);
const prefix = `jobs/${name}/`;

/** What the queue's streams hold. The sizes show whether the messages are stored alike. */
async function storedAt(node: TestNode): Promise<unknown[]> {
  const { body } = await callAt(node, `/v1/streams?prefix=${prefix}&limit=1000`, { headers: bearer(ownerToken) });
  const rows = `${body}`.split('\n').flatMap((line) => (line ? JSON.parse(line) : []));
  return rows.map(({ stream, messages, bytes, keep, tenant, priority }) => [
    stream,
    messages,
    bytes,
    keep,
    tenant,
    priority,
  ]);
}

/** `play` gets the same dice at both twins. Its verdicts must include a job that is taken, and one that is refused. */
function compare(
  what: string,
  play: (twin: Twin, random: SeededRandom) => Promise<Verdict[]>,
  options = (): TestClusterOptions => ({}),
): void {
  async function outcomeOf(isBatched: boolean): Promise<unknown> {
    const sizes = new SeededRandom(`${seed} sizes`);
    let outcome: unknown;
    await withTestCluster({ ...largeWrites, nodes: 1, ...options() }, async ({ leader: node }) => {
      const queue = new QueueCalls(node, name, bearer(ownerToken));
      await queue.put();
      const send: Send = (route, jobs, to = queue) =>
        isBatched ? sendInBatches(to, route, jobs, sizes) : sendAlone(to, route, jobs);
      const verdicts = await play({ node, queue, send }, new SeededRandom(`${seed} ${what}`));
      assert.ok(verdicts.includes('taken') && verdicts.includes('refused'), `no limit was reached: ${verdicts}`);
      outcome = { verdicts, stored: await storedAt(node) };
    });
    return outcome;
  }
  Limits(what, async () => assert.equal(await outcomeOf(true), await outcomeOf(false), `SEED=${seed}`));
}

const around = (limit: number, reach = 1): number[] =>
  Array.from({ length: 2 * reach + 1 }, (_, i) => limit - reach + i);
/** JSON of this many bytes. */
const jsonOf = (bytes: number): string => `"${'x'.repeat(bytes - 2)}"`;
const jobWith = (id: unknown, fields: object = {}): string => JSON.stringify({ id, value: 1, ...fields });
const withLimits = (limits: object) => (): TestClusterOptions => ({
  node: { streamLimits: { ...streamLimits, ...limits } },
});

/** Adds and claims jobs, and returns their receipts. Every other job has a tenant, and so is not packed. */
async function receiptsOf(queue: QueueCalls, count: number): Promise<string[]> {
  const receipts: string[] = [];
  for (let i = 0; i < count; i++) {
    await queue.add(`running-${100 + i}`, i % 2 ? { tenant: 'acme' } : {});
    receipts.push(`${(await queue.claim()).receipt}`);
  }
  return receipts;
}
const completion = (receipt: string | undefined, result = '1'): string => `{"receipt":"${receipt}","result":${result}}`;

compare('the lengths and characters of ids', ({ send }, random) => {
  const characters = ['a', 'é', '€', '😀', '/', '%', '*', '.', ' ', '\n', '\0', '\x7f', '\x85', '\ud800', '"', '\\'];
  const limits = [255 - `${prefix}progress/`.length, 255 - prefix.length, 255];
  const long = limits
    .flatMap((limit) => around(limit, 3))
    .flatMap((length) => ['b'.repeat(length), random.pick(characters).padEnd(length, 'c')]);
  const short = Array.from({ length: 40 }, () => random.pick(characters) + random.pick(['', ...characters]));
  const odd = ['', '.', '..', '...', 'progress', 'progress/a', 'sequences/a', '__ds', '%2F', 7, true, ['a']];
  return send(
    'add',
    random.shuffle([...long, ...short, ...odd, ...odd]).map((id) => jobWith(id)),
  );
});

compare('the options of jobs', ({ send }, random) => {
  const choices: Record<string, readonly unknown[]> = {
    tenant: [null, '', 'é'.repeat(64), 'é'.repeat(65), '\n', '\ud800', 1, ...around(128).map((n) => 't'.repeat(n))],
    priority: [null, 0, 1, 3, 5, 6, 1.5, '1'],
    headers: [null, {}, { a: '' }, { '': 'a' }, { a: 1 }, [], 'a'],
    value: [undefined, null, { state: 'done' }, { wake: true }],
    replace: [null, false, true],
    ...Object.fromEntries(['sequence', 'unique', 'at', 'after_ms', 'unknown'].map((option) => [option, [null]])),
  };
  const all = Object.entries(choices).flatMap(([option, values]) => values.map((value) => ({ [option]: value })));
  const pairs = all.map((each) => ({ ...random.pick(all), ...each }));
  const jobs = [...all, ...pairs].map((fields, i) => jobWith(`${i}`, fields));
  const spelled = [
    '{"id":"lines","value":{\r\n  "a": [\n\t1]},"headers":{\n"a":"b"}}',
    '{"id":"a","id":"b","value":1}',
    'null',
    '[]',
  ];
  return send('add', random.shuffle([...jobs, ...spelled]));
});

compare('the sizes of values', ({ send }) => {
  const limit = maxBodyBytes - `${prefix}0{"value":}`.length;
  return send(
    'add',
    around(limit).map((bytes, i) => `{"id":"${i}","value":${jsonOf(bytes)}}`),
  );
});

compare('the sizes of results', async ({ queue, send }) => {
  const receipts = await receiptsOf(queue, 3);
  const largest = maxBodyBytes - `{"jobs":[${completion('r'.repeat(64), '')}]}`.length;
  return send(
    'complete',
    [largest, largest, maxBodyBytes].map((bytes, i) => completion(receipts[i], jsonOf(bytes))),
  );
});

compare(
  'the number of streams',
  async ({ queue, send }, random) => {
    const receipts = await receiptsOf(queue, 4);
    const jobs = Array.from({ length: 60 }, () => jobWith(`${random.int(30)}`, random.pick([{}, { priority: 1 }])));
    return [
      ...(await send('add', jobs)),
      ...(await send(
        'complete',
        receipts.map((each) => completion(each)),
      )),
    ];
  },
  withLimits({ streams: 15 }),
);

compare(
  'the kept bytes of a new job',
  ({ send }, random) => {
    const sizes = around(1_000 - '{"value":}'.length, 2);
    const jobs = ['', ',"tenant":"acme"'].flatMap((more, i) =>
      sizes.map((bytes) => `{"id":"${i}-${bytes}","value":${jsonOf(bytes)}${more}}`),
    );
    return send('add', random.shuffle([...jobs, ...jobs]));
  },
  withLimits({ keptBytes: 1_000 }),
);

compare(
  'the kept bytes of a job with its result',
  async ({ queue, send }) => {
    const time = Date.now();
    const rest = `{"value":"running-100"}{"state":"done","result":,"attempt":["w",${time},${time}]}`;
    const sizes = around(1_000 - rest.length, 2).flatMap((bytes) => [bytes, bytes]);
    const receipts = await receiptsOf(queue, sizes.length);
    return send(
      'complete',
      sizes.map((bytes, i) => completion(receipts[i], jsonOf(bytes))),
    );
  },
  withLimits({ keptBytes: 1_000 }),
);

compare('receipts, and what has happened to their jobs', async ({ node, queue, send }, random) => {
  const receipts = await receiptsOf(queue, 12);
  const other = await receiptsOf(new QueueCalls(node, 'other'), 1);
  for (const i of [0, 1]) {
    await queue.post('/job/cancel', { id: `running-10${i}` });
    await queue.post('/release', { receipt: receipts[2 + i] });
    await callAt(node, `/v1/stream/${prefix}running-10${4 + i}`, { method: 'DELETE' });
    await callAt(node, `/v1/stream/${prefix}running-10${6 + i}`, {
      method: 'POST',
      headers: { 'Stream-Closed': 'true' },
    });
    bodyOf(await queue.call('POST', '/pause', { stream: `${prefix}running-10${8 + i}` }, 'groups'));
  }
  const jobs = [...receipts, ...receipts, ...other, '', 'none'].map((receipt) =>
    completion(receipt, random.pick(['null', '{\n}'])),
  );
  const taken = ['running-100', 'running-104', 'running-106', 'running-110'].map((id) => jobWith(id));
  return [...(await send('complete', random.shuffle(jobs))), ...(await send('add', taken))];
});

const rights = [
  [`write=${prefix}own`],
  [`write:${prefix}`],
  [`read:${prefix}`, `write=dead/${name}`],
  [`read:${prefix}`, `write:${prefix}`],
  [`read:${prefix}`, `write:${prefix}`, `write=dead/${name}`],
] as const;
const [guarded, ...tokens] = tokensFor(...rights);

compare(
  'rights',
  async ({ node, queue, send }) => {
    const receipts = await receiptsOf(queue, tokens.length);
    const verdicts: Verdict[] = [];
    for (const [i, token] of tokens.entries()) {
      const narrow = new QueueCalls(node, name, bearer(token));
      verdicts.push(
        ...(await send(
          'add',
          ['own', 'own/a', `${i}`, 'running-100'].map((id) => jobWith(id)),
          narrow,
        )),
      );
      verdicts.push(...(await send('complete', [completion(receipts[i])], narrow)));
    }
    return verdicts;
  },
  () => guarded,
);

compare('a queue that is paused, or is being restored', async ({ node, queue, send }) => {
  const receipts = await receiptsOf(queue, 4);
  const attempt = async (i: number): Promise<Verdict[]> => [
    ...(await send('add', [jobWith(`${i}`), jobWith('running-100')])),
    ...(await send(
      'complete',
      [2 * i, 2 * i + 1, 0].map((each) => completion(receipts[each])),
    )),
  ];
  bodyOf(await queue.call('POST', '/pause', {}, 'groups'));
  const whilePaused = await attempt(0);
  bodyOf(await callAt(node, '/v1/restore', { body: JSON.stringify({ queues: [{ queue: name, restoring: true }] }) }));
  return [...whilePaused, ...(await attempt(1))];
});

const segmentBytes = 1024 * 1024;

compare(
  'a full disk',
  async ({ node, queue, send }) => {
    const receipts = await receiptsOf(queue, 2);
    const attempt = async (i: number): Promise<Verdict[]> => [
      ...(await send('add', [jobWith(`${i}`), jobWith('running-100')])),
      ...(await send('complete', [completion(receipts[i])])),
    ];
    const before = await attempt(0);
    const body = JSON.stringify({ appends: [{ stream: 'junk', values: ['x'.repeat(100_000)] }] });
    while ((await callAt(node, '/v1/append', { body })).status < 300);
    return [...before, ...(await attempt(1))];
  },
  () => ({ node: { segmentBytes }, ports: { disk: memoryDisk(4.5 * segmentBytes) } }),
);

Limits.run();
