/**
 * The response to `GET /incidents`: each node's history for a period, and the conclusions drawn from them. Pure.
 *
 * All times (`from`, `to`, `at`, `until`) are on the responding node's history clock (diagnosis/incidents/historyClock.ts), to which
 * its peers' times are converted. Unknown values are absent, null or `unknown`, and are never guessed.
 */
import { absenceKinds, type Cause, eventKinds, type Incident, whys } from './incidentKinds.ts';
import { nodeId, nodeIds } from './nodeShapes.ts';
import { referenceTo } from './schema/jsonSchema.ts';
import {
  about,
  constant,
  flag,
  integer,
  list,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  type Shape,
  type TypeOf,
  text,
} from './schema/shapes.ts';
import { view } from './schema/views.ts';
import { sicknesses } from './sicknesses.ts';

const id = nodeId();
const ids = nodeIds();
const time = number('Milliseconds since 1970, by the time on which the nodes agree.');
const ms = number('Milliseconds.');
const count = integer('');
const call = text('The call, as in the audit log.');
const absenceKind = oneOf('', absenceKinds);
const sicknessFields = {
  sickness: optional(oneOf('Why the node was unfit to lead.', sicknesses)),
  ahead_ms: optional(number('How far its clock was ahead. Negative if it was behind.')),
  others_ms: optional(number("How long the other nodes' writes took.")),
  failures: optional(integer('How often it had failed lately.')),
};

// ----------------------------------------------------------------------------------------------- a node's history

const event = object('An event that the node observed.', {
  at: time,
  kind: oneOf('', eventKinds),
  until: optional(time),
  epoch: optional(count),
  leader: optional(id),
  peer: optional(id),
  why: optional(oneOf('', whys)),
  ms: optional(ms),
  voters: optional(ids),
  first_id: optional(count),
  format: optional(count),
  seconds: optional(count),
  release: optional(text('')),
  bytes: optional(count),
  /** Identifies a requested change of the cluster, in the change's event and in the call's. */
  revision: optional(count),
  automatic: optional(flag('')),
  call: optional(call),
  outcome: optional(oneOf('', ['done', 'begun', 'unknown'])),
  ...sicknessFields,
});
export type PastEvent = TypeOf<typeof event>;

const waits = named(
  'Waits',
  object('Covers the requests that finished in this period, and those still waiting at its end.', {
    done: count,
    /** Requests that the client gave up on, or that were refused or had an unknown outcome through no fault of the client. */
    failed: count,
    waiting: count,
    /** They are null if there were no requests. Both percentiles are accurate to about 10%, and never exceed `max_ms`. */
    p50_ms: nullable(ms),
    p99_ms: nullable(ms),
    max_ms: nullable(ms),
  }),
);
export type Waits = TypeOf<typeof waits>;

const slice = object('Client latencies during the `ms` milliseconds that start at `from`.', {
  from: time,
  ms,
  writes: waits,
  /** Only linearizable reads are counted. */
  reads: waits,
});
export type Slice = TypeOf<typeof slice>;

const absence = object('A period in which the node was not running.', {
  from: time,
  to: time,
  kind: absenceKind,
});
export type Absence = TypeOf<typeof absence>;

const delay = object('A period in which requests failed or took more than 100 ms.', {
  calls: oneOf('', ['writes', 'reads']),
  from: time,
  to: time,
  max_ms: ms,
  failed: count,
  /** The number of slow calls, and how many of them were still waiting at `to`. */
  waited: optional(count),
  waiting: count,
  /** The node's calls usually take this long, so it is an incident only if something explains it. */
  is_usual: flag(''),
});
export type Delay = TypeOf<typeof delay>;
export type Calls = Delay['calls'];

const clock = object("How far the node's times were ahead before they were converted, and the margin of error.", {
  ahead_ms: ms,
  within_ms: ms,
});

const nodePast = named(
  'NodePast',
  object('The history that one node recorded.', {
    id,
    heard: oneOf('', ['itself', 'answered', 'unreachable']),
    /** This and `since` are null unless the node has answered. */
    clock: nullable(clock),
    since: nullable(number('When its history starts.')),
    /** Sorted, and only the newest if there are very many. Older ones are included if they describe the state at `from`, such as who led. */
    events: list('', event),
    /** Sorted and non-overlapping. Periods without requests have no slice. Older slices are longer: 1 s, 10 s, a minute or more. */
    slices: list('', slice),
    /** Sorted. The node records these itself, so an absence appears only after it has returned. */
    absences: list('', absence),
    until: optional(number('Where its events, absences and delays end. They reach beyond the requested range.')),
    /** A saved file may lack them. The slices are then used instead. */
    delays: optional(list('', delay)),
  }),
);
export type NodePast = TypeOf<typeof nodePast>;

// ---------------------------------------------------------------------------------------------------- conclusions

const innerCause: Shape<Cause> = { schema: referenceTo('Cause') };

