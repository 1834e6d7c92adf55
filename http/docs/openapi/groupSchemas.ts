/** The schemas of consumer groups. */

import { limitBounds } from '../../../actors/protocol/groups/limits.ts';
import { defaultSettings, groupLimits } from '../../../actors/protocol/groups/rows.ts';
import { maxFirstOffset } from '../../../actors/protocol/membership/changes.ts';
import { maxTextBytes } from '../../../actors/protocol/streams/limits.ts';
import { namePattern } from '../../auth/tokenFile.ts';
import { lettersInWrite } from '../../groups/letters.ts';
import { shownPositions, shownStreams } from '../../groups/listing.ts';
import { positionsInWrite } from '../../groups/restoration.ts';
import { object, type Properties, ref, type Schema, whole } from './legacySchema.ts';
import {
  duplicates,
  envelopeContent,
  envelopePlace,
  listedRouting,
  notKept,
  streamName,
  tenant,
  time,
} from './streamSchemas.ts';

export const groupName: Schema = { type: 'string', pattern: namePattern.source };

export const between = (minimum: number, maximum: number, description: string): Schema => ({
  ...whole(description),
  minimum,
  maximum,
});
export const cutText = (what: string): Schema => ({
  type: 'string',
  description: `${what} It is cut at ${maxTextBytes} bytes.`,
});

const { minLeaseMs, maxWaitMs, maxTries } = groupLimits;
const streams: Schema = { ...streamName, description: 'The name of one stream, or a prefix such as `orders/*`.' };
export const tunable = {
  lease_ms: between(
    minLeaseMs,
    maxWaitMs,
    `How long a lease lasts unless it is renewed. A new group has ${defaultSettings.leaseMs}.`,
  ),
  backoff_ms: between(
    0,
    groupLimits.maxBackoffMs,
    `How long a stream waits after a failure, doubled for each earlier one, with up to a fifth of jitter. More than ${maxWaitMs} needs log format 8. A new group has ${defaultSettings.backoffMs}.`,
  ),
  tries: between(
    0,
    maxTries,
    `After this many failures, a message becomes a dead letter. With 0 there is no limit, and 1 needs log format 7. A new group has ${defaultSettings.tries}.`,
  ),
  max_backoff_ms: between(
    0,
    groupLimits.maxBackoffMs,
    `The limit for that wait. Unless you set it, it is ${defaultSettings.maxBackoffMs}, or the maximum if \`backoff_ms\` is longer than that.`,
  ),
};
export const flag = (description: string): Schema => ({ type: 'boolean', description });
const settings = {
  group: { ...groupName, description: 'The name of the group.' },
  streams,
  ...tunable,
  paused: flag('Whether the whole group is paused.'),
};
export const limits = {
  limit: { ...ref('Limit'), description: 'The limit for all workers of the group together.' },
  tenant_limit: {
    ...ref('Limit'),
    description: 'The limit for each tenant. It does not apply to streams without a tenant.',
  },
};
const optionalSettings = { ...limits, queue: ref('GroupQueue') };
const obstacles = ['concurrency', 'rate', 'hold'];
export const limitCauses = [...obstacles, ...obstacles.map((obstacle) => `tenant_${obstacle}`)];
const limitStatus: Properties = {
  ...optionalSettings,
  waits_for: {
    type: 'string',
    enum: limitCauses,
    description: 'The limit or hold that keeps all ready streams waiting, if there is one.',
  },
  rate_used: whole('The number of messages that count against the rate of `limit` now.'),
};
const summary = {
  ...settings,
  lag: whole('The number of unacknowledged messages.'),
  leased: whole('The number of streams that a worker holds.'),
  backing_off: whole('The number of streams that wait after a failure.'),
  dead: whole('The number of dead letters and notes of lost messages that are neither replayed nor discarded.'),
  replaying: whole('The number of dead letters that wait to be handled again. They count as lag.'),
  paused_streams: whole('The number of streams that are paused one by one.'),
};
const stalled = object(
  'The group has had lag for 30 seconds without passing a message, and does not wait for a rate, a hold or a healthy long job.',
  {
    seconds: whole('How long this node has seen no progress.'),
    oldest_seconds: whole('The oldest waiting message is at least this old.'),
    cause: {
      type: 'string',
      enum: ['paused', 'leased', 'unclaimed', 'backing_off'],
      description: 'What it waits for.',
    },
  },
);
const history = object('The last ten minutes, as far as this node has seen them.', {
  per_second: { type: 'number', description: 'The messages passed per second, over the last ten seconds.' },
  step_ms: whole('The time between two lags.'),
  lags: { type: 'array', items: { type: ['integer', 'null'] }, description: 'The last one is the present lag.' },
});
export const failures = whole('How often the first unacknowledged message has failed.');
const positions = (maxItems: number, description: string): Schema => ({
  type: 'array',
  items: ref('GroupPosition'),
  maxItems,
  description: `${description} At most ${maxItems} are listed.`,
});

