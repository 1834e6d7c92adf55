/** The samples for named streams, including those of queues. */
import type { Grant } from '../../../../api/rights.ts';
import { toAddJobs } from './manual.ts';
import { conflicting, earlier, later, type Sample, sample } from './sample.ts';
import { hourMs, type Scene, settingsOfFork } from './scene.ts';

const note = 'notes/note-json';
const text = { 'Content-Type': 'text/plain' };
const toWrite = (...streams: readonly string[]): readonly Grant[] => streams.map((stream): Grant => `write=${stream}`);
const producing = toAddJobs('mail');
const toChangeLetters = [...producing, ...toWrite('dead/mail')];

const uniqueJob = (queue: string, key: string, replace: boolean): object => ({
  stream: `jobs/${queue}/fresh`,
  values: [{ value: 1, unique: key }],
  expected: '-1',
  keep: true,
  unique: { key, replace },
});

interface Appends {
  readonly rights: readonly Grant[];
  /** What a write that stores steps needs besides, because it can link a child to its parent. */
  readonly rightsToCall?: readonly Grant[];
  readonly appends: readonly object[];
}

/** Lists of appends that together use every field. They go into `/v1/append`, and into the results of workers. */
export function appendLists({ offsets }: Scene): readonly Appends[] {
  const timers = {
    delayed: { value: 1, after_ms: hourMs },
    dated: { value: 1, at: later },
    weekly: { value: 1, cron: '0 9 * * 1', time_zone: 'Europe/Madrid', overdue: true },
    hourly: { value: 1, every_ms: hourMs },
    once: null,
  };
  const finish = { keep_seconds: 600, keep_streams: 9 };
  return [
    {
      rights: toWrite(note, 'notes/note-text', 'fresh/one', 'fresh/two'),
      appends: [
        { stream: note, values: [1], expected: offsets.tail, timers, expected_timers: ['once'] },
        { stream: 'notes/note-text', base64: ['aGk='] },
        {
          stream: 'fresh/one',
          values: [1],
          expected: '-1',
          keep: true,
          ttl_seconds: 600,
          tenant: 'acme',
          priority: 2,
          cost: 2,
        },
        { stream: 'fresh/two', values: [1], finish },
      ],
    },
    // Without the rights to the group and to the report, these are appended as if they had no shortcut.
    {
      rights: toWrite('orders/taken', 'orders/passed'),
      appends: [
        { stream: 'orders/taken', values: [1], take: { group: 'billing', worker: 'w', out_of_turn: true } },
        { stream: 'orders/passed', values: [1], handled: { group: 'billing', report: { stream: note, value: {} } } },
      ],
    },
    { rights: producing, appends: [uniqueJob('mail', 'taken', true)] },
    {
      rights: producing,
      appends: [
        {
          stream: 'jobs/mail/one',
          job: { value: 1, sequence: 'fresh', after_ms: hourMs, tenant: 'acme', priority: 2, cost: 2 },
        },
        {
          stream: 'jobs/mail/two',
          job: { value: 1, unique: 'free', replace: true, max_wait_ms: 86_400_000, at: later, headers: { a: 'b' } },
        },
      ],
    },
    {
      rights: toWrite('jobs/mail/child'),
      rightsToCall: ['read=jobs/mail/child'],
      appends: [
        { stream: 'jobs/mail/child', job: { value: 1, parent: 'jobs/mail/one', detached: true, fail_fast: 'all' } },
      ],
    },
    {
      rights: toWrite('jobs/mail/child'),
      rightsToCall: ['read=jobs/mail/child', 'read=jobs/mail/output/child'],
      appends: [{ stream: 'jobs/mail/child', job: { value: 1, parent: 'jobs/mail/one', relay: 'call' } }],
    },
    { rights: toChangeLetters, appends: [{ stream: 'dead/mail', values: [{ stream: 'jobs/mail/fresh' }] }] },
  ];
}

