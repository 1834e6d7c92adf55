/**
 * Valid requests that together use every field of the released handlers. All other requests are variations of these. An operation
 * that is not listed has only the first example of its description.
 */
import { crc32 } from 'node:zlib';
import { get, type Headers, post, type Request, send } from './request.ts';
import type { SceneName } from './scenes.ts';

/** The first sample of an operation also gets the variations that do not depend on a body's fields. */
export type Sample = readonly [name: string, scene: SceneName, request: Request];
type Samples = Readonly<Record<string, readonly Sample[]>>;

const later = '2031-01-01T00:00:00Z';
const earlier = '2029-01-01T00:00:00Z';
const hour = 3_600_000;
const typed = (method: string, url: string, type: string, body: string): Request => ({
  method,
  url,
  headers: { 'Content-Type': type },
  body,
});
const events: Headers = { Accept: 'text/event-stream' };

const webSocket = (url: string, ...frames: readonly string[]): Request => ({ ...get(url), frames });

const messages: Samples = {
  appendStream: [
    ['no upgrade', 'node', get('/append')],
    ['handshake', 'node', webSocket('/append?format=text&session=s&from=2&since=0&sent=1&timeout=20000')],
    ['text', 'messages', webSocket('/append', 'one', 'two')],
    ['session', 'messages', webSocket('/append?format=ndjson&session=reserved/{{key}}', '"one"\n"two"')],
    ['bad frame', 'messages', webSocket('/append?format=ndjson', '{')],
  ],
  appendMessage: [
    ['object', 'messages', post('/', { message: 'hello' })],
    ['string', 'messages', post('/', 'hello')],
    ['query', 'messages', post('/?message=hello')],
    ['text', 'messages', typed('POST', '/', 'text/plain', 'hello')],
    ['form', 'messages', typed('POST', '/', 'application/x-www-form-urlencoded', 'message=a+b')],
  ],
  appendMessages: [
    ['list', 'messages', post('/messages', [{ message: 'one' }, 'two'])],
    ['lines', 'messages', typed('POST', '/messages', 'application/x-ndjson', '"one"\n{"message":"two"}\n')],
  ],
  listMessages: [
    ['page', 'messages', get('/messages?after=1&limit=2')],
    ['last', 'messages', get('/messages?last=2', { Accept: 'application/x-ndjson' })],
    ['tail', 'messages', { ...get('/messages?limit=1', { ...events, 'Last-Event-ID': '1' }), until: /data: .*\n\n/ }],
  ],
  getMessage: [['first', 'messages', get('/messages/1')]],
  getRelation: [['two', 'messages', get('/messages/1/relation/2')]],
};

const tea = '/v1/stream/chat/tea';
const appends = (...list: readonly object[]): Request => post('/v1/append', { appends: list });
const timer = (fields: object): Request => appends({ stream: 'chat/tea', timers: { next: { value: 1, ...fields } } });
const fork = { 'Stream-Forked-From': tea, 'Stream-Fork-Offset': '{{offset}}', 'Stream-Fork-Sub-Offset': '0' };
const producer = { 'Producer-Id': 'p', 'Producer-Epoch': '1', 'Producer-Seq': '0', 'Stream-Seq': 'a' };
const settings = { keep: true, ttl_seconds: 86_400, tenant: 'acme', priority: 2 };

