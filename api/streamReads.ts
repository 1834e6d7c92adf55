/** The calls that read the messages of streams, and list the streams. Pure. */
import { offsetText } from '../database/schema/envelopes.ts';
import { call } from './call.ts';
import { lineLimit, offset, queryText, readQuery, wallTime } from './common.ts';
import { linesAnswer, mediaTypes, otherAnswer } from './content.ts';
import { grantFor } from './covers.ts';
import { envelope, envelopePlace, listedRouting, shownOffset } from './envelopes.ts';
import { exampleTime } from './examples.ts';
import { finishLimits } from './finish.ts';
import { listedGroups, listedPosition } from './groupStatus.ts';
import { ifNoneMatch } from './headers.ts';
import { parsePosition } from './parsing/offsets.ts';
import { restoreZonePlus } from './parsing/times.ts';
import type { Field } from './schema/fields.ts';
import * as field from './schema/fields.ts';
import * as shape from './schema/shapes.ts';
import { nameOrPrefixInPath } from './streamPath.ts';
import { listedTimer } from './timers.ts';

const reading = { method: 'GET', topic: 'streams', effect: 'read', rights: 'scoped' } as const;

// ----------------------------------------------------------------------------------------------------- messages

const words = ['first', 'last', 'now'] as const;
const start = field.parsedText(
  '`-1` is the beginning, `first` the oldest message that is left, `last` the newest one, and `now` the tail. The default is `-1`.',
  {
    maxBytes: 33,
    pattern: /^(\d{16}_0{15}[01]|-1|first|last|now)$/,
    accepted: '-1, first, last, now, or an offset from an earlier response',
  },
  (text) => (text === '-1' ? 0 : (words.find((word) => word === text) ?? parsePosition(text))),
);

function timeInQuery(description: string): Field<number, string> {
  const time = wallTime(description);
  return { ...time, fromText: (text) => time.fromText(restoreZonePlus(text) ?? text) };
}

const positioned = (status: number, description: string) =>
  otherAnswer(status, description, undefined, 'Stream-Next-Offset', 'Stream-Id', 'Lamport-Time', 'Log-Id');

export const readStream = call({
  ...reading,
  id: 'readStream',
  path: '/v1/stream/*name',
  summary: { en: 'Read a stream', es: 'Leer un flujo' },
  description:
    'Returns the messages after `offset`. Continue from `Stream-Next-Offset` until a response has `Stream-Up-To-Date`. ' +
    '`Stream-Closed` marks the end of a closed stream. HEAD returns the tail and the settings. Unknown parameters are ignored.',
  params: { name: nameOrPrefixInPath },
  query: {
    offset: field.optional(start),
    live: field.optional(field.oneOf('Waits for new messages. It needs `offset`.', ['long-poll', 'sse'])),
    cursor: field.optional(
      queryText('The `Stream-Cursor` of the previous live response, which keeps caches from repeating it.'),
    ),
    envelope: field.optional(
      field.flag('Returns each message with its stream, offset and time, about 1 MiB per response.'),
      false,
    ),
    last: field.optional(
      field.integer(
        'Returns this many of the newest messages, oldest first. It needs `envelope`, and excludes `offset`. A prefix may return fewer, or none: continue before its `Stream-Previous-Offset`, until that header is absent.',
        1,
        1_000,
      ),
    ),
    before: field.optional(offset('Makes `last` count back from this offset.')),
    since: field.optional(timeInQuery('In place of `offset`, starts at the first message from this time.')),
    until: field.optional(timeInQuery('Ends before the first message from this time, and excludes `live` and `last`.')),
    touch: field.optional(field.flag('With `false`, the read does not restart the `Stream-TTL`.')),
    ...readQuery,
  },
  ignoresOtherParameters: true,
  headers: [ifNoneMatch],
  needs: ({ name }) => [grantFor('read', name)],
  onSocket: 'single',
  waits: { live: ['long-poll', 'sse'] },
  answers: [
    otherAnswer(
      200,
      'A JSON array of messages or envelopes, or the joined bytes of any other stream. With `live=sse`, each `data` ' +
        'event is followed by a `control` event with `streamNextOffset`.',
      {
        [mediaTypes.json]: { schema: { type: 'array', items: { anyOf: [envelope.schema, {}] } } },
        '*/*': { schema: { type: 'string' } },
        [mediaTypes.eventStream]: { schema: { type: 'string' } },
      },
      'Stream-Id',
      'Lamport-Time',
      'Log-Id',
    ),
    positioned(204, 'A long-poll ended without new messages.'),
    positioned(304, 'Nothing has changed since the response with this `ETag`.'),
  ],
  errors: [
    'STREAM_NAME_INVALID',
    'STREAM_NOT_FOUND',
    'STREAM_GONE',
    'OFFSET_GONE',
    'ARCHIVE_UNAVAILABLE',
    'TOO_MANY_TAILS',
  ],
  examples: [
    { path: '/v1/stream/chat/tea', status: 200, answer: [{ text: 'hello' }] },
    {
      path: '/v1/stream/bank/*',
      status: 200,
      answer: [
        { stream: 'bank/a', offset: offsetText(431), time: exampleTime, value: -10 },
        { stream: 'bank/b', offset: offsetText(433), time: exampleTime, value: 10 },
      ],
    },
  ],
});

