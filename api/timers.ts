/** Timers and schedules: how an append sets them, and the calls that list them. Pure. */

import { scheduleLimits } from '../database/decide/streams/schedules.ts';
import { maxTextBytes, timerLimits } from '../database/schema/limits.ts';
import { oneLine } from '../protocol/formats/json.ts';
import { call } from './call.ts';
import { lineLimit, queryText, readQuery, wallTime } from './common.ts';
import { linesAnswer, maxBodyBytes, mediaTypes } from './content.ts';
import { envelopePlace } from './envelopes.ts';
import type { Field } from './schema/fields.ts';
import * as field from './schema/fields.ts';
import { atLeastOne, atMostOne, excludes, needs } from './schema/rules.ts';
import * as shape from './schema/shapes.ts';
import { nameInPath } from './streamPath.ts';

/** The name of a timer, a cron pattern or a time zone. */
export const timerText = (description: string): Field<string, string> =>
  field.text(description, {
    maxBytes: maxTextBytes,
    pattern: /^[^\p{Cc}\p{Cs}]+$/u,
    accepted: `a string of 1 to ${maxTextBytes} bytes, without control characters`,
  });

const schedule = {
  cron: field.optional(timerText('The pattern of a schedule, with five fields, or six if the first is the seconds.')),
  time_zone: field.optional(timerText('The time zone of `cron`, such as `Europe/Berlin`. The default is UTC.')),
  every_ms: field.optional(
    field.integer('The interval of a schedule.', scheduleLimits.minEveryMs, timerLimits.delayMs),
  ),
};

const storedValue = field.json('', { maxBytes: timerLimits.valueBytes });
const timerValue = field.converted(
  field.json(`The message, of at most ${timerLimits.valueBytes} bytes without its line breaks and indentation.`, {
    maxBytes: maxBodyBytes,
  }),
  (json) => storedValue.fromJson(oneLine(json)),
);

export const newTimer = shape.named(
  'NewTimer',
  field.object(
    'A message to append later: once with `at` or `after_ms`, or on a schedule with `cron` or `every_ms`. Setting the same schedule ' +
      'again keeps its next time.',
    {
      value: timerValue,
      at: field.optional(wallTime('When it is due, or when a schedule first runs.')),
      after_ms: field.optional(field.number('How long after this write it is due.', 0, timerLimits.delayMs)),
      ...schedule,
      overdue: field.optional(
        field.flag('Lets a new `cron` schedule have an `at` in the past, as a restore needs. It then runs at once.'),
      ),
    },
    atLeastOne('at', 'after_ms', 'cron', 'every_ms'),
    excludes('after_ms', 'at', 'cron', 'every_ms'),
    atMostOne('cron', 'every_ms'),
    needs('time_zone', 'cron'),
    needs('overdue', 'cron'),
  ),
);

export const listedTimer = shape.named(
  'Timer',
  shape.object('A pending timer.', {
    stream: envelopePlace.stream,
    timer: shape.text('The name of the timer.'),
    at: shape.time('When it is due.'),
    value: shape.anyValue('The message that it will append.'),
    ...schedule,
    last_at: shape.optional(shape.time('The planned time of the last run, if the schedule has had one.')),
  }),
);
export type ListedTimer = shape.TypeOf<typeof listedTimer>;

export const maxListedTimers = 1_000;

const listing = { method: 'GET', topic: 'streams', effect: 'read', rights: 'scoped' } as const;

export const listTimers = call({
  ...listing,
  id: 'listTimers',
  path: '/v1/timers/*name',
  summary: { en: 'List timers', es: 'Listar los temporizadores' },
  description:
    'Returns the pending timers and the schedules of a stream, sorted by name. Set them with `POST /v1/append`.',
  params: { name: nameInPath },
  query: {
    after: field.optional(queryText('Return only names that sort after this one, to get the next page.'), ''),
    limit: lineLimit(maxListedTimers),
    ...readQuery,
  },
  needs: ({ name }) => [`read=${name}`],
  answers: [linesAnswer('One line per timer.', listedTimer)],
  errors: ['STREAM_NAME_INVALID', 'STREAM_NOT_FOUND', 'STREAM_GONE'],
  examples: [{ path: '/v1/timers/chat/tea', status: 200, type: mediaTypes.ndjson, answer: '' }],
});

export const listSchedules = call({
  ...listing,
  id: 'listSchedules',
  path: '/v1/schedules',
  summary: { en: 'List schedules', es: 'Listar los horarios' },
  description:
    'Returns the schedules of all streams that the caller may read, sorted by stream and then by name. A page with fewer lines than `limit` is the last.',
  query: {
    prefix: field.optional(queryText('Return only the schedules of streams whose names begin with this.'), ''),
    contains: field.optional(queryText('Return only those with this text in their name or stream, in any case.'), ''),
    after: field.optional(
      queryText('Start after this stream. To get the next page, pass the `stream` of the last line.'),
    ),
    after_timer: field.optional(
      queryText('Start within the stream `after`, after this name. Pass the `timer` of the last line.'),
    ),
    limit: lineLimit(maxListedTimers),
    ...readQuery,
  },
  answers: [linesAnswer('One line per schedule.', listedTimer)],
  errors: [],
  examples: [{ path: '/v1/schedules?prefix=chat/', status: 200, type: mediaTypes.ndjson, answer: '' }],
});