const streams: Samples = {
  createStream: [
    ['new', 'streams', send('PUT', '/v1/stream/chat/new', [1])],
    ['existing', 'streams', send('PUT', tea, [])],
    ['settings', 'streams', send('PUT', '/v1/stream/chat/new', [], { 'Stream-Keep': 'true', 'Stream-TTL': '600' })],
    ['expiry', 'streams', send('PUT', '/v1/stream/chat/new', [], { 'Stream-Expires-At': later })],
    ['fork', 'streams', send('PUT', '/v1/stream/chat/new', undefined, fork)],
    ['fork of another prefix', 'streams', send('PUT', '/v1/stream/other/new', undefined, fork)],
  ],
  appendToStream: [
    ['json', 'streams', post(tea, { text: 'hello' })],
    ['expected', 'streams', post(tea, [1, 2], { 'Stream-Expected-Offset': '{{tail}}', 'Stream-Closed': 'true' })],
    ['producer', 'streams', post(tea, 1, producer)],
    ['exact value', 'streams', typed('POST', tea, 'application/json', '{"a": 1.0, "a":12345678901234567890}')],
    ['text', 'textStream', typed('POST', '/v1/stream/chat/text', 'text/plain', 'more')],
    ['job', 'queue', post('/v1/stream/jobs/mails/ann', { value: 1 })],
  ],
  readStream: [
    ['envelopes', 'streams', get(`${tea}?envelope=true`)],
    ['values', 'streams', get(`${tea}?offset={{offset}}`)],
    ['backwards', 'streams', get(`${tea}?envelope=true&last=1&before={{tail}}`)],
    ['times', 'streams', get(`${tea}?envelope=true&since=${earlier}&until=${later}`)],
    ['prefix', 'streams', get('/v1/stream/chat/*?envelope=true&offset={{offset}}')],
    ['long poll', 'streams', get(`${tea}?envelope=true&offset={{offset}}&live=long-poll&cursor=1`)],
    ['events', 'streams', { ...get(`${tea}?offset=-1&live=sse`), until: /event: control\n.*\n\n/ }],
    ['text', 'textStream', get('/v1/stream/chat/text')],
    ['dead letters', 'stuckJobs', get('/v1/stream/dead/mails?envelope=true')],
  ],
  changeStream: [
    ['settings', 'streams', send('PATCH', tea, settings)],
    ['one setting', 'streams', send('PATCH', tea, { keep: true })],
    ['job', 'queue', send('PATCH', '/v1/stream/jobs/mails/ann', { priority: 1 })],
  ],
  deleteStream: [
    ['stream', 'streams', send('DELETE', tea)],
    ['job', 'queue', send('DELETE', '/v1/stream/jobs/mails/ann')],
  ],
  appendToStreams: [
    [
      'two',
      'streams',
      appends({ stream: 'chat/tea', values: [4], expected: '{{tail}}' }, { stream: 'chat/new', values: [5] }),
    ],
    ['settings', 'streams', appends({ stream: 'chat/new', values: [1], ...settings })],
    ['bytes', 'textStream', appends({ stream: 'chat/text', base64: ['aGk='] })],
    ['delay', 'streams', timer({ after_ms: hour })],
    ['time', 'streams', timer({ at: later })],
    ['cron', 'streams', timer({ cron: '0 9 * * 1', time_zone: 'Europe/Madrid' })],
    ['interval', 'streams', timer({ every_ms: hour })],
    ['end of a timer', 'streams', appends({ stream: 'chat/tea', timers: { once: null }, expected_timers: ['once'] })],
    ['finish', 'streams', appends({ stream: 'chat/new', values: [1], finish: { keep_seconds: 600, keep_streams: 9 } })],
    [
      'unique',
      'queue',
      appends({
        stream: 'jobs/mails/u',
        values: [{ value: 1, unique: 'k' }],
        expected: '-1',
        keep: true,
        unique: { key: 'k', replace: true },
      }),
    ],
    [
      'take',
      'group',
      appends({ stream: 'bank/new', values: [1], take: { group: 'audit', worker: 'w1', out_of_turn: true } }),
    ],
    [
      'handled',
      'group',
      appends({
        stream: 'bank/new',
        values: [1],
        handled: { group: 'audit', report: { stream: 'chat/new', value: { done: true } } },
      }),
    ],
  ],
  listStreams: [
    ['prefix', 'streams', get('/v1/streams?prefix=chat/')],
    ['all', 'streams', get('/v1/streams')],
    [
      'filters',
      'streams',
      get('/v1/streams?prefix=chat/&contains=te&has_timers=true&timers=true&after=chat/a&limit=5'),
    ],
    ['folders', 'streams', get('/v1/streams?delimiter=/')],
    ['groups', 'letter', get('/v1/streams?prefix=bank/&groups=true&messages_after={{offset}}')],
  ],
  listTimers: [['timers', 'streams', get('/v1/timers/chat/tea')]],
  listSchedules: [
    ['prefix', 'streams', get('/v1/schedules?prefix=chat/')],
    ['page', 'streams', get('/v1/schedules?after=chat/tea&after_timer=a&limit=1')],
  ],
  truncateStream: [
    ['offset', 'streams', post('/v1/truncate', { stream: 'chat/tea', before: '{{tail}}' })],
    ['dead letters', 'stuckJobs', post('/v1/truncate', { stream: 'dead/mails', before: 'now' })],
  ],
  deleteStreams: [
    ['dry run', 'streams', post('/v1/delete', { prefix: 'chat/', dry_run: true })],
    ['filters', 'streams', post('/v1/delete', { prefix: 'chat/', idle_ms: 0, finished: true, from: 'chat/a' })],
    ['jobs', 'queue', post('/v1/delete', { prefix: 'jobs/mails/' })],
  ],
};

