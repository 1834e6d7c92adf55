/** The operations on named streams: those of the Durable Streams protocol, and our additions. */

import { offsetText } from '../../../actors/protocol/streams/envelopes.ts';
import type { ErrorCode } from '../../answer/errors.ts';
import type { AnswerHeader } from '../../api/answerHeaders.ts';
import { maxTimeoutMs } from '../../request/query.ts';
import { maxListedStreams } from '../../streams/listing.ts';
import { maxListedTimers } from '../../streams/timers.ts';
import { ofReads, ofWrites } from './errorAnswers.ts';
import type { Schema } from './legacySchema.ts';
import {
  consistency,
  header,
  ifNoneMatch,
  inPath,
  keyParameters,
  lamportTime,
  lineLimit,
  query,
  timeout,
} from './parameters.ts';
import { schema } from './schemas.ts';
import { offsetOr, positionOr, streamName, timeForms } from './streamSchemas.ts';
import {
  type Answer,
  eventStream,
  json,
  jsonAnswer,
  jsonBody,
  jsonContent,
  linesAnswer,
  ndjson,
  type Operation,
  refused,
} from './vocabulary.ts';

const string: Schema = { type: 'string' };
const boolean: Schema = { type: 'boolean' };
const whole: Schema = { type: 'integer', minimum: 0 };

const name = inPath(
  'name',
  streamName,
  'A path such as `chat/tea`, without `*`, control characters, or empty, `.` or `..` parts.',
);
const closed = header('Stream-Closed', boolean, 'Closes the stream, so that it takes no more messages after these.');
export const writeParameters = [{ ...timeout, schema: { ...timeout.schema, default: maxTimeoutMs } }, lamportTime];
export const readParameters = [
  timeout,
  { ...consistency, schema: { ...consistency.schema, default: 'linearizable' } },
  lamportTime,
];

export const readErrors: readonly ErrorCode[] = [
  ...ofReads.filter((code) => code !== 'UNKNOWN_PARAMETER'),
  'FORMAT_TOO_OLD',
];
export const writeErrors: readonly ErrorCode[] = [
  ...readErrors,
  ...ofWrites,
  'BODY_TOO_LARGE',
  'MEDIA_TYPE_UNSUPPORTED',
  'STREAM_NOT_FOUND',
];
const messageErrors: readonly ErrorCode[] = [
  ...writeErrors,
  'MALFORMED_JSON',
  'NOT_UTF8',
  'BATCH_TOO_LARGE',
  'STREAM_CONFLICT',
  'STREAM_FULL',
];
export const appendErrors: readonly ErrorCode[] = [...messageErrors, 'STREAM_GONE', 'STREAM_CLOSED', 'OFFSET_CONFLICT'];

const positioned = (status: number, description: string, ...more: AnswerHeader[]): Answer => ({
  status,
  description,
  headers: ['Stream-Next-Offset', ...more, 'Lamport-Time', 'Log-Id'],
});
const done = (description: string): Answer => ({ status: 204, description, headers: ['Lamport-Time', 'Log-Id'] });
const messages = { [json]: { schema: {} }, '*/*': { schema: string } };
const writing = { group: 'streams', writes: true, right: 'write' } as const;
const reading = { method: 'GET', group: 'streams', right: 'read' } as const;
const path = '/v1/stream/*name';
export const exampleTime = '2030-01-31T14:05:00.000Z';
const tea = '/v1/stream/chat/tea';

const create: Operation = {
  ...writing,
  id: 'createStream',
  method: 'PUT',
  path,
  summary: { en: 'Create a stream', es: 'Crear un flujo' },
  description:
    'Creates a stream of the given `Content-Type` (default: `application/octet-stream`). The body holds its first messages.',
  parameters: [
    name,
    header('Stream-Keep', boolean, 'Makes the messages outlive retention. A fork inherits this from its source.'),
    header('Stream-TTL', whole, 'Deletes the stream after this many seconds without a read or write.'),
    header('Stream-Expires-At', string, `Deletes the stream at this time (${timeForms}). It excludes \`Stream-TTL\`.`),
    closed,
    header(
      'Stream-Forked-From',
      string,
      `Starts with the messages of another stream, given as a path like \`${tea}\`.`,
    ),
    header('Stream-Fork-Offset', positionOr(), 'The offset up to which the fork inherits. The default is the tail.'),
    header('Stream-Fork-Sub-Offset', whole, 'Also inherits this many JSON messages, or bytes of the next message.'),
    ...writeParameters,
  ],
  body: messages,
  bodyOptional: true,
  answers: [
    positioned(200, 'The stream already exists with the same settings. Nothing was appended.'),
    positioned(201, 'The stream was created.'),
  ],
  errors: [...messageErrors, 'STREAM_NAME_INVALID', 'STREAM_LIMIT', 'OFFSET_GONE', 'ARCHIVE_UNAVAILABLE'],
  examples: [{ path: tea, body: jsonBody('[]'), status: 201 }],
};