const cause = named(
  'Cause',
  view<Cause>()('The kind of cause and its details. The kind is `unknown` if no node can explain the incident.', {
    kind: oneOf('', [
      'unknown',
      'died',
      'stopped',
      'paused',
      'cut_off',
      'not_heard',
      'link_slow',
      'disk_slow',
      'disk_full',
      'no_majority',
      'sick',
      'clocks_apart',
      'handed_over',
      'renewed',
      'voters_changed',
      'started',
      'no_leader',
    ]),
    node: optional(id),
    peer: optional(id),
    to: optional(id),
    ms: optional(ms),
    apart_ms: optional(number('How far apart the clocks were.')),
    because: optional(innerCause),
    state: optional(absenceKind),
    all: optional(constant('', true)),
    peers: optional(ids),
    by: optional(ids),
    nodes: optional(ids),
    away: optional(ids),
    voters: optional(ids),
    ...sicknessFields,
  }),
);

const incident = named(
  'Incident',
  view<Incident>()('A notable event or disruption, and its cause.', {
    kind: oneOf('', [
      'no_leader',
      'writes',
      'reads',
      'node_away',
      'node_paused',
      'node_sick',
      'clocks_apart',
      'disk_slow',
      'disk_full',
      'link_slow',
      'link_lost',
      'voters_changed',
      'upgraded',
      'format_agreed',
      'trimmed',
      'archive_on',
      'archive_off',
      'archive_limited',
      'retention_set',
      'admin_call',
    ]),
    from: time,
    to: time,
    goes_on: flag(''),
    cause,
    seen_by: nodeIds('The nodes that observed it.'),
    node: optional(id),
    peer: optional(id),
    lost: optional(nullable(nodeId('The previous leader.'))),
    next: optional(nullable(nodeId('The next leader.'))),
    unnoticed_ms: optional(nullable(number('The time until a node noticed.'))),
    no_majority_ms: optional(number('The time after that in which no majority was running and connected.')),
    election_ms: optional(nullable(number('The rest of the time until the next leader took over.'))),
    max_ms: optional(number('The longest wait, write or round trip.')),
    failed: optional(integer('The number of failed requests.')),
    waited: optional(integer('The number of requests that took more than 100 ms.')),
    voters: optional(ids),
    release: optional(text('')),
    format: optional(count),
    first_id: optional(count),
    seconds: optional(integer('A retention limit, or 0 for none.')),
    bytes: optional(count),
    call: optional(call),
    is_certain: optional(flag('')),
    automatic: optional(flag('')),
  }),
);

const harm = object('The effect on writes and linearizable reads. `waited` counts those that took more than 100 ms.', {
  leaderless_ms: ms,
  /** 0 if no call waited longer than usual. A call that reached no running node cannot be counted. */
  longest_wait_ms: ms,
  /** Null if a node's history has no `delays`. */
  waited: nullable(count),
  failed: count,
  overlapping_wait_ms: optional(
    number('If it has no waits of its own, the longest wait of an outage that overlaps it.'),
  ),
});
export type Harm = TypeOf<typeof harm>;

const outage = named(
  'Outage',
  object('One disruption with its root cause, its harm, and the incidents that belong to it.', {
    from: time,
    to: time,
    goes_on: flag(''),
    severity: oneOf('Major if a call failed or was held up for 1 s.', ['major', 'minor']),
    /** It is never of the kind `no_leader`, and it is provisional while a history is missing. */
    cause,
    harm,
    missing: nodeIds('The nodes whose history does not cover it.'),
    /** Sorted by `from`. The steps of the recovery, such as a leadership transfer, may come after `to`. */
    details: list('', incident),
  }),
);
export type Outage = TypeOf<typeof outage>;

const leaderTerm = object('The leader during a period, or null if there was none.', {
  from: time,
  /** A term lasts while a majority hears from the leader. */
  to: time,
  leader: nullable(id),
  epoch: nullable(count),
});
export type LeaderTerm = TypeOf<typeof leaderTerm>;

export const incidents = named(
  'Incidents',
  object('What happened to the cluster during a time range.', {
    node: nodeId('The node that responded.'),
    from: time,
    to: time,
    known_until: about(
      'Later events have not been analyzed yet, because it takes time to notice that a leader is silent.',
      time,
    ),
    /** These three lists are sorted by `from`, and `nodes` by id. */
    leaders: list('Periods that none of these nodes has a record of are left out.', leaderTerm),
    incidents: list('', incident),
    /** The same incidents in groups, without the administrative changes. Each is whole, even if the period covers only a part. */
    outages: list('', outage),
    nodes: list('', nodePast),
  }),
);
export type IncidentsView = TypeOf<typeof incidents>;
/** What diagnosis/incidents/judge.ts derives from `nodes`. */
export type Judgement = Pick<IncidentsView, 'known_until' | 'leaders' | 'incidents' | 'outages'>;