const audit = '/v1/groups/audit';
/** The group of the queue. */
const mailGroup = '/v1/groups/mails';
const receipt = '{{receipt}}';
const groupSettings = {
  lease_ms: 500_000,
  backoff_ms: 400_000,
  max_backoff_ms: 700_000,
  tries: 5,
  limit: { concurrency: 4, rate: { max: 100, per_ms: 60_000 } },
  tenant_limit: { concurrency: 2, rate: { max: 50, per_ms: 60_000 } },
};
const keepFinished = { seconds: 600, count: 50 };
const thrown = { name: 'TypeError', message: 'no', stack: 'at x', cause: { message: 'why' } };
const results = [{ stream: 'bank/checked', values: ['ok'] }];
const position = { group: 'audit', stream: 'bank/a', offset: '{{offset}}', acknowledged: 1 };
const failedPosition = { ...position, paused: true, failures: 2, error: 'no', permanent: false, retry_at: later };

const letterSamples = (call: string): readonly Sample[] => [
  ['stream', 'letter', post(`${audit}/${call}`, { stream: 'bank/b' })],
  ['letter', 'letter', post(`${audit}/${call}`, { letter: '{{letter}}' })],
  ['letters', 'letter', post(`${audit}/${call}`, { letters: ['{{letter}}'] })],
  ['queue', 'stuckJobs', post(`${mailGroup}/${call}`, {})],
];