const append: Operation = {
  ...writing,
  id: 'appendToStream',
  method: 'POST',
  path,
  summary: { en: 'Append to a stream', es: 'Añadir a un flujo' },
  description:
    'The `Content-Type` must be that of the stream. In a JSON stream, each element of an array is a message, and any other ' +
    'value is one. In other streams, the whole body is one message. Headers that set up a stream, such as `Stream-TTL`, must match its settings.',
  parameters: [
    name,
    header('Stream-Expected-Offset', offsetOr('-1'), 'Appends only if this is the tail. `-1` means no message yet.'),
    closed,
    header('Stream-Seq', string, 'Appends only if this text sorts after the last `Stream-Seq` of the stream.'),
    header('Producer-Id', string, 'Names an idempotent producer. It needs `Producer-Epoch` and `Producer-Seq`.'),
    header('Producer-Epoch', whole, 'A higher epoch fences off earlier instances of the producer.'),
    header('Producer-Seq', whole, 'Numbers the requests of an epoch from 0. A repeated number appends nothing.'),
    ...writeParameters,
    ...keyParameters,
  ],
  body: messages,
  bodyOptional: true,
  answers: [
    positioned(200, "A producer's messages are committed.", 'Producer-Epoch', 'Producer-Seq'),
    positioned(
      204,
      'The messages are committed, the stream is closed, or a producer repeated a request.',
      'Producer-Epoch',
      'Producer-Seq',
    ),
  ],
  errors: [
    ...appendErrors,
    'STREAM_NAME_INVALID',
    'BATCH_EMPTY',
    'SEQUENCE_CONFLICT',
    'PRODUCER_FENCED',
    'PRODUCER_UNKNOWN',
  ],
  examples: [
    { path: tea, body: jsonBody('{"text":"hello"}'), status: 204 },
    refused(tea, 'OFFSET_CONFLICT', 'the stream "chat/tea" does not end at the expected offset', {
      headers: { 'Stream-Expected-Offset': '-1' },
      body: jsonBody('{"text":"first!"}'),
    }),
  ],
};

const transfer = '{"appends":[{"stream":"bank/a","values":[-10]},{"stream":"bank/b","expected":"-1","values":[10]}]}';

const appendAll: Operation = {
  ...writing,
  id: 'appendToStreams',
  method: 'POST',
  path: '/v1/append',
  summary: { en: 'Append to several streams', es: 'Añadir a varios flujos' },
  description:
    'Appends to all the streams or to none. A missing stream is created, unless an offset other than `-1` is expected. An ' +
    'error names the first stream that failed.',
  parameters: [...writeParameters, ...keyParameters],
  body: jsonContent(schema('StreamAppends')),
  answers: [jsonAnswer(200, 'All messages are committed.', schema('StreamOffsets'), 'Lamport-Time')],
  errors: [...appendErrors, 'STREAM_LIMIT', 'TIMER_LIMIT', 'TIMER_NOT_PENDING'],
  examples: [
    {
      path: '/v1/append',
      body: jsonBody(transfer),
      status: 200,
      answer: { offsets: [offsetText(431), offsetText(433)] },
    },
  ],
};

