/** The calls to named streams: those of the Durable Streams protocol, and our additions. */
import { maxTextBytes } from '../../actors/protocol/streams/limits.ts';
import { type Call, call } from './call.ts';
import { offset, streamName, writeQuery } from './common.ts';
import { emptyAnswer, jsonAnswer, jsonBody, maxBodyBytes } from './content.ts';
import { example } from './examples.ts';
import * as field from './fields.ts';
import * as shape from './shapes.ts';

const changing = { method: 'POST', topic: 'streams', effect: 'change', rights: 'scoped', query: writeQuery } as const;

export const truncateStream = call({
  ...changing,
  id: 'truncateStream',
  path: '/v1/truncate',
  summary: { en: 'Drop the old messages of a stream', es: 'Descartar los mensajes antiguos de un flujo' },
  description: 'Readers and groups see this as they see a trim. A fork or its source cannot be truncated.',
  body: jsonBody(
    shape.named(
      'Truncation',
      field.object('The messages to drop.', {
        stream: streamName('The name of the stream.'),
        before: offset('The message at this offset stays. `now` drops all.', 'now'),
      }),
    ),
    { refusesEmpty: true },
  ),
  needsForInput: ({ body }) => [`write=${body.stream}`],
  isTimed: true,
  answers: [emptyAnswer('The messages can no longer be read.', 'Lamport-Time', 'Log-Id')],
  errors: ['STREAM_NOT_FOUND', 'STREAM_GONE', 'STREAM_CONFLICT', 'ARCHIVE_UNAVAILABLE'],
  examples: [example('/v1/truncate', { stream: 'chat/tea', before: 'now' }, 204)],
});

const deletion = field.object('The streams to delete.', {
  prefix: field.text('The text with which their names begin.', {
    maxBytes: maxTextBytes,
    pattern: /^[^*]+$/u,
    accepted: 'the beginning of stream names, such as "orders/", without "*"',
  }),
  idle_ms: field.optional(
    field.integer(
      'Spares the streams that were written to within this time, have timers, are paused, or are not yet handled by a group.',
    ),
  ),
  finished: field.optional(
    field.flag('Deletes only the finished streams that wait for their cleanup, such as finished jobs.'),
    false,
  ),
  from: field.optional(
    field.text('The `next` of the previous response.', { maxBytes: maxBodyBytes, mayBeEmpty: true }),
    '',
  ),
  dry_run: field.optional(field.flag('Only counts the streams.'), false),
});

const deletionStep = shape.object('What one call has done.', {
  streams: shape.integer('The number of streams that it deleted, or would delete.'),
  next: shape.nullable(shape.text('The name at which to go on, or null at the end.')),
});

export const deleteStreams = call({
  ...changing,
  id: 'deleteStreams',
  path: '/v1/delete',
  summary: { en: 'Delete streams by prefix', es: 'Borrar flujos por prefijo' },
  description:
    'One call deletes about a thousand streams. Repeat it with `from` until `next` is null. It needs the right to read the prefix too.',
  body: jsonBody(shape.named('Deletion', deletion), { refusesEmpty: true }),
  needsForInput: ({ body }) => [`write:${body.prefix}`, `read:${body.prefix}`],
  isRepeatable: true,
  answers: [jsonAnswer(200, 'This step is done.', shape.named('DeletionStep', deletionStep), 'Lamport-Time')],
  errors: [],
  examples: [example('/v1/delete', { prefix: 'bank/', dry_run: true }, 200, { streams: 2, next: null })],
});

export const streamCalls: readonly Call[] = [truncateStream, deleteStreams];