const groups: Samples = {
  putGroup: [
    ['new', 'group', send('PUT', '/v1/groups/second', { streams: 'bank/*', from: 'now' })],
    ['settings', 'group', send('PUT', audit, { streams: 'bank/*', ...groupSettings })],
    ['queue', 'queue', send('PUT', mailGroup, { streams: 'jobs/mails/*', tries: 1 })],
    [
      'restored queue',
      'group',
      send('PUT', mailGroup, {
        streams: 'jobs/mails/*',
        queue: { ready: true, keep_finished: keepFinished, restoring: true },
      }),
    ],
  ],
  getGroup: [
    ['group', 'backOff', get(audit)],
    ['waiting', 'lease', get(`${audit}?waiting=true`)],
    ['queue', 'allJobs', get(mailGroup)],
  ],
  deleteGroup: [
    ['group', 'group', send('DELETE', audit)],
    ['queue', 'queue', send('DELETE', mailGroup)],
  ],
  claimMessages: [
    ['one lease', 'group', post(`${audit}/claim?timeout=0`, { worker: 'w1', max: 1 })],
    ['leases', 'group', post(`${audit}/claim?timeout=0&leases=2&shared=true&supervised=true&id=c1`, {})],
    ['nothing', 'backOff', post(`${audit}/claim?timeout=0`)],
    ['queue', 'queue', post(`${mailGroup}/claim?timeout=0`, {})],
  ],
  endClaimWait: [
    ['group', 'group', post(`${audit}/end-wait?id=c1`)],
    ['queue', 'queue', post(`${mailGroup}/end-wait?id=c1`)],
  ],
  renewLease: [
    ['plain', 'lease', post(`${audit}/renew`, { receipt: '{{lease}}' })],
    ['alone', 'lease', post(`${audit}/renew`, { receipt, alone: true, started_ms_ago: 5 })],
    ['suspect', 'lease', post(`${audit}/renew`, { receipt, suspect: true })],
    ['queue', 'runningJob', post(`${mailGroup}/renew`, { receipt })],
  ],
  acknowledgeMessages: [
    ['plain', 'lease', post(`${audit}/ack`, { receipt })],
    ['appends', 'lease', post(`${audit}/ack`, { receipt, appends: results, started_ms_ago: 5 })],
    ['keep place', 'lease', post(`${audit}/ack`, { receipt, keep_place: true })],
    ['rest', 'lease', post(`${audit}/ack`, { receipt, rest_ms: 600_000 })],
    ['linger', 'lease', post(`${audit}/ack`, { receipt, linger: true })],
    ['outcome', 'runningJob', post(`${mailGroup}/ack`, { receipt, outcome: { result: 1 } })],
    ['queue', 'runningJob', post(`${mailGroup}/ack`, { receipt })],
  ],
  failMessage: [
    ['plain', 'lease', post(`${audit}/fail`, { receipt, error: 'no' })],
    ['hold', 'lease', post(`${audit}/fail`, { receipt, retry_after_ms: hour, hold: 'tenant', started_ms_ago: 5 })],
    ['permanent', 'lease', post(`${audit}/fail`, { receipt, permanent: true, appends: results })],
    ['queue', 'runningJob', post(`${mailGroup}/fail`, { receipt, error: 'no', thrown })],
  ],
  listGroups: [
    ['all', 'letter', get('/v1/groups')],
    ['stream', 'backOff', get('/v1/groups?stream=bank/a')],
    ['queue', 'allJobs', get('/v1/groups')],
  ],
  pauseGroup: [
    ['stream', 'group', post(`${audit}/pause`, { stream: 'bank/a' })],
    ['queue', 'queue', post(`${mailGroup}/pause`)],
  ],
  resumeGroup: [
    ['stream', 'backOff', post(`${audit}/resume`, { stream: 'bank/a' })],
    ['queue', 'pausedQueue', post(`${mailGroup}/resume`)],
  ],
  retryStream: [
    ['stream', 'backOff', post(`${audit}/retry`, { stream: 'bank/a' })],
    ['all', 'backOff', post(`${audit}/retry`, { all: true })],
    ['queue', 'allJobs', post(`${mailGroup}/retry`, { all: true })],
  ],
  listDeadLetters: [
    ['all', 'letter', get(`${audit}/dead`)],
    ['filters', 'letter', get(`${audit}/dead?stream=bank/b&contains=no&after={{offset}}&limit=5`)],
    ['queue', 'allJobs', get(`${mailGroup}/dead`)],
  ],
  replayDeadLetters: letterSamples('replay'),
  discardDeadLetters: letterSamples('discard'),
  restoreGroups: [
    ['resume', 'backOff', post('/v1/restore', { resume: ['audit'] })],
    ['position', 'backOff', post('/v1/restore', { positions: [failedPosition] })],
    [
      'queues',
      'queue',
      post('/v1/restore', { queues: [{ queue: 'mails', restoring: true, keep_finished: keepFinished }] }),
    ],
    ['resume a queue', 'pausedQueue', post('/v1/restore', { resume: ['mails'] })],
    ['first offset', 'cluster', post('/v1/restore', { first_offset: 1 })],
  ],
};

const mails = '/v1/queues/mails';
const job = (fields: object): Request => post(`${mails}/jobs`, { value: { to: 'x' }, ...fields });
const step = (fields: object): Request => post(`${mails}/step`, { receipt, name: 'first', ...fields });
/** A client may go on at a new node with the cursor that a released node gave it. */
const cursorOf = (json: object): string => Buffer.from(JSON.stringify(json)).toString('base64url');
const countCursor = cursorOf({
  queue: 'mails',
  state: 'delayed',
  tenant: 'acme',
  cursor: { after: 'jobs/mails/bob', began: [2 ** 40, 0] },
});
const stepCursor = (action: string): string =>
  cursorOf({ check: crc32(JSON.stringify(['mails', action, 'dead', null, null])), upTo: 2 ** 40, after: 0 });

const filterSamples = (call: string): readonly Sample[] => [
  ['state', 'stuckJobs', post(`${mails}/${call}`, { state: 'delayed' })],
  ['ids', 'stuckJobs', post(`${mails}/${call}`, { tenant: 'acme', ids: ['bob', 'eve'] })],
  ['dead', 'stuckJobs', post(`${mails}/${call}`, { state: 'dead', cursor: stepCursor(call) })],
];