const read: Operation = {
  ...reading,
  id: 'readStream',
  path,
  summary: { en: 'Read a stream', es: 'Leer un flujo' },
  description:
    'Returns the messages after `offset`. Continue from `Stream-Next-Offset` until a response has `Stream-Up-To-Date`. ' +
    '`Stream-Closed` marks the end of a closed stream. HEAD returns the tail and the settings. Unknown parameters are ignored.',
  parameters: [
    {
      ...name,
      description: 'A stream. `chat/*` reads envelopes of all streams below `chat/`, and `*` of all streams.',
    },
    query(
      'offset',
      { ...positionOr('-1', 'first', 'last', 'now'), default: '-1' },
      '`-1` is the beginning, `first` the oldest message that is left, `last` the newest one, and `now` the tail.',
    ),
    query('live', { type: 'string', enum: ['long-poll', 'sse'] }, 'Waits for new messages. It needs `offset`.'),
    query('cursor', string, 'The `Stream-Cursor` of the previous live response, which keeps caches from repeating it.'),
    query('envelope', boolean, 'Returns each message with its stream, offset and time, about 1 MiB per response.'),
    query(
      'last',
      { type: 'integer', minimum: 1, maximum: 1_000 },
      'Returns this many of the newest messages, oldest first. It needs `envelope`, and excludes `offset`. A prefix may return fewer, or none: continue before its `Stream-Previous-Offset`, until that header is absent.',
    ),
    query('before', offsetOr(), 'Makes `last` count back from this offset.'),
    query('since', string, `Starts at the first message from this time (${timeForms}), in place of \`offset\`.`),
    query('until', string, 'Ends before the first message from this time. It excludes `live` and `last`.'),
    query('touch', boolean, 'With `false`, the read does not restart the `Stream-TTL`.'),
    ifNoneMatch,
    ...readParameters,
  ],
  answers: [
    {
      status: 200,
      description:
        'A JSON array of messages or envelopes, or the joined bytes of any other stream. With `live=sse`, each `data` ' +
        'event is followed by a `control` event with `streamNextOffset`.',
      headers: ['Stream-Id', 'Lamport-Time', 'Log-Id'],
      content: {
        ...messages,
        [json]: { schema: { type: 'array', items: { anyOf: [schema('Envelope'), {}] } } },
        [eventStream]: { schema: string },
      },
    },
    positioned(204, 'A long-poll ended without new messages.', 'Stream-Id'),
    positioned(304, 'Nothing has changed since the response with this `ETag`.', 'Stream-Id'),
  ],
  errors: [
    ...readErrors,
    'STREAM_NAME_INVALID',
    'STREAM_NOT_FOUND',
    'STREAM_GONE',
    'OFFSET_GONE',
    'ARCHIVE_UNAVAILABLE',
    'TOO_MANY_TAILS',
  ],
  examples: [
    { path: tea, status: 200, answer: [{ text: 'hello' }] },
    {
      path: '/v1/stream/bank/*',
      status: 200,
      answer: [
        { stream: 'bank/a', offset: offsetText(431), time: exampleTime, value: -10 },
        { stream: 'bank/b', offset: offsetText(433), time: exampleTime, value: 10 },
      ],
    },
  ],
};

const listed = { stream: 'chat/tea', id: 410, content_type: json, tail: offsetText(412), messages: 1, bytes: 16 };

const list: Operation = {
  ...reading,
  id: 'listStreams',
  path: '/v1/streams',
  summary: { en: 'List streams', es: 'Listar los flujos' },
  description:
    'Returns one JSON object per line: the streams as they are at the `Lamport-Time` of the response, sorted by name.',
  parameters: [
    query('prefix', string, 'Return only names that begin with this text.'),
    query('contains', string, 'Return only names that contain this text, in any case. It excludes `delimiter`.'),
    query(
      'has_timers',
      { type: 'boolean' },
      'With `true`, return only streams with a pending timer. It excludes `delimiter`.',
    ),
    query(
      'delimiter',
      { type: 'string', enum: ['/'] },
      'Group the names that have a `/` after the prefix into folders.',
    ),
    query('timers', boolean, 'Follow each stream with a line for each of its timers.'),
    query(
      'groups',
      boolean,
      'Begin with a line that has all consumer groups, and add their positions to each stream. It needs `read` for all streams.',
    ),
    query(
      'messages_after',
      string,
      'For backups: end with the messages that the streams below `prefix` had after this offset at the time of the listing, in base64. Those that the node cannot read from its disk are left out.',
    ),
    query('after', string, 'Return only names that sort after this one, to get the next page.'),
    lineLimit(maxListedStreams, 1_000),
    ...readParameters,
  ],
  answers: [
    linesAnswer('One line per stream or folder.', {
      oneOf: [schema('Stream'), schema('Folder'), schema('Timer'), schema('ListedGroups'), schema('Envelope')],
    }),
  ],
  errors: [...readErrors, 'UNKNOWN_PARAMETER'],
  examples: [
    {
      path: '/v1/streams?prefix=chat/',
      status: 200,
      type: ndjson,
      answer: `${JSON.stringify({ ...listed, closed: false, keep: false, written_at: exampleTime })}\n`,
    },
    {
      path: '/v1/streams?prefix=chat&delimiter=/',
      status: 200,
      type: ndjson,
      answer: `${JSON.stringify({ folder: 'chat/', streams: 1, messages: 1, bytes: 16 })}\n`,
    },
  ],
};

