/** The schemas of named streams. */
import { finishGraceMs } from '../../../actors/protocol/streams/finish.ts';
import { maxStreamsInWrite, maxTextBytes, timerLimits } from '../../../actors/protocol/streams/limits.ts';
import { defaultPriority, maxTenantBytes, worstPriority } from '../../../actors/protocol/streams/rows.ts';
import { scheduleLimits } from '../../../actors/protocol/streams/schedules.ts';
import { maxKeepSeconds, maxKeepStreams } from '../../request/finish.ts';
import { object, type Properties, ref, type Schema, whole } from './legacySchema.ts';

const offsetForm = '\\d{16}_0{16}';
/** An offset, or one of the given words. */
export const offsetOr = (...words: readonly string[]): Schema => ({
  type: 'string',
  pattern: `^(${[offsetForm, ...words].join('|')})$`,
});
/** Where a read or a fork continues: an offset, which may have 1 added to its second half, or one of the given words. */
export const positionOr = (...words: readonly string[]): Schema => offsetOr('\\d{16}_0{15}1', ...words);
export const timeForms = 'RFC 3339, or a shorter form such as `2030-01-31 09:00+0530`';
export const streamName: Schema = { type: 'string', minLength: 1, maxLength: maxTextBytes };
export const notKept: Schema = {
  type: 'array',
  items: streamName,
  description:
    'The streams that already existed without the `keep` that was asked for. Retention can remove their messages.',
};
export const duplicates: Schema = {
  type: 'object',
  additionalProperties: streamName,
  description:
    'For each job that was dropped because of its `unique` key, its stream and that of the job which has the key.',
};

const stream: Schema = { ...streamName, description: 'The name of the stream.' };
const keep: Schema = { type: 'boolean', description: 'Whether the messages outlive retention.' };
const list = (items: Schema, description: string): Schema => ({ type: 'array', items, minItems: 1, description });

const ttl = (description: string): Schema => ({
  anyOf: [{ type: 'integer', minimum: 0 }, { type: 'null' }],
  description,
});

export const tenant = (description: string): Schema => ({
  type: 'string',
  minLength: 1,
  maxLength: maxTenantBytes,
  description,
});
export const priority = (description: string): Schema => ({
  type: 'integer',
  minimum: 1,
  maximum: worstPriority,
  description,
});
export const listedRouting = {
  tenant: tenant('The tenant of the stream, if it has one.'),
  priority: priority(`The priority of the stream, if one was set. Otherwise it is ${defaultPriority}.`),
};
const newRouting = {
  tenant: tenant(
    `Whose stream this is, in up to ${maxTenantBytes} bytes. In each group, tenants take turns. Once a stream has a tenant, another one is refused with \`STREAM_CONFLICT\`. It needs log format 7.`,
  ),
  priority: priority(
    `Groups serve the streams with priority 1 first. A new stream has ${defaultPriority}. It needs log format 7.`,
  ),
};
const schedule = {
  cron: {
    type: 'string',
    description: 'The pattern of a schedule, with five fields, or six if the first is the seconds.',
  },
  time_zone: { type: 'string', description: 'The time zone of `cron`, such as `Europe/Berlin`. The default is UTC.' },
  every_ms: {
    ...whole('The interval of a schedule.'),
    minimum: scheduleLimits.minEveryMs,
    maximum: timerLimits.delayMs,
  },
} as const;

export const envelopePlace = { stream, offset: ref('Offset') };
export const time = (description: string): Schema => ({
  type: 'string',
  description: `${description} It is in RFC 3339 notation.`,
});
export const envelopeContent = {
  time: time('When the leader appended it, unless that was before log format 6.'),
  due: time('If a schedule appended it, the time for which that run was planned.'),
  value: { description: 'The message, in a JSON stream.' },
  base64: { type: 'string', description: 'The message, in any other stream.' },
} as const;

