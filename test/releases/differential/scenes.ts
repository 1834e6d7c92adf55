/**
 * The states in which requests arrive. A scene is built on a node without streams and groups, and built again whenever a request
 * has changed it. It uses the names of the examples in the released description.
 */
import { get, post, type Request, send } from './request.ts';

export interface Step extends Request {
  /** The named groups of this pattern become the values of `{{name}}`. A read is repeated until its response matches. */
  readonly take?: RegExp;
}

export interface Scene {
  readonly steps: readonly Step[];
  /** The reads that show what a request has changed. The streams of `targetsIn` are read as well. */
  readonly listings: readonly string[];
  /** What a request changes here cannot be undone, so nodes that disagree about it must be replaced. */
  readonly isPermanent?: boolean;
}

const taking = (take: RegExp, request: Request): Step => ({ ...request, take });
const append = (...appends: readonly object[]): Request => post('/v1/append', { appends });

const streamListing = '/v1/streams?timers=true';
const streamListings = [streamListing, '/v1/timers/chat/tea'];
const groupListings = [streamListing, '/v1/groups', '/v1/groups/audit', '/v1/groups/audit/dead'];
const queueListings = [streamListing, '/v1/groups', '/v1/queues/mails/jobs'];

/** The URLs of the streams in a listing that samples write to. A read by prefix would scan the whole log. */
export const targetsIn = (listing: string): readonly string[] =>
  [
    ...listing.matchAll(
      /^\{"stream":"(chat\/(?:tea|text|new)|bank\/checked|jobs\/mails\/(?!ann|bob|cy|dee|eve|fay|gus)[\w-]+)","id"/gm,
    ),
  ]
    .slice(0, 2)
    .map(([, name]) => `/v1/stream/${name}`);

const tenDays = 864_000_000;
/** No lease runs out during a test. Back-offs and timers never end, because the wall clock stands still. */
const patient = { lease_ms: 600_000, backoff_ms: tenDays, max_backoff_ms: tenDays, tries: 3 };

const timers = { once: { value: 1, after_ms: 3_600_000 }, daily: { value: 2, cron: '0 9 * * *' } };
const streams: readonly Step[] = [
  taking(
    /"offsets":\["(?<offset>\w+)"/,
    append(
      { stream: 'chat/tea', values: [{ text: 'one' }, 2], timers },
      { stream: 'chat/old', values: [1], finish: {} },
      { stream: 'bank/a', values: [1] },
    ),
  ),
  taking(/"offsets":\["(?<tail>\w+)"/, append({ stream: 'chat/tea', values: ['three'] })),
];
const textStream: Step = {
  method: 'PUT',
  url: '/v1/stream/chat/text',
  headers: { 'Content-Type': 'text/plain' },
  body: 'hi',
};

const putGroup = send('PUT', '/v1/groups/audit', { streams: 'bank/*', ...patient });
const claim = taking(
  /"receipt":"(?<lease>[^"]+)".*?"offset":"(?<offset>\w+)".*?"receipt":"(?<receipt>[^"]+)"/,
  post('/v1/groups/audit/claim', { worker: 'w0' }),
);
const accounts = (...names: readonly string[]): Request =>
  append(...names.map((name) => ({ stream: `bank/${name}`, values: [1, 2], tenant: 'acme' })));
const failure = (more: object): Request =>
  post('/v1/groups/audit/fail', { receipt: '{{receipt}}', error: 'no', ...more });

const putQueue = send('PUT', '/v1/queues/mails', patient);
const addJob = (id: string, more: object = {}): Request =>
  post('/v1/queues/mails/jobs', { id, value: { to: id }, ...more });
const claimJob = taking(/"receipt":"(?<receipt>[^"]+)"/, post('/v1/queues/mails/claim', { worker: 'w0' }));
const endJob = (call: string, more: object): Request =>
  post(`/v1/queues/mails/${call}`, { receipt: '{{receipt}}', ...more });
const deadJob: readonly Step[] = [
  addJob('bob', { tenant: 'acme' }),
  claimJob,
  endJob('fail', { error: 'no such mailbox', permanent: true }),
  taking(/"letter":"(?<letter>\w+)"/, get('/v1/groups/mails/dead')),
];
const delayedJob = addJob('eve', { after_ms: 3_600_000, tenant: 'acme' });

export const scenes = {
  /** For calls that do not look at the log. */
  node: { steps: [], listings: [] },
  cluster: { steps: [], listings: ['/cluster'], isPermanent: true },
  messages: { steps: [post('/messages', ['a', 'b', 'c'])], listings: ['/messages?last=3'], isPermanent: true },
  streams: { steps: streams, listings: streamListings },
  textStream: { steps: [textStream], listings: [streamListing] },
  /** A group with messages to claim. */
  group: { steps: [accounts('a', 'b'), putGroup], listings: groupListings },
  /** A worker holds bank/a. */
  lease: { steps: [accounts('a'), putGroup, claim], listings: groupListings },
  /** bank/a is backing off and paused, and so is the whole group. */
  backOff: {
    steps: [
      accounts('a'),
      putGroup,
      claim,
      failure({}),
      post('/v1/groups/audit/pause', { stream: 'bank/a' }),
      post('/v1/groups/audit/pause'),
    ],
    listings: groupListings,
  },
  /** The first message of bank/b is a dead letter. */
  letter: {
    steps: [
      accounts('b'),
      putGroup,
      claim,
      failure({ permanent: true }),
      taking(/"letter":"(?<letter>\w+)"/, get('/v1/groups/audit/dead')),
    ],
    listings: groupListings,
  },
  /** The job ann is waiting. */
  queue: { steps: [putQueue, addJob('ann')], listings: queueListings },
  pausedQueue: { steps: [putQueue, post('/v1/queues/mails/pause')], listings: queueListings },
  /** The job ann is running. */
  runningJob: { steps: [putQueue, addJob('ann'), claimJob], listings: queueListings },
  /** The job ann is running, has stored a step, and waits for an event. */
  waitingStep: {
    steps: [
      putQueue,
      addJob('ann'),
      claimJob,
      endJob('step', { name: 'render', result: 'hello' }),
      endJob('step', { name: 'review', events: ['approved'] }),
    ],
    listings: [...queueListings, '/v1/queues/mails/steps?id=ann'],
  },
  /** bob is dead, eve is delayed, and ann is waiting. */
  stuckJobs: { steps: [putQueue, ...deadJob, delayedJob, addJob('ann')], listings: queueListings },
  /** A job in every state. */
  allJobs: {
    steps: [
      putQueue,
      addJob('ann'),
      claimJob,
      endJob('complete', { result: 'sent' }),
      ...deadJob,
      addJob('cy'),
      claimJob,
      endJob('fail', { error: { name: 'Error', message: 'later' } }),
      addJob('dee', { headers: { trace: '7' }, priority: 2 }),
      claimJob,
      delayedJob,
      addJob('fay', { sequence: 'line' }),
      addJob('gus'),
      post('/v1/queues/mails/job/cancel', { id: 'gus' }),
      taking(/"cursor":"(?<cursor>[^"]+)"/, get('/v1/queues/mails/jobs?limit=2')),
    ],
    listings: queueListings,
  },
} as const satisfies Record<string, Scene>;

export type SceneName = keyof typeof scenes;