const letter: Schema = { ...ref('Offset'), description: 'The offset of a dead letter in `dead/GROUP`.' };
const letters = (description: string): Schema => ({ type: 'array', items: ref('Offset'), description });
const positionState = {
  paused: flag('The stream is paused.'),
  failures,
  error: cutText('The error of the last failure.'),
  permanent: flag('The message becomes a dead letter without another try.'),
  retry_at: time('When the back-off ends.'),
};

export const groupSchemas = {
  Limit: object(
    'A limit of a consumer group. It replaces the previous one as a whole, so `{}` removes that. It needs log format 7.',
    {},
    {
      concurrency: between(1, limitBounds.concurrency, 'The most streams that are leased at once.'),
      rate: object('No window of `per_ms` has more than `max` starts of a message.', {
        max: between(1, limitBounds.max, 'The most messages in a window.'),
        per_ms: between(limitBounds.minPerMs, limitBounds.maxPerMs, 'The length of the window.'),
      }),
    },
  ),
  GroupTenant: object(
    "A group's progress in the streams of one tenant.",
    { tenant: tenant('The name of the tenant.'), lag: summary.lag, leased: summary.leased },
    {
      rate_used: whole('The number of messages that count against the rate of `tenant_limit` now.'),
      waits_for: {
        type: 'string',
        enum: obstacles,
        description: 'The limit or hold that keeps its ready streams waiting.',
      },
    },
  ),
  NewGroup: object(
    'A consumer group. An existing group keeps the settings that are left out.',
    { streams },
    {
      from: {
        type: 'string',
        enum: ['start', 'now'],
        default: 'start',
        description: 'With `now`, a new group skips the messages that exist already.',
      },
      ...tunable,
      ...limits,
      queue: {
        ...ref('GroupQueue'),
        description:
          'With `restoring`, a new group begins the restore of its queue, which `POST /v1/restore` ends. Otherwise it is ignored.',
      },
    },
  ),
  GroupSettings: object('The settings of a consumer group.', settings, optionalSettings),
  GroupSummary: object('A consumer group and its progress.', summary, {
    ...limitStatus,
    stalled,
    history,
    position: ref('GroupPosition'),
  }),
  Group: object(
    'A consumer group, with its leases and the streams that hold it up.',
    {
      ...summary,
      lagging_streams: whole('The number of streams with lag.'),
      behind: positions(shownStreams, 'The streams with lag. The most lag comes first.'),
      leases: positions(shownPositions, 'The streams that a worker holds. The oldest lease comes first.'),
      backoffs: positions(shownPositions, 'The streams that are backing off. The most failures come first.'),
      pauses: positions(shownPositions, 'The streams that are paused.'),
    },
    {
      ...limitStatus,
      stalled,
      waiting: positions(
        shownStreams,
        'With `waiting=true`, streams that have lag but no lease, back-off or pause. Older ones come first.',
      ),
      tenants: {
        type: 'array',
        items: ref('GroupTenant'),
        maxItems: shownStreams,
        description: 'The tenants with the most lag, if any has lag.',
      },
    },
  ),
  GroupPosition: object(
    "A group's progress in one stream.",
    {
      stream: envelopePlace.stream,
      lag: summary.lag,
      worker: { type: ['string', 'null'], description: 'The worker that holds the lease, if there is one.' },
      failures,
    },
    {
      ...listedRouting,
      error: { type: 'string', description: 'The error of the last failure.' },
      waits_for_archive: { type: 'boolean', description: 'The stream backs off because the archive was unavailable.' },
      retry_at: time('When its back-off ends.'),
      dying: flag('The message has failed for the last time, and the leader is about to write its dead letter.'),
      paused: flag('The stream is paused.'),
      waits_for: {
        type: 'string',
        enum: limitCauses,
        description:
          'With `GET /v1/groups?stream=`, the limit or hold that keeps this stream from getting a lease now.',
      },
      waits_until: time(
        'The earliest time at which the rate or hold in `waits_for` allows another lease, if that is known.',
      ),
      acknowledged_to: {
        ...ref('Offset'),
        description: 'With `GET /v1/groups?stream=`, the offset up to which the group has passed the messages, if any.',
      },
    },
  ),
  StreamChoice: object('Without a stream, the call is about the whole group.', {}, { stream: envelopePlace.stream }),
  RetryChoice: object(
    'Which back-offs to end. Exactly one field is required.',
    {},
    { stream: envelopePlace.stream, all: flag('Ends all back-offs that the group has now.') },
  ),
  StreamCount: object('The result of a retry with `all`.', {
    streams: whole('The number of back-offs that this call ended.'),
  }),
  LetterChoice: object(
    'Which dead letters the call is about. Without a field, it is about all.',
    {},
    {
      stream: envelopePlace.stream,
      letter,
      letters: { ...letters('The offsets of several dead letters.'), minItems: 1, maxItems: lettersInWrite },
    },
  ),
  ListedGroups: object('All consumer groups, at the commit of the listing.', {
    groups: {
      type: 'array',
      description: 'Their settings, and the dead letters that are no longer open.',
      items: object(
        'A consumer group.',
        {
          ...settings,
          letters: object('Offsets in `dead/GROUP`.', {
            finished_to: { ...ref('Offset'), description: 'All letters up to this one are finished.' },
            finished: letters('The later letters that are finished.'),
            replaying: letters('The letters that wait for their replay.'),
          }),
        },
        optionalSettings,
      ),
    },
  }),
  ListedPosition: object(
    "A group's position in a listed stream.",
    {
      group: settings.group,
      unacknowledged: whole('The number of messages after the position, including trimmed and truncated ones.'),
    },
    positionState,
  ),
  RestoredPosition: object(
    'The position that a group is to have in a stream.',
    {
      group: settings.group,
      stream: envelopePlace.stream,
      offset: {
        ...ref('Offset'),
        description: "The last acknowledged message. Without one, it is the stream's `truncated_to`, or else its id.",
      },
      acknowledged: whole('The number of messages up to that offset, without truncated ones.'),
    },
    positionState,
  ),
  Restoration: object(
    'A step of a restore.',
    {},
    {
      first_offset: {
        type: 'integer',
        minimum: 1,
        maximum: maxFirstOffset,
        description:
          'Makes a cluster without streams skip all lower offsets and lease numbers. It cannot go with the other fields. It needs log format 8, and `write` for all streams.',
      },
      positions: {
        type: 'array',
        items: ref('RestoredPosition'),
        maxItems: positionsInWrite,
        description: 'At most one for each group and stream.',
      },
      resume: {
        type: 'array',
        items: groupName,
        maxItems: groupLimits.groups,
        description:
          'The groups to resume. Without `positions`, this also ends the restore of every queue that you may change.',
      },
      queues: {
        type: 'array',
        items: ref('RestoredQueue'),
        maxItems: groupLimits.groups,
        description:
          'It cannot go with the other fields. The queues change one by one, so repeat the call after an error. It needs log format 8, and `write:jobs/NAME/` too.',
      },
    },
  ),
  LetterCount: object('The result of a replay or a discard.', {
    letters: whole('The number of dead letters that this call took.'),
  }),
  DeadLetter: object(
    'A message that a group gave up on, or a note of trimmed messages.',
    { letter },
    {
      ...envelopePlace,
      ...envelopeContent,
      failures,
      error: { type: ['string', 'null'], description: 'The error of the last failure.' },
      job: ref('DeadJob'),
      lost: whole('In a note, the number of trimmed messages.'),
    },
  ),
  ResultOffsets: object(
    'The result of a call with a receipt.',
    {
      offsets: { type: 'array', items: ref('Offset'), description: 'The new tail of each stream in `appends`.' },
    },
    { not_kept: notKept, duplicates },
  ),
} as const satisfies Properties;
