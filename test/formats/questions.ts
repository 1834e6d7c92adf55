/** The requests whose responses save.ts records, so that every later release can be asked the same. */
import { savedTrips } from './applicationOfFormat10.ts';
import { savedAnswers } from './applicationOfFormat11.ts';
import type { Exchange } from './recording.ts';

export const streams = [
  ...['json', 'binary', 'closed', 'fork', 'produced', 'ttl', 'expiring', 'kept', 'results'],
  ...['timed', 'changed', 'cleared', 'promoted', 'jobs'],
  ...['scheduled', 'limited', 'risky', 'passes', 'short'],
];
const idleGroups = [
  'leased',
  'waiting',
  'now',
  'paused',
  'held',
  'rated',
  'holding',
  'holdingTenant',
  'shared',
  'alone',
];
const otherGroups = [
  ...['acked', 'failed', 'deleted', 'letters', 'finishing', 'turns', 'released', 'crashed'],
  ...['mails', 'reports', 'deliveries', 'deliveries.tasks'],
  ...['parcels', 'ticks', 'shortcuts', 'returns', 'returns.tasks'],
  ...['trips', 'legs', 'indexes'],
  ...['answers', 'answers.undo', 'searches', 'prompts'],
];
const queues = ['mails', 'reports', 'parcels', 'ticks', 'trips', 'legs', 'indexes', 'answers', 'searches', 'prompts'];
export const prefixes = ['dead/*', 'jobs/*', 'sent/*', 'tasks/*', 'snapshots/*'];
export const prefixesOf = (name: string): string[] => [
  `${name}/finished/*`,
  `${name}/tenants/*`,
  `${name}-deliveries/*`,
  `${name}-refunds/*`,
  `${name}-returns/*`,
  `${name}/shortcuts/*`,
];

/** Asks for the state of the streams below `name/` and of their groups, and tries writes that this state must refuse. */
export function questionsAbout(name: string): (readonly [string, Exchange['request']?])[] {
  const post = (headers: Readonly<Record<string, string>>) => ({ body: '["refused"]', headers });
  return [
    ...streams.map((stream) => [`/v1/stream/${name}/${stream}`, { method: 'HEAD' }] as const),
    ...[...idleGroups, ...otherGroups].map((group) => [`/v1/groups/${name}-${group}`] as const),
    ...idleGroups.map((to) => [`/v1/groups/${name}-${to}/claim?timeout=0`, { body: '{}' }] as const),
    [`/v1/groups/${name}-letters/dead`],
    ...queues.flatMap((queue) => ['', '/jobs'].map((path) => [`/v1/queues/${name}-${queue}${path}`] as const)),
    ...Object.keys(savedTrips).map((id) => [`/v1/queues/${name}-trips/steps?id=${id}`] as const),
    ...savedAnswers.map((id) => [`/v1/queues/${name}-answers/steps?id=${id}`] as const),
    [`/v1/queues/${name}-prompts/tenants`],
    [`/v1/stream/${name}/json?offset=0000000000000007`],
    [`/v1/timers/${name}/timed`],
    [`/v1/timers/${name}/scheduled`],
    [`/v1/timers/${name}-deliveries/waiting`],
    ...['delayed', 'large'].map((job) => [`/v1/timers/jobs/${name}-mails/${job}`] as const),
    ['/v1/append', { body: JSON.stringify({ appends: [{ stream: `${name}/limited`, values: [3], tenant: 'bolt' }] }) }],
    [`/v1/stream/${name}/truncated`],
    [`/v1/stream/${name}/truncated?envelope=true&offset=first`],
    [`/v1/stream/${name}/source`],
    [`/v1/stream/${name}/closed`, post({})],
    [`/v1/stream/${name}/json`, post({ 'Stream-Seq': 'a' })],
    [`/v1/stream/${name}/produced`, post({ 'Producer-Id': 'till', 'Producer-Epoch': '2', 'Producer-Seq': '0' })],
    ['/messages', post({ 'Idempotency-Key': `${name}-batch` })],
  ];
}