const listTimers: Operation = {
  ...reading,
  id: 'listTimers',
  path: '/v1/timers/*name',
  summary: { en: 'List timers', es: 'Listar los temporizadores' },
  description:
    'Returns the pending timers and the schedules of a stream, sorted by name. Set them with `POST /v1/append`.',
  parameters: [
    name,
    query('after', string, 'Return only names that sort after this one, to get the next page.'),
    lineLimit(maxListedTimers),
    ...readParameters,
  ],
  answers: [linesAnswer('One line per timer.', schema('Timer'))],
  errors: [...readErrors, 'UNKNOWN_PARAMETER', 'STREAM_NAME_INVALID', 'STREAM_NOT_FOUND', 'STREAM_GONE'],
  examples: [{ path: '/v1/timers/chat/tea', status: 200, type: ndjson, answer: '' }],
};

const listSchedules: Operation = {
  ...reading,
  id: 'listSchedules',
  path: '/v1/schedules',
  summary: { en: 'List schedules', es: 'Listar los horarios' },
  description:
    'Returns the schedules of all streams that the caller may read, sorted by stream and then by name. A page with fewer lines than `limit` is the last.',
  parameters: [
    query('prefix', string, 'Return only the schedules of streams whose names begin with this.'),
    query('after', string, 'Start after this stream. To get the next page, pass the `stream` of the last line.'),
    query(
      'after_timer',
      string,
      'Start within the stream `after`, after this name. Pass the `timer` of the last line.',
    ),
    lineLimit(maxListedTimers),
    ...readParameters,
  ],
  answers: [linesAnswer('One line per schedule.', schema('Timer'))],
  errors: [...readErrors, 'UNKNOWN_PARAMETER'],
  examples: [{ path: '/v1/schedules?prefix=chat/', status: 200, type: ndjson, answer: '' }],
};

const remove: Operation = {
  ...writing,
  id: 'deleteStream',
  method: 'DELETE',
  path,
  summary: { en: 'Delete a stream', es: 'Borrar un flujo' },
  description:
    'Its forks stay readable. Its messages stay on disk until retention removes them. It has no conditions: to delete a stream only at a known tail, first close it with `Stream-Expected-Offset`.',
  parameters: [name, ...writeParameters, ...keyParameters],
  answers: [done('The stream was deleted.')],
  errors: [...writeErrors, 'STREAM_NAME_INVALID', 'STREAM_GONE', 'STREAM_CONFLICT'],
  examples: [{ path: tea, status: 204 }],
};

const bodyErrors: readonly ErrorCode[] = [...writeErrors, 'MALFORMED_JSON', 'NOT_UTF8', 'UNKNOWN_PARAMETER'];

const change: Operation = {
  ...writing,
  id: 'changeStream',
  method: 'PATCH',
  path,
  summary: { en: 'Change the settings of a stream', es: 'Cambiar los ajustes de un flujo' },
  description:
    'A stream can become a kept one only while retention has removed none of its messages. `keep` cannot change for a fork or its source.',
  parameters: [name, ...writeParameters],
  body: jsonContent(schema('StreamChange')),
  answers: [done('The stream has these settings.')],
  errors: [...bodyErrors, 'STREAM_NAME_INVALID', 'STREAM_GONE', 'STREAM_CONFLICT', 'STREAM_FULL'],
  examples: [{ path: tea, body: jsonBody('{"keep":true,"ttl_seconds":86400}'), status: 204 }],
};

export const streamOperations: readonly Operation[] = [
  create,
  append,
  appendAll,
  read,
  list,
  listTimers,
  listSchedules,
  change,
  remove,
];
