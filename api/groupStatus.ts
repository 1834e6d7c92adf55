/** The shapes in which responses show the progress of consumer groups. Pure. */
import { limitCauses, tenantCauses } from '../database/table/groups/waits.ts';
import { envelopePlace, listedRouting, shownOffset } from './envelopes.ts';
import { groupName, shownSettings } from './groupSettings.ts';
import type { Shape, TypeOf } from './schema/shapes.ts';
import * as shape from './schema/shapes.ts';
import { shownTenant, tenantFields } from './tenants.ts';

export const shownStreams = 20;
/** The limit for each of the lists of leases, back-offs and pauses. */
export const shownPositions = 500;

export const failures = shape.integer('How often the first unacknowledged message has failed.');
const lag = shape.integer('The number of unacknowledged messages.');
const leased = shape.integer('The number of streams that a worker holds.');
const lastError = shape.optional(shape.text('The error of the last failure.'));
const paused = shape.optional(shape.flag('The stream is paused.'));

const groupPosition = shape.named(
  'GroupPosition',
  shape.object("A group's progress in one stream.", {
    stream: envelopePlace.stream,
    lag,
    worker: shape.nullable(shape.text('The worker that holds the lease, if there is one.')),
    failures,
    ...listedRouting,
    error: lastError,
    waits_for_archive: shape.optional(shape.flag('The stream backs off because the archive was unavailable.')),
    retry_at: shape.optional(shape.time('When its back-off ends.')),
    dying: shape.optional(
      shape.flag('The message has failed for the last time, and the leader is about to write its dead letter.'),
    ),
    paused,
    parked: shape.optional(shape.flag('Its next job is parked, so the stream has no lag until that job wakes.')),
    waits_for: shape.optional(
      shape.oneOf(
        'With `GET /v1/groups?stream=`, the limit or hold that keeps this stream from getting a lease now.',
        limitCauses,
      ),
    ),
    tenant_limit: tenantFields.limit,
    waits_until: shape.optional(
      shape.time('The earliest time at which the rate or hold in `waits_for` allows another lease, if that is known.'),
    ),
    acknowledged_to: shape.optional(
      shownOffset('With `GET /v1/groups?stream=`, the offset up to which the group has passed the messages, if any.'),
    ),
  }),
);
export type GroupPosition = TypeOf<typeof groupPosition>;

const groupTenant = shape.named(
  'GroupTenant',
  shape.object("A group's progress in the streams of one tenant.", {
    ...tenantFields,
    lag,
    leased,
    rate_used: shape.optional(shape.integer('The cost of the messages that count against its rate now.')),
    waits_for: shape.optional(
      shape.oneOf('The limit, hold or pause that keeps its ready streams waiting.', tenantCauses),
    ),
  }),
);
export type GroupTenant = TypeOf<typeof groupTenant>;

const stall = shape.object(
  'The group has had lag for 30 seconds without passing a message, and does not wait for a rate, a hold, a healthy long job, or a retry whose time a job has chosen.',
  {
    seconds: shape.integer('How long this node has seen no progress.'),
    oldest_seconds: shape.integer('The oldest waiting message is at least this old.'),
    cause: shape.oneOf('What it waits for.', ['paused', 'leased', 'unclaimed', 'backing_off']),
  },
);
export type GroupStall = TypeOf<typeof stall>;

const history = shape.object('The last ten minutes, as far as this node has seen them.', {
  per_second: shape.number('The messages passed per second, over the last ten seconds.'),
  step_ms: shape.integer('The time between two lags.'),
  /** A lag is null if the node did not run then. */
  lags: shape.list('The last one is the present lag.', shape.nullable(shape.integer(''))),
});
export type GroupHistory = TypeOf<typeof history>;