export const streamSchemas = {
  Offset: {
    ...offsetOr(),
    description: 'A position in the log. Offsets sort as text, and a read returns what comes after one.',
  },
  Envelope: object('A message with its stream and offset.', envelopePlace, envelopeContent),
  StreamAppend: object(
    'Messages for one stream, as either `values` or `base64`, and changes to its timers. With `timers` or `finish`, it needs no messages.',
    { stream },
    {
      values: { type: 'array', items: {}, description: 'The messages for a JSON stream.' },
      base64: list({ type: 'string' }, 'The messages for any other stream.'),
      expected: { ...offsetOr('-1'), description: 'The tail that the stream must have. `-1` means no message yet.' },
      keep: { ...keep, description: 'Makes its messages outlive retention. This is refused if some are gone already.' },
      ttl_seconds: ttl('The time to live, if this append creates the stream.'),
      timers: {
        type: 'object',
        additionalProperties: { anyOf: [ref('NewTimer'), { type: 'null' }] },
        description: `The timers to set, by name; null cancels one. A write changes at most ${timerLimits.inWrite}, and sets at most ${scheduleLimits.cronsInWrite} with \`cron\`.`,
      },
      expected_timers: {
        ...list(
          { type: 'string' },
          'The timers that must be pending. Otherwise the answer is `TIMER_NOT_PENDING`. It needs log format 7.',
        ),
        maxItems: timerLimits.inWrite,
      },
      finish: {
        ...ref('FinishLimits'),
        description:
          'Finishes the stream: every consumer group passes all its messages, including these, and its leases end. It needs log format 7.',
      },
      unique: object(
        'For an append that adds a job: drops it while another job of its queue with this key has yet to start. The rest of the write goes ahead. It needs log format 8.',
        { key: { ...streamName, description: "The key, which the job's message must also have as `unique`." } },
        { replace: { type: 'boolean', description: 'Cancels the other job instead, and adds this one.' } },
      ),
      ...newRouting,
    },
  ),
  FinishLimits: object(
    `When a finished stream is deleted. Without a limit it stays. It always stays for ${finishGraceMs / 1000} seconds, and while it ` +
      'has a timer, a pause or a waiting replay. A later message ends the limits.',
    {},
    {
      keep_seconds: { ...whole('Deletes it this long after its last write.'), maximum: maxKeepSeconds },
      keep_streams: {
        ...whole(
          'Deletes it once this many streams of its folder, with the same `keep_streams`, have finished after it.',
        ),
        maximum: maxKeepStreams,
      },
    },
  ),
  NewTimer: object(
    'A message to append later: once with `at` or `after_ms`, or on a schedule with `cron` or `every_ms`. Setting the same schedule ' +
      'again keeps its next time. Schedules need log format 7.',
    { value: { description: `The message, of at most ${timerLimits.valueBytes} bytes.` } },
    {
      at: { type: 'string', description: `When it is due, or when a schedule first runs (${timeForms}).` },
      after_ms: { ...whole('How long after this write it is due.'), maximum: timerLimits.delayMs },
      ...schedule,
    },
  ),
  Timer: object(
    'A pending timer.',
    {
      stream,
      timer: { type: 'string', description: 'The name of the timer.' },
      at: time('When it is due.'),
      value: { description: 'The message that it will append.' },
    },
    { ...schedule, last_at: time('The planned time of the last run, if the schedule has had one.') },
  ),
  StreamAppends: object('An atomic write to several streams.', {
    appends: { ...list(ref('StreamAppend'), 'Each stream is named once.'), maxItems: maxStreamsInWrite },
  }),
  StreamOffsets: object(
    'The result of an atomic write.',
    {
      offsets: list(ref('Offset'), 'The new tail of each stream, in the order of the request.'),
    },
    {
      not_kept: notKept,
      duplicates,
    },
  ),
  Stream: object(
    'A named stream.',
    {
      stream,
      id: whole('The Lamport time of its creation. It changes if the stream is deleted and created again.'),
      content_type: { type: 'string', description: 'The media type of its messages.' },
      tail: { ...ref('Offset'), description: 'The offset at which it ends.' },
      messages: whole('The number of messages appended to it, including trimmed ones but not truncated ones.'),
      bytes: whole('The size of those messages. After a truncation, it is an estimate.'),
      closed: { type: 'boolean', description: 'Whether it takes no more messages.' },
      keep,
    },
    {
      ttl_seconds: whole('Its `Stream-TTL`.'),
      expires_at: { type: 'string', description: 'Its `Stream-Expires-At`.' },
      ...listedRouting,
      forked_from: { ...streamName, description: 'The source of a fork, if the caller may read it.' },
      timers: whole('The number of its pending timers, if it has any.'),
      truncated_to: { ...ref('Offset'), description: 'The offset of the last truncated message.' },
      finished_to: { ...ref('Offset'), description: 'Its tail when it was last finished. Groups start after this.' },
      finish: { ...ref('FinishLimits'), description: 'Its limits, if no message follows `finished_to`.' },
      written_at: time('Its last write, unless that was before log format 6.'),
      positions: list(ref('ListedPosition'), 'With `groups=true`, the positions of the groups that read it.'),
    },
  ),
  StreamChange: object(
    'The settings to change. At least one must be given.',
    {},
    {
      keep,
      ttl_seconds: ttl('The new time to live, which begins now. With null, the stream never expires.'),
      ...newRouting,
    },
  ),
  Folder: object('The totals of the streams whose names begin with a common prefix.', {
    folder: { type: 'string', description: 'The prefix, which ends in `/`.' },
    streams: whole('The number of streams below it, at any depth.'),
    messages: whole('The number of messages appended to them, including trimmed ones but not truncated ones.'),
    bytes: whole('The size of those messages.'),
  }),
} as const satisfies Properties;
