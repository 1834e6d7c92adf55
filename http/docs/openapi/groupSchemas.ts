/** The schemas of consumer groups. */

import { holdScopes, limitBounds } from '../../../actors/protocol/groups/limits.ts';
import { defaultSettings, groupLimits } from '../../../actors/protocol/groups/rows.ts';
import { maxFirstOffset } from '../../../actors/protocol/membership/changes.ts';
import { maxStreamsInWrite, maxTextBytes } from '../../../actors/protocol/streams/limits.ts';
import { namePattern } from '../../auth/tokenFile.ts';
import { defaultLeaseMessages } from '../../groups/bodies.ts';
import { lettersInWrite } from '../../groups/letters.ts';
import { shownPositions, shownStreams } from '../../groups/listing.ts';
import { positionsInWrite } from '../../groups/restoration.ts';
import { object, type Properties, ref, type Schema, whole } from './jsonSchema.ts';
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
const receipt = (description: string): Schema => ({ type: 'string', description });

const { minLeaseMs, maxWaitMs, maxTries, leaseMessages } = groupLimits;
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
const startedMsAgo = between(
  0,
  limitBounds.maxPerMs,
  'For a lease with `rate_ms`, how long ago its newest handler began. In `renew`, send it only after the last message has begun. ' +
    'Without it, the messages count against the rate as if they began when the lease ended.',
);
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
export const granted = whole('The time that was granted, in milliseconds. Renew the lease after a third of it.');
const failures = whole('How often the first unacknowledged message has failed.');
const appends: Schema = {
  type: 'array',
  items: ref('StreamAppend'),
  maxItems: maxStreamsInWrite,
  description: 'Results, as for `POST /v1/append`. They are written together with this call, or not at all.',
};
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
  Claim: object(
    'A request for a lease.',
    {},
    {
      worker: cutText('A name for the worker, which `GET /v1/groups/NAME` shows.'),
      max: { ...between(1, leaseMessages, 'The most messages to return.'), default: defaultLeaseMessages },
    },
  ),
  Lease: object(
    'The exclusive right to handle the next messages of one stream.',
    {
      lease: whole('The number of the lease. A later lease always has a higher one.'),
      receipt: receipt("The lease's own receipt, which stands before its first message."),
      failures,
      lease_ms: granted,
      messages: {
        type: 'array',
        items: ref('LeasedMessage'),
        minItems: 1,
        description: 'In order, and about 1 MiB at most.',
      },
    },
    {
      shared: {
        const: true,
        description: 'It costs no try if it runs out, unless you confirm it with `alone` in `renew`.',
      },
      alone: {
        const: true,
        description:
          'Its message may have killed earlier workers. Handle it while you hold no other lease. If it is shared, first confirm that in `renew`.',
      },
      supervised: { const: true, description: 'The claim asked for this, and the cluster has log format 8.' },
      tries: whole("The group's `tries`. Only a supervised lease has this."),
      crashes: between(
        1,
        5,
        'For a supervised lease whose last run ended in a crash: how many crashes its message has been through, or 5 once it has crashed alone. With 2 or 3, run few such messages at once, and confirm each with `suspect` in `renew`.',
      ),
      limited: {
        const: true,
        description:
          'The supervised lease counts against a limit on concurrency. If you get `LEASE_LOST`, give it back with `keep_place` once its handler has ended.',
      },
      replayed: { const: true, description: 'Its message is a dead letter that an operator has replayed.' },
      tenant: listedRouting.tenant,
      rate_ms: whole(
        "The shortest window of the group's rates, if it has any. Send `started_ms_ago`, so that the rate is fully used.",
      ),
      more: {
        type: 'array',
        items: { type: 'object' },
        description: 'With `leases`, the other leases, which have the same fields.',
      },
    },
  ),
  LeasedMessage: object(
    'An envelope with a receipt.',
    { ...envelopePlace, receipt: receipt('Names this message in `ack` or `fail`.') },
    { ...envelopeContent, job: ref('LeasedJob') },
  ),
  Renewed: object('A lease that starts again.', {
    offsets: { type: 'array', maxItems: 0, description: 'Always empty.' },
    lease_ms: granted,
  }),
  Renewal: object(
    'A request for more time.',
    { receipt: receipt('Any receipt of the lease.') },
    {
      alone: flag(
        'Confirms that your process holds no other lease, and begins this one. If it then runs out, it costs a try, and so do the shared leases that ran out before it. ' +
          'If its work has been paused or removed, the answer is `LEASE_LOST`, and you should give the lease back. It needs log format 7.',
      ),
      suspect: flag(
        'Confirms that you begin this shared lease beside others, so that a further crash raises its `crashes`. It can be refused like `alone`, and needs log format 8.',
      ),
      started_ms_ago: startedMsAgo,
    },
  ),
  Acknowledgement: object(
    'The end of a lease.',
    { receipt: receipt("The last message that was handled. The lease's own receipt acknowledges nothing.") },
    {
      appends,
      outcome: object(
        'For a message with `job`, makes that job done. If it has been cancelled, the answer is `LEASE_LOST`.',
        {},
        { result: { description: 'The result of the job.' } },
      ),
      keep_place: flag(
        "Returns the stream to its place in the queue, instead of the back. It needs the lease's own receipt, no `appends`, and log format 7.",
      ),
      rest_ms: between(
        1,
        maxWaitMs,
        "Gives the lease back, and lets the stream wait this long without using a try. It needs the lease's own receipt, no `appends`, and log format 8.",
      ),
      linger: flag(
        "Says that the next message's handler may still be running. The lease keeps its place for one more `lease_ms`, and then ends without counting as a crash. It needs log format 8.",
      ),
      started_ms_ago: startedMsAgo,
    },
  ),
  Failure: object(
    'The end of a lease in which a message failed.',
    { receipt: receipt("The message that failed, or the lease's own receipt if that is unknown.") },
    {
      error: cutText('What went wrong.'),
      thrown: { ...ref('Thrown'), description: 'For a message with `job`, the error that its `attempts` will show.' },
      retry_after_ms: between(0, groupLimits.maxBackoffMs, 'Waits exactly this long, in place of the back-off.'),
      permanent: flag('Makes the message a dead letter at once.'),
      hold: {
        type: 'string',
        enum: holdScopes,
        description:
          "Grants no lease in the whole group, or to the stream's tenant, for `retry_after_ms`. The failure then costs no try. It needs `retry_after_ms` and log format 7.",
      },
      started_ms_ago: startedMsAgo,
      appends,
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
