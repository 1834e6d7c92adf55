/** Request parameters and headers, each described once, with the same limits that the code enforces. */
import { maxKeyBytes } from '../../../actors/protocol/keys.ts';
import { defaultTimeoutMs, maxTimeoutMs } from '../../door/query.ts';
import type { Schema } from './jsonSchema.ts';
import { languages, type Parameter } from './vocabulary.ts';

const query = (name: string, schema: Schema, description: string): Parameter => ({
  name,
  in: 'query',
  schema,
  description,
});
const header = (name: string, schema: Schema, description: string): Parameter => ({
  name,
  in: 'header',
  schema,
  description,
});
const whole = { type: 'integer', minimum: 0, maximum: Number.MAX_SAFE_INTEGER } as const;

export const timeout = query(
  'timeout',
  { type: 'integer', minimum: 1, maximum: maxTimeoutMs, default: defaultTimeoutMs },
  'How long the call may wait, in milliseconds.',
);
export const message = query('message', { type: 'string' }, 'The message, instead of a body.');
export const after = query('after', { ...whole, default: 0 }, 'Only messages with a greater id.');
export const last = query(
  'last',
  whole,
  'Instead of `after`: the last so many messages. A live tail begins with them, and takes no `limit` then.',
);
export const limit = query('limit', whole, 'How many messages at most, counted from `after`.');
export const consistency = query(
  'consistency',
  { type: 'string', enum: ['session', 'linearizable'], default: 'session' },
  '`session` shows at least what `Lamport-Time` stands for; `linearizable` everything that was acknowledged to ' +
    'anybody before the call began.',
);
export const format = query(
  'format',
  { type: 'string', enum: ['text', 'ndjson'], default: 'text' },
  '`text`: a frame is a message. `ndjson`: a frame is a batch like the body of `POST /messages`, and one write.',
);
export const session = query(
  'session',
  { type: 'string', pattern: '^[\\x21-\\x7e]{1,100}$' },
  'Visible ASCII, another for each stream of messages; makes each frame a write with the `Idempotency-Key` ' +
    '`<session>:<n>`, so that a stream can be resumed at any node.',
);
export const from = query(
  'from',
  { type: 'integer', minimum: 1, maximum: 2 ** 52, default: 1 },
  'The number of the first frame.',
);
export const since = query(
  'since',
  whole,
  'With `session`: the newest Lamport time that you knew when you first sent frame `from`. If keys that old are forgotten, the ' +
    'stream ends with `KEY_EXPIRED`.',
);
export const sent = query(
  'sent',
  whole,
  'With `since`: the last frame that you sent before; those behind it are new. Without it all may have been sent.',
);
export const language = query(
  'lang',
  { type: 'string', enum: languages },
  'Language of the headings; else `Accept-Language` decides.',
);

export const lamportTime = header(
  'Lamport-Time',
  whole,
  'The `Lamport-Time` of an earlier answer: this node shows at least as much as that one showed, or waits for it.',
);
const idempotencyKey = header(
  'Idempotency-Key',
  { type: 'string', pattern: `^[\\x20-\\x7e]{1,${maxKeyBytes}}$` },
  'The same key gives the same answer and never a second message, at any node. It is remembered for at least ten minutes. ' +
    'Keys are compared byte for byte, so `"k"` with quotes and `k` without are two different keys.',
);
export const logId = header(
  'Log-Id',
  { type: 'string' },
  'The `Log-Id` of an earlier answer: another log refuses the call.',
);
const keySince = header(
  'Key-Since',
  whole,
  'The newest `Lamport-Time` that you had before you first sent this `Idempotency-Key`. If keys that old are forgotten, the ' +
    'answer is `KEY_EXPIRED`, never a second message.',
);
export const lastEventId = header(
  'Last-Event-ID',
  { type: 'string', pattern: '^\\d{1,16}(@.+)?$' },
  'Live tail only: the id of the last message that came. Browsers send it when they connect again, some with its `Log-Id`.',
);
export const ifNoneMatch = header(
  'If-None-Match',
  { type: 'string' },
  'The `ETag` of an earlier answer: 304 without a body while that is still right.',
);
export const ifMatch = header(
  'If-Match',
  { type: 'string', pattern: '^(\\*|"\\d{1,16}")$' },
  'The `ETag` of `GET /cluster`, which is its `revision` in quotes. If the cluster has changed since, nothing is done.',
);

export const idIn = (name: string, description: string): Parameter => ({
  name,
  in: 'path',
  schema: { type: 'integer', minimum: 1 },
  description,
});

export const writeParameters: readonly Parameter[] = [timeout, lamportTime, logId, idempotencyKey, keySince];
export const readParameters: readonly Parameter[] = [timeout, consistency, lamportTime, logId];
