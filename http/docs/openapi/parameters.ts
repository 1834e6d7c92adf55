/** Request parameters and headers, each described once, with the same limits that the code enforces. */
import { maxKeyBytes } from '../../../actors/protocol/dedup/keys.ts';
import { defaultTimeoutMs, maxTimeoutMs } from '../../request/query.ts';
import type { Schema } from './legacySchema.ts';
import { languages, type Parameter } from './vocabulary.ts';

const parameterIn =
  (place: Parameter['in']) =>
  (name: string, schema: Schema, description: string): Parameter => ({ name, in: place, schema, description });
export const query = parameterIn('query');
export const header = parameterIn('header');
export const inPath = parameterIn('path');
const whole = { type: 'integer', minimum: 0, maximum: Number.MAX_SAFE_INTEGER } as const;

export const timeout = query(
  'timeout',
  { type: 'integer', minimum: 1, maximum: maxTimeoutMs, default: defaultTimeoutMs },
  'How long the request may wait, in milliseconds.',
);
export const message = query('message', { type: 'string' }, 'The message, instead of a body.');
export const after = query('after', { ...whole, default: 0 }, 'Return only messages with a greater id.');
export const last = query(
  'last',
  whole,
  'Return this many of the newest messages, instead of using `after`. A live tail starts with them, and then cannot have a `limit`.',
);
export const limit = query('limit', whole, 'The maximum number of messages, counted from `after`.');
export const lineLimit = (maximum: number, byDefault = maximum): Parameter =>
  query('limit', { type: 'integer', minimum: 1, maximum, default: byDefault }, 'The most lines to return.');
export const consistency = query(
  'consistency',
  { type: 'string', enum: ['session', 'linearizable'], default: 'session' },
  '`session` returns at least everything up to your `Lamport-Time`. `linearizable` returns everything that was ' +
    'acknowledged to any client before the request began.',
);
export const format = query(
  'format',
  { type: 'string', enum: ['text', 'ndjson'], default: 'text' },
  'With `text`, each frame is one message. With `ndjson`, each frame is one atomic batch, like the body of `POST /messages`.',
);
export const session = query(
  'session',
  { type: 'string', pattern: '^[\\x21-\\x7e]{1,100}$' },
  'A unique name for this stream, in printable ASCII without spaces. Each frame is written with the `Idempotency-Key` ' +
    '`<session>:<n>`, so the stream can be resumed on any node.',
);
export const from = query(
  'from',
  { type: 'integer', minimum: 1, maximum: 2 ** 52, default: 1 },
  'The number of the first frame.',
);
export const since = query(
  'since',
  whole,
  'Requires `session`. The latest Lamport time that you knew when you first sent frame `from`. If keys that old have expired, ' +
    'the stream ends with `KEY_EXPIRED`.',
);
export const sent = query(
  'sent',
  whole,
  'Requires `since`. The last frame that you sent earlier, so later frames are known to be new. Without it, any frame may be a resend.',
);
export const language = query(
  'lang',
  { type: 'string', enum: languages },
  'The language of the headings. The default comes from `Accept-Language`.',
);

export const lamportTime = header(
  'Lamport-Time',
  whole,
  'The `Lamport-Time` of an earlier response. The node waits until it has at least everything that response reflected.',
);
const idempotencyKey = header(
  'Idempotency-Key',
  { type: 'string', pattern: `^[\\x20-\\x7e]{1,${maxKeyBytes}}$` },
  'Repeating a key returns the same response and never appends twice, on any node. Keys are remembered for at least ten minutes. ' +
    'Keys are compared byte for byte, so `"k"` with quotes and `k` without are two different keys.',
);
export const logId = header(
  'Log-Id',
  { type: 'string' },
  'The `Log-Id` of an earlier response. The request is refused if the node has a different log.',
);
const keySince = header(
  'Key-Since',
  whole,
  'The latest `Lamport-Time` that you had before you first sent this `Idempotency-Key`. If keys that old have expired, the ' +
    'request fails with `KEY_EXPIRED` instead of risking a duplicate.',
);
export const lastEventId = header(
  'Last-Event-ID',
  { type: 'string', pattern: '^\\d{1,16}(@.+)?$' },
  'For live tails only: the id of the last message received, optionally with its `Log-Id`. Browsers send it when they reconnect.',
);
export const ifNoneMatch = header(
  'If-None-Match',
  { type: 'string' },
  'The `ETag` of an earlier response. If it is still current, the response is 304 without a body.',
);
export const ifMatch = header(
  'If-Match',
  { type: 'string', pattern: '^(\\*|"\\d{1,16}")$' },
  'The `ETag` of `GET /cluster`, which is its `revision` in quotes. If the cluster has changed since, the request is refused.',
);

export const idIn = (name: string, description: string): Parameter =>
  inPath(name, { type: 'integer', minimum: 1 }, description);

export const keyParameters: readonly Parameter[] = [idempotencyKey, keySince];
export const writeParameters: readonly Parameter[] = [timeout, lamportTime, logId, ...keyParameters];
export const readParameters: readonly Parameter[] = [timeout, consistency, lamportTime, logId];
