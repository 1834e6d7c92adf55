/** The request headers of writes to one stream. http/streams/headers.ts parses them. Pure. */
import { maxTextBytes } from '../database/schema/limits.ts';
import { timeNotation } from './common.ts';
import { type Header, header } from './headers.ts';
import { timeForm } from './parsing/times.ts';
import type { Schema } from './schema/jsonSchema.ts';

const flag: Schema = { type: 'boolean' };
const whole: Schema = { type: 'integer', minimum: 0, maximum: Number.MAX_SAFE_INTEGER };
const shortText: Schema = { type: 'string', minLength: 1, maxLength: maxTextBytes, 'x-maxBytes': maxTextBytes };
const matching = (pattern: RegExp): Schema => ({ type: 'string', pattern: pattern.source });

/** These create a stream. */
export const settingHeaders: readonly Header[] = [
  header('Stream-Keep', flag, 'Makes the messages outlive retention. A fork inherits this from its source.'),
  header('Stream-TTL', whole, 'Deletes the stream after this many seconds without a read or write.'),
  header(
    'Stream-Expires-At',
    matching(timeForm),
    `Deletes the stream at this time. ${timeNotation} It excludes \`Stream-TTL\`.`,
  ),
  header(
    'Stream-Forked-From',
    matching(/^\/v1\/stream\/.+$/),
    'Starts with the messages of another stream, given as a path like `/v1/stream/chat/tea`.',
  ),
  header(
    'Stream-Fork-Offset',
    matching(/^\d{16}_0{15}[01]$/),
    'The offset up to which the fork inherits. The default is the tail.',
  ),
  header('Stream-Fork-Sub-Offset', whole, 'Also inherits this many JSON messages, or bytes of the next message.'),
];

/** On a later write, the same headers are conditions. */
export const settingConditions: readonly Header[] = settingHeaders.map(({ name, schema }) =>
  header(name, schema, 'Refuses the write unless the stream has this setting.'),
);

export const closingHeader = header(
  'Stream-Closed',
  flag,
  'Closes the stream, so that it takes no more messages after these.',
);

export const appendingHeaders: readonly Header[] = [
  header(
    'Stream-Expected-Offset',
    matching(/^(\d{16}_0{16}|-1)$/),
    'Appends only if this is the tail. `-1` means no message yet.',
  ),
  header('Stream-Seq', shortText, 'Appends only if this text sorts after the last `Stream-Seq` of the stream.'),
  header('Producer-Id', shortText, 'Names an idempotent producer. It needs `Producer-Epoch` and `Producer-Seq`.'),
  header('Producer-Epoch', whole, 'A higher epoch fences off earlier instances of the producer.'),
  header('Producer-Seq', whole, 'Numbers the requests of an epoch from 0. A repeated number appends nothing.'),
];
