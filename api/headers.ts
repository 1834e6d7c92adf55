/** The request headers that several calls share. Their handlers parse them, so these only name and describe them. Pure. */
import { maxKeyBytes } from '../protocol/dedup/keys.ts';
import type { Schema } from './schema/jsonSchema.ts';

export interface Header {
  readonly name: string;
  readonly schema: Schema;
  readonly description: string;
}

export const header = (name: string, schema: Schema, description: string): Header => ({ name, schema, description });

const whole: Schema = { type: 'integer', minimum: 0, maximum: Number.MAX_SAFE_INTEGER };

export const lamportTime = header(
  'Lamport-Time',
  whole,
  'The `Lamport-Time` of an earlier response. The node waits until it has at least everything that response reflected.',
);
const idempotencyKey = header(
  'Idempotency-Key',
  { type: 'string', pattern: `^[\\x20-\\x7e]{1,${maxKeyBytes}}$` },
  'Repeating a key returns the same response and never appends twice, on any node. Keys are remembered for at least ten minutes. ' +
    'Keys are compared byte for byte, so `"k"` with quotes and `k` without are two different keys. ' +
    'One of the shape `~1~NAME:NUMBER` is forgotten soon after those ten minutes, so always send `Key-Since` with it.',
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

/** The headers of a call that `isKeyed`. */
export const keyHeaders: readonly Header[] = [idempotencyKey, keySince];
/** The headers of every write to the log, and of every read with a `consistency`. */
export const sessionHeaders: readonly Header[] = [lamportTime, logId];