function writeSamples(scene: Scene): readonly Sample[] {
  const { first, tail } = scene.offsets;
  const creating = toWrite('fresh/one');
  const fork = {
    'Stream-Forked-From': `/v1/stream/${note}`,
    'Stream-Fork-Offset': first,
    'Stream-Fork-Sub-Offset': '1',
  };
  const producer = { 'Producer-Id': 'p', 'Producer-Epoch': '1', 'Producer-Seq': '0', 'Stream-Seq': 'a' };
  const forked = settingsOfFork(scene.offsets.fork);
  const expiring = { 'Stream-Expires-At': later };
  const deleting: readonly Grant[] = ['read:notes/', 'write:notes/'];
  return [
    sample(creating, 'PUT /v1/stream/fresh/one', [1], { 'Stream-Keep': 'true', 'Stream-TTL': '600' }),
    sample(creating, 'PUT /v1/stream/fresh/one', 'hi', { ...text, ...expiring, 'Stream-Closed': 'true' }),
    sample([...creating, `read=${note}`], 'PUT /v1/stream/fresh/one', undefined, fork),
    sample(toWrite(note), `POST /v1/stream/${note}`, [1], { 'Stream-Expected-Offset': tail, 'Stream-Closed': 'true' }),
    sample(toWrite('notes/note-text'), 'POST /v1/stream/notes/note-text', 'more', {
      ...text,
      ...producer,
      ...expiring,
    }),
    sample(toWrite('notes/note-done'), 'PATCH /v1/stream/notes/note-done', {
      keep: true,
      ttl_seconds: 600,
      tenant: 'acme',
      priority: 2,
      cost: 2,
    }),
    sample(toWrite('notes/note-fork'), 'POST /v1/stream/notes/note-fork', [1], forked),
    sample(toWrite('notes/note-fork'), 'DELETE /v1/stream/notes/note-fork', undefined, forked),
    sample(toWrite('notes/note-text'), 'DELETE /v1/stream/notes/note-text', undefined, expiring),
    sample(toWrite(note), `DELETE /v1/stream/${note}`),
    sample(toWrite('orders/order-leased'), 'DELETE /v1/stream/orders/order-leased'),
    sample(toWrite(note), 'POST /v1/truncate', { stream: note, before: tail }),
    sample(toWrite('dead/billing'), 'POST /v1/truncate', { stream: 'dead/billing', before: 'now' }),
    sample(deleting, 'POST /v1/delete', { prefix: 'notes/', from: 'notes/note-j' }),
    sample(deleting, 'POST /v1/delete', { prefix: 'notes/', idle_ms: 0, finished: true, dry_run: true }),
    ...appendLists(scene).map(({ rights, appends }) => sample(rights, 'POST /v1/append', { appends })),
  ];
}

/** Their errors must not tell a writer what the stream holds. */
const conflictSamples = (): readonly Sample[] =>
  [
    sample(toWrite(note), `PATCH /v1/stream/${note}`, { tenant: 'acme' }),
    sample(toWrite(note), 'POST /v1/append', { appends: [{ stream: note, values: [1], tenant: 'acme' }] }),
    sample(toWrite(note), 'POST /v1/append', { appends: [{ stream: note, values: [1], expected: '-1' }] }),
    sample(toWrite(note), 'POST /v1/append', { appends: [{ stream: note, values: [1], expected_timers: ['other'] }] }),
    sample(toWrite('notes/note-fork'), 'PUT /v1/stream/notes/note-fork', []),
    sample(toWrite('notes/note-fork'), 'POST /v1/truncate', { stream: 'notes/note-fork', before: 'now' }),
  ].map(conflicting);

