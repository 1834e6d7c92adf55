/** The samples for plain messages, and for the calls about nodes. */
import { newestFormat } from '../../../../protocol/formats/logFormats.ts';
import { reservedKeys } from './manual.ts';
import { type Sample, sample } from './sample.ts';
import type { Scene } from './scene.ts';

const typed = (type: string) => ({ 'Content-Type': type });

const messageSamples: readonly Sample[] = [
  sample(['write'], 'POST /', { message: 'hello' }),
  sample(['write'], 'POST /?message=hello'),
  sample(['write'], 'POST /', 'hello', typed('text/plain')),
  sample(['write'], 'POST /', 'message=hello', typed('application/x-www-form-urlencoded')),
  sample(['write'], 'POST /messages', [{ message: 'one' }, 'two']),
  sample(['write'], 'POST /messages', '"one"\n', typed('application/x-ndjson')),
  sample(['write'], 'GET /append?format=text', 'hello'),
  sample(
    ['write', `key:${reservedKeys}`],
    `GET /append?format=ndjson&session=${reservedKeys}s&from=1&since=1&sent=0`,
    'hello',
  ),
  sample(['read'], 'GET /messages?after=0&limit=2'),
  sample(['read'], 'GET /messages?last=2', undefined, { Accept: 'application/x-ndjson' }),
  sample(['read'], 'GET /messages', undefined, { Accept: 'text/event-stream', 'Last-Event-ID': '1' }),
  sample(['read'], 'GET /messages/1'),
  sample(['read'], 'GET /messages/1/relation/2'),
];

const openPaths = [
  '/health',
  '/health/live',
  '/health/ready',
  '/health/ready?leader=required',
  '/session',
  '/v1/socket',
];
const aboutNodes = [
  '/leader',
  '/state',
  '/lamport_time',
  '/cluster',
  '/cluster/space',
  '/incidents?since=5m',
  '/incidents?from=2026-01-01T00:00:00Z&to=2026-01-01T00:05:00Z',
];
const stale = { 'If-None-Match': '"stale"' };

const readingSamples: readonly Sample[] = [
  ...openPaths.map((path) => sample([], `GET ${path}`)),
  ...aboutNodes.flatMap((path) => [sample(['read'], `GET ${path}`), sample(['admin'], `GET ${path}`)]),
  ...['/cluster/archive', '/live', '/inspect'].map((path) => sample(['read'], `GET ${path}`)),
  sample(['admin'], 'GET /openapi.json', undefined, stale),
  sample(['admin'], 'GET /docs?lang=en', undefined, stale),
  sample(['read'], 'GET /docs?lang=es'),
  sample(['metrics'], 'GET /metrics'),
  sample(['write'], 'GET /metrics', undefined, { Accept: 'text/plain' }),
  sample([], 'POST /session'),
  sample([], 'POST /session/end'),
];

const adminSamples = (disk: string): readonly Sample[] => [
  sample(['admin'], 'PATCH /cluster', { keep: { bytes: 0, seconds: 86_400 } }, { 'If-Match': '*' }),
  sample(['admin'], 'PATCH /cluster', { voters: [{ id: 1, disk }] }),
  sample(['admin'], 'PATCH /cluster', { format: newestFormat }),
  sample(['admin'], 'PATCH /cluster', { next_id: 3 }),
  sample(['admin'], 'PATCH /cluster', { first_id: 1 }),
  sample(['admin'], 'PATCH /cluster', { archive: { seconds: 86_400 } }),
  sample(['admin'], 'PATCH /cluster', { archive: 'off' }),
  sample(['admin'], 'POST /metrics/reset'),
  sample(['admin'], 'POST /chaos/pause', { node: 1, ms: 100 }),
  sample(['admin'], 'POST /chaos/cut', { node: 1, peer: 2, ms: 100, oneWay: true }),
  sample(['admin'], 'POST /chaos/revive', { node: 2 }),
  sample(['admin'], 'POST /chaos/heal', { id: 'paused:1' }),
  sample(['admin'], 'POST /kill', { node: 1, ms: 100 }),
  sample(['admin'], 'POST /kill'),
];

export const nodeSamples = ({ disk }: Scene): readonly Sample[] => [
  ...messageSamples,
  ...readingSamples,
  ...adminSamples(disk),
];