const queues: Samples = {
  putQueue: [
    ['new', 'queue', send('PUT', '/v1/queues/second', {})],
    ['settings', 'queue', send('PUT', mails, { keep_finished: keepFinished, ...groupSettings })],
    ['existing', 'queue', send('PUT', mails, {})],
  ],
  getQueue: [['queue', 'allJobs', get(mails)]],
  addJob: [
    ['id', 'queue', job({ id: 'new' })],
    [
      'options',
      'queue',
      job({ headers: { trace: '7' }, tenant: 'acme', priority: 2, sequence: 'line', after_ms: hour }),
    ],
    ['unique', 'queue', job({ unique: 'k', replace: true, at: later })],
    ['taken id', 'queue', job({ id: 'ann' })],
    ['new queue', 'group', job({ id: 'new' })],
    [
      'exact value',
      'queue',
      typed('POST', `${mails}/jobs`, 'application/json', '{"id":"x",\n"value": {"a":1.0,\n"a":1e400}}'),
    ],
  ],
  addJobs: [
    [
      'new and known',
      'queue',
      post(`${mails}/add-many`, {
        jobs: [
          { id: 'new', value: 1, headers: { trace: '7' }, tenant: 'acme', priority: 2 },
          { id: 'ann', value: 2 },
        ],
      }),
    ],
  ],
  listJobs: [
    ['all', 'allJobs', get(`${mails}/jobs`)],
    ['page', 'allJobs', get(`${mails}/jobs?limit=2&cursor={{cursor}}`)],
    ['dead', 'allJobs', get(`${mails}/jobs?state=dead&tenant=acme&id=bob`)],
    ['done', 'allJobs', get(`${mails}/jobs?state=done`)],
  ],
  listQueues: [['all', 'allJobs', get('/v1/queues')]],
  getJob: [
    ['dead', 'allJobs', get(`${mails}/job?id=bob`)],
    ['wait', 'allJobs', get(`${mails}/job?id=ann&wait=true&value=true`)],
    ...['cy', 'dee', 'eve', 'fay', 'gus'].map((id): Sample => [id, 'allJobs', get(`${mails}/job?id=${id}&value=true`)]),
  ],
  countJobs: [
    ['state', 'allJobs', get(`${mails}/count?state=delayed`)],
    ['page', 'allJobs', get(`${mails}/count?state=delayed&tenant=acme&cursor=${countCursor}`)],
    ['tenant', 'allJobs', get(`${mails}/count?state=dead&tenant=acme`)],
  ],
  getQueueActivity: [['hour', 'allJobs', get(`${mails}/activity`)]],
  claimJob: [
    ['job', 'queue', post(`${mails}/claim?timeout=0`, { worker: 'w1' })],
    ['nothing', 'pausedQueue', post(`${mails}/claim?timeout=0`)],
    ['missing queue', 'group', post(`${mails}/claim?timeout=0`, { declare: false })],
  ],
  renewJob: [['job', 'runningJob', post(`${mails}/renew`, { receipt })]],
  reportProgress: [['job', 'runningJob', post(`${mails}/progress`, { receipt, progress: { percent: 40 } })]],
  completeJob: [['result', 'runningJob', post(`${mails}/complete`, { receipt, result: { sent: true } })]],
  completeJobs: [['result', 'runningJob', post(`${mails}/complete-many`, { jobs: [{ receipt, result: 'sent' }] })]],
  failJob: [
    ['text', 'runningJob', post(`${mails}/fail`, { receipt, error: 'no', retry_after_ms: hour })],
    ['thrown', 'runningJob', post(`${mails}/fail`, { receipt, error: thrown, permanent: true })],
    ['step', 'runningJob', post(`${mails}/fail`, { receipt, error: 'no', tries: 1 })],
    ['hold', 'runningJob', post(`${mails}/fail`, { receipt, error: 'busy', retry_after_ms: hour, hold: 'group' })],
  ],
  releaseJob: [
    ['job', 'runningJob', post(`${mails}/release`, { receipt })],
    ['running handler', 'runningJob', post(`${mails}/release`, { receipt, still_running: true })],
    ['unstarted job', 'runningJob', post(`${mails}/release`, { receipt, unstarted: true })],
    ['parked job', 'waitingStep', post(`${mails}/release`, { receipt, park: 3 })],
  ],
  storeStep: [
    ['result', 'runningJob', step({ result: 'sent', ms: 5 })],
    ['error', 'runningJob', step({ error: { name: 'Error', message: 'no' }, kind: 'call' })],
    ['sleep', 'runningJob', step({ at: '2030-02-01T00:00:00Z' })],
    ['events', 'runningJob', step({ events: ['approved'], after_ms: hour })],
    ['child', 'runningJob', step({ job: { queue: 'mails', id: 'child', value: 1, detached: true } })],
  ],
  sendEvent: [
    ['awaited', 'waitingStep', post(`${mails}/send`, { id: 'ann', event: 'approved', data: 1, event_id: 'a' })],
  ],
  listSteps: [['job', 'waitingStep', get(`${mails}/steps?id=ann`)]],
  deleteQueue: [
    ['queue', 'stuckJobs', post(`${mails}/delete`, {})],
    ['dry run', 'allJobs', post(`${mails}/delete`, { dry_run: true })],
  ],
  awaitJobs: [
    ['finished', 'allJobs', post(`${mails}/outcomes?timeout=0`, { ids: ['ann', 'bob', 'gus'] })],
    ['unfinished', 'allJobs', post(`${mails}/outcomes?timeout=0`, { ids: ['dee'] })],
  ],
  retryJobs: filterSamples('retry'),
  cancelJobs: filterSamples('cancel'),
  cancelJob: [
    ['waiting', 'queue', post(`${mails}/job/cancel`, { id: 'ann' })],
    ['running', 'runningJob', post(`${mails}/job/cancel`, { id: 'ann' })],
    ['dead', 'stuckJobs', post(`${mails}/job/cancel`, { id: 'bob' })],
  ],
  pauseQueue: [
    ['queue', 'queue', post(`${mails}/pause`)],
    ['new queue', 'group', post(`${mails}/pause`, {})],
  ],
  resumeQueue: [['queue', 'pausedQueue', post(`${mails}/resume`)]],
};