/** Every way to change a stream, for the streams that hold a queue's jobs. */
function queueStreamSamples(): readonly Sample[] {
  const appending = (rights: readonly Grant[], append: object): Sample =>
    sample(rights, 'POST /v1/append', { appends: [append] });
  const changing = (rights: readonly Grant[], stream: string): readonly Sample[] => [
    sample(rights, `POST /v1/stream/${stream}`, { value: 1, id: 'fresh' }),
    sample(rights, `PATCH /v1/stream/${stream}`, { keep: false, ttl_seconds: 600 }),
    sample(rights, `DELETE /v1/stream/${stream}`),
    sample(rights, 'POST /v1/truncate', { stream, before: 'now' }),
  ];
  const run = { value: { value: 2 }, cron: '0 4 * * *' };
  const line = 'jobs/mail/sequences/line';
  const steps = 'jobs/flow/steps/flow-parked';
  return [
    appending(toWrite(steps), { stream: steps, values: [{ event: 'go' }], keep: true }),
    sample(toAddJobs('flow'), `DELETE /v1/stream/${steps}`),
    sample(toAddJobs('flow'), 'POST /v1/truncate', { stream: steps, before: 'now' }),
    sample(toAddJobs('flow'), `PATCH /v1/stream/${steps}`, { keep: false, ttl_seconds: 600 }),
    ...changing(toWrite('jobs/mail/job-running'), 'jobs/mail/job-running'),
    ...changing(producing, line),
    ...changing(toChangeLetters, 'dead/mail'),
    sample(producing, 'PUT /v1/stream/jobs/mail/schedules/fresh', [{ value: 1 }]),
    sample([...toAddJobs('paused'), ...toWrite('dead/paused')], 'PUT /v1/stream/dead/paused', [], {
      'Stream-Closed': 'true',
    }),
    sample(toWrite('jobs/render/sequences/fresh'), 'PUT /v1/stream/jobs/render/sequences/fresh', [1]),
    appending(toWrite('jobs/mail/fresh'), { stream: 'jobs/mail/fresh', values: [{ value: 1 }], keep: true }),
    appending(producing, uniqueJob('mail', 'taken', false)),
    appending(toAddJobs('fresh'), uniqueJob('fresh', 'free', false)),
    appending(toWrite('jobs/mail/job-first'), {
      stream: 'jobs/mail/job-first',
      values: [{ state: 'cancelled' }],
      finish: {},
    }),
    appending(toWrite('jobs/mail/progress/job-waiting'), {
      stream: 'jobs/mail/progress/job-waiting',
      values: [1],
      finish: {},
    }),
    appending(producing, { stream: line, finish: {} }),
    appending(producing, { stream: 'jobs/mail/schedules/nightly', timers: { run } }),
    sample(['read:jobs/mail/', ...producing], 'POST /v1/delete', { prefix: 'jobs/mail/', finished: true }),
    sample(['read:jobs/mail/seq', ...producing], 'POST /v1/delete', { prefix: 'jobs/mail/seq' }),
    sample(['read:dead/', 'write:dead/', ...producing], 'POST /v1/delete', { prefix: 'dead/' }),
  ];
}

function readSamples({ offsets: { first, tail } }: Scene): readonly Sample[] {
  const reading = (stream: string, query = '', headers = {}): Sample =>
    sample(
      [stream.endsWith('*') ? `read:${stream.slice(0, -1)}` : `read=${stream}`],
      `GET /v1/stream/${stream}${query}`,
      undefined,
      headers,
    );
  const listing = (query: string): Sample => sample(['read:notes/'], `GET /v1/streams?prefix=notes/&${query}`);
  return [
    reading(note, '?envelope=true&touch=true', { 'If-None-Match': '"stale"' }),
    reading(note, `?envelope=true&last=1&before=${tail}`),
    reading(note, `?envelope=true&since=${earlier}&until=${later}`),
    reading(note, `?envelope=true&offset=${first}&live=long-poll&cursor=1`),
    reading(note, '?offset=-1&live=sse'),
    { ...reading(note), method: 'HEAD' },
    ...['notes/note-text', 'notes/note-fork', 'notes/*', 'jobs/mail/*', 'dead/billing', 'dead/mail'].map((stream) =>
      reading(stream, '?envelope=true'),
    ),
    ...['job-done', 'job-dead', 'job-replayed'].map((id) => reading(`jobs/mail/${id}`)),
    listing('timers=true&messages_after=0000000000000000_0000000000000000'),
    listing('contains=note&has_timers=true&after=notes/a&limit=5'),
    listing('delimiter=/'),
    sample(['read'], 'GET /v1/streams?prefix=notes/&groups=true'),
    sample(['read'], 'GET /v1/streams?delimiter=/'),
    sample([`read=${note}`], `GET /v1/timers/${note}?after=a&limit=5`),
    sample([`read=${note}`], 'GET /v1/schedules'),
    sample([`read=${note}`], 'GET /v1/schedules?prefix=notes/&after=notes/a&after_timer=a&limit=5&contains=o'),
  ];
}

export const streamSamples = (scene: Scene): readonly Sample[] => [
  ...writeSamples(scene),
  ...conflictSamples(),
  ...queueStreamSamples(),
  ...readSamples(scene),
];