const progress = {
  ...shownSettings,
  lag,
  leased,
  backing_off: shape.integer('The number of streams that wait after a failure.'),
  dead: shape.integer('The number of dead letters and notes of lost messages that are neither replayed nor discarded.'),
  replaying: shape.integer('The number of dead letters that wait to be handled again. They count as lag.'),
  paused_streams: shape.integer('The number of streams that are paused one by one.'),
  waits_for: shape.optional(
    shape.oneOf('The limit or hold that keeps all ready streams waiting, if there is one.', limitCauses),
  ),
  rate_used: shape.optional(shape.integer('The cost of the messages that count against the rate of `limit` now.')),
  stalled: shape.optional(stall),
  jobs_with_steps: shape.optional(
    shape.integer(
      "For a queue, the number of unfinished jobs that have stored a step, if there are any. Workers without steps then get none of the queue's jobs.",
    ),
  ),
  parked_jobs: shape.optional(shape.integer('How many of those jobs are parked, if any are.')),
};

export const groupSummary = shape.named(
  'GroupSummary',
  shape.object('A consumer group and its progress.', {
    ...progress,
    history: shape.optional(history),
    position: shape.optional(groupPosition),
  }),
);
export type GroupSummary = TypeOf<typeof groupSummary>;

const positions = (maxItems: number, description: string): Shape<readonly GroupPosition[]> =>
  shape.list(`${description} At most ${maxItems} are listed.`, groupPosition);

export const groupDetails = shape.named(
  'Group',
  shape.object('A consumer group, with its leases and the streams that hold it up.', {
    ...progress,
    lagging_streams: shape.integer('The number of streams with lag.'),
    behind: positions(shownStreams, 'The streams with lag. The most lag comes first.'),
    leases: positions(shownPositions, 'The streams that a worker holds. The oldest lease comes first.'),
    backoffs: positions(shownPositions, 'The streams that are backing off. The most failures come first.'),
    pauses: positions(shownPositions, 'The streams that are paused.'),
    waiting: shape.optional(
      positions(
        shownStreams,
        'With `waiting=true`, streams that have lag but no lease, back-off or pause. Older ones come first.',
      ),
    ),
    tenants: shape.optional(
      shape.list(
        `The tenants with the most lag, and then those with settings of their own. At most ${shownStreams} are listed.`,
        groupTenant,
      ),
    ),
  }),
);

// --------------------------------------------------------------------------------------- the listing for a backup

const takenLetters = shape.object('Offsets in `dead/GROUP`.', {
  finished_to: shownOffset('All letters up to this one are finished.'),
  finished: shape.list('The later letters that are finished.', shownOffset('')),
  replaying: shape.list('The letters that wait for their replay.', shownOffset('')),
});

const listedGroup = shape.object('A consumer group.', {
  ...shownSettings,
  letters: takenLetters,
  tenants: shape.optional(shape.list('The tenants that have settings of their own.', shownTenant)),
});
/** `PUT /v1/groups/NAME` takes its settings as they are, and `POST /v1/queues/NAME/tenant` each of its tenants. */
export type ListedGroup = TypeOf<typeof listedGroup>;

export const listedGroups = shape.named(
  'ListedGroups',
  shape.object('All consumer groups, at the commit of the listing.', {
    groups: shape.list('Their settings, and the dead letters that are no longer open.', listedGroup),
  }),
);

export const listedPosition = shape.named(
  'ListedPosition',
  shape.object("A group's position in a listed stream.", {
    group: groupName,
    unacknowledged: shape.integer('The number of messages after the position, including trimmed and truncated ones.'),
    paused,
    failures: shape.optional(failures),
    error: lastError,
    permanent: shape.optional(shape.flag('The message becomes a dead letter without another try.')),
    retry_at: shape.optional(shape.time('When the back-off ends.')),
    ready_since: shape.optional(shownOffset('The place among the ready streams that a restore has given it.')),
  }),
);
/** It counts from the end of the stream, so it is valid without offsets, and whatever is missing at the beginning. */
export type ListedPosition = TypeOf<typeof listedPosition>;