// ------------------------------------------------------------------------------------------------------ listing

export const maxListedStreams = 1_000_000_000;

const listedStream = shape.named(
  'Stream',
  shape.object('A named stream.', {
    stream: envelopePlace.stream,
    id: shape.integer('The Lamport time of its creation. It changes if the stream is deleted and created again.'),
    content_type: shape.text('The media type of its messages.'),
    tail: shownOffset('The offset at which it ends.'),
    messages: shape.integer('The number of messages appended to it, including trimmed ones but not truncated ones.'),
    bytes: shape.integer('The size of those messages. After a truncation, it is an estimate.'),
    closed: shape.flag('Whether it takes no more messages.'),
    keep: shape.flag('Whether the messages outlive retention.'),
    ttl_seconds: shape.optional(shape.integer('Its `Stream-TTL`.')),
    expires_at: shape.optional(shape.text('Its `Stream-Expires-At`.')),
    ...listedRouting,
    forked_from: shape.optional(shape.text('The source of a fork, if the caller may read it.')),
    timers: shape.optional(shape.integer('The number of its pending timers, if it has any.')),
    truncated_to: shape.optional(shownOffset('The offset of the last truncated message.')),
    finished_to: shape.optional(shownOffset('Its tail when it was last finished. Groups start after this.')),
    finish: shape.optional(shape.about('Its limits, if no message follows `finished_to`.', finishLimits)),
    written_at: shape.optional(shape.time('Its last write, unless that was before log format 6.')),
    positions: shape.optional(
      shape.list('With `groups=true`, the positions of the groups that read it.', listedPosition),
    ),
  }),
);
export type ListedStream = shape.TypeOf<typeof listedStream>;

const listedFolder = shape.named(
  'Folder',
  shape.object('The totals of the streams whose names begin with a common prefix.', {
    folder: shape.text('The prefix, which ends in `/`.'),
    streams: shape.integer('The number of streams below it, at any depth.'),
    messages: shape.integer('The number of messages appended to them, including trimmed ones but not truncated ones.'),
    bytes: shape.integer('The size of those messages.'),
  }),
);
export type ListedFolder = shape.TypeOf<typeof listedFolder>;

const listedTea: ListedStream = {
  stream: 'chat/tea',
  id: 410,
  content_type: mediaTypes.json,
  tail: offsetText(412),
  messages: 1,
  bytes: 16,
  closed: false,
  keep: false,
  written_at: exampleTime,
};

export const listStreams = call({
  ...reading,
  id: 'listStreams',
  path: '/v1/streams',
  summary: { en: 'List streams', es: 'Listar los flujos' },
  description:
    'Returns one JSON object per line: the streams as they are at the `Lamport-Time` of the response, sorted by name.',
  query: {
    prefix: field.optional(queryText('Return only names that begin with this text.'), ''),
    contains: field.optional(
      queryText('Return only names that contain this text, in any case. It excludes `delimiter`.'),
    ),
    has_timers: field.optional(
      field.flag('With `true`, return only streams with a pending timer. It excludes `delimiter`.'),
      false,
    ),
    delimiter: field.optional(field.oneOf('Group the names that have a `/` after the prefix into folders.', ['/'])),
    timers: field.optional(field.flag('Follow each stream with a line for each of its timers.'), false),
    groups: field.optional(
      field.flag(
        'Begin with a line that has all consumer groups, and add their positions to each stream. It needs `read` for all streams.',
      ),
      false,
    ),
    messages_after: field.optional(
      offset(
        'For backups: end with the messages that the streams below `prefix` had after this offset at the time of the listing, in base64. Those that the node cannot read from its disk are left out.',
      ),
    ),
    after: field.optional(queryText('Return only names that sort after this one, to get the next page.'), ''),
    limit: lineLimit(maxListedStreams, 1_000),
    ...readQuery,
  },
  // All groups are listed, whichever streams they read.
  needsForInput: ({ query }) => [query.groups ? 'read' : `read:${query.prefix}`],
  answers: [
    linesAnswer(
      'One line per stream or folder.',
      shape.either('', listedStream, listedFolder, listedTimer, listedGroups, envelope),
    ),
  ],
  errors: [],
  examples: [
    {
      path: '/v1/streams?prefix=chat/',
      status: 200,
      type: mediaTypes.ndjson,
      answer: `${JSON.stringify(listedTea)}\n`,
    },
    {
      path: '/v1/streams?prefix=chat&delimiter=/',
      status: 200,
      type: mediaTypes.ndjson,
      answer: `${JSON.stringify({ folder: 'chat/', streams: 1, messages: 1, bytes: 16 })}\n`,
    },
  ],
});