/** No variation tries this number, so none can pause or kill the node by accident. */
export const nodeId = 9;

const change = (name: string, json: object): Sample => [name, 'cluster', send('PATCH', '/cluster', json)];
const fault = (path: string, json: object): readonly Sample[] => [['unknown node', 'node', post(path, json)]];

const handshakes = (path: string): readonly Sample[] => [
  ['no upgrade', 'node', get(path)],
  ['handshake', 'node', webSocket(path)],
  ['handshake of another site', 'node', { ...webSocket(path), headers: { Origin: 'https://other.test' } }],
];

const operations: Samples = {
  openSocket: handshakes('/v1/socket'),
  watchLive: handshakes('/live'),
  inspectActors: handshakes('/inspect'),
  patchCluster: [
    change('format', { format: 10 }),
    change('voters', { voters: [nodeId] }),
    change('disk', { voters: [{ id: nodeId, disk: '9f3b61d02c5e4a17' }] }),
    change('next id', { next_id: 1 }),
    change('first id', { first_id: 1 }),
    change('keep', { keep: { bytes: 0, seconds: 0 } }),
    change('archive', { archive: { seconds: 0 } }),
    change('no archive', { archive: 'off' }),
  ],
  getIncidents: [
    ['span', 'node', get('/incidents?from=2026-03-01T15:00:00Z&to=2026-03-01T15:05:00Z')],
    ['recent', 'node', get('/incidents?since=5m')],
  ],
  pauseNode: fault('/chaos/pause', { node: 65_535, ms: 100 }),
  cutLink: [['unknown peer', 'node', post('/chaos/cut', { node: nodeId, peer: 65_535, ms: 100, oneWay: true })]],
  reviveNode: [['itself', 'node', post('/chaos/revive', { node: nodeId })]],
  healFaults: [['fault', 'node', post('/chaos/heal', { id: 'paused:9' })]],
  killNode: fault('/kill', { node: 65_535, ms: 100 }),
};

export const samples: Samples = { ...messages, ...streams, ...groups, ...queues, ...operations };
