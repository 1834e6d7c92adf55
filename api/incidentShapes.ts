/** The response to `GET /incidents`. The types that it is checked against explain each kind of incident and cause. Pure. */
import { sicknesses } from '../diagnosis/cluster/sickness.ts';
import type * as past from '../diagnosis/incidents/view.ts';
import { eventKinds, whys } from '../diagnosis/incidents/view.ts';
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
  oneOf,
  optional,
  type Shape,
  text,
} from './schema/shapes.ts';
import { view } from './schema/views.ts';

const id = nodeId();
const ids = nodeIds();
const time = number('Milliseconds since 1970, by the time on which the nodes agree.');
const ms = number('Milliseconds.');
const count = integer('');
const call = text('The call, as in the audit log.');
const absenceKind = oneOf('', ['stopped', 'died', 'paused']);
const sicknessFields = {
  sickness: optional(oneOf('Why the node was unfit to lead.', sicknesses)),
  ahead_ms: optional(number('How far its clock was ahead. Negative if it was behind.')),
  others_ms: optional(number("How long the other nodes' writes took.")),
  failures: optional(integer('How often it had failed lately.')),
};

// ----------------------------------------------------------------------------------------------- a node's history

const event = view<past.PastEvent>()('An event that the node observed.', {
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
  revision: optional(count),
  automatic: optional(flag('')),
  call: optional(call),
  outcome: optional(oneOf('', ['done', 'begun', 'unknown'])),
  ...sicknessFields,
});

const waits = named(
  'Waits',
  view<past.Waits>()('Covers the requests that finished in this period, and those still waiting at its end.', {
    done: count,
    failed: count,
    waiting: count,
    p50_ms: nullable(ms),
    p99_ms: nullable(ms),
    max_ms: nullable(ms),
  }),
);

const slice = view<past.Slice>()('Client latencies during the `ms` milliseconds that start at `from`.', {
  from: time,
  ms,
  writes: waits,
  reads: waits,
});

const absence = view<past.Absence>()('A period in which the node was not running.', {
  from: time,
  to: time,
  kind: absenceKind,
});

const delay = view<past.Delay>()('A period in which requests failed or took more than 100 ms.', {
  calls: oneOf('', ['writes', 'reads']),
  from: time,
  to: time,
  max_ms: ms,
  failed: count,
  waited: optional(count),
  waiting: count,
  is_usual: flag(''),
});

const clock = view<NonNullable<past.NodePast['clock']>>()(
  "How far the node's times were ahead before they were converted, and the margin of error.",
  {
    ahead_ms: ms,
    within_ms: ms,
  },
);

const nodePast = named(
  'NodePast',
  view<past.NodePast>()('The history that one node recorded.', {
    id,
    heard: oneOf('', ['itself', 'answered', 'unreachable']),
    clock: nullable(clock),
    since: nullable(number('When its history starts.')),
    events: list('', event),
    slices: list('', slice),
    absences: list('', absence),
    until: optional(number('Where its events, absences and delays end. They reach beyond the requested range.')),
    delays: optional(list('', delay)),
  }),
);

// ---------------------------------------------------------------------------------------------------- conclusions

const innerCause: Shape<past.Cause> = { schema: referenceTo('Cause') };

const cause = named(
  'Cause',
  view<past.Cause>()('The kind of cause and its details. The kind is `unknown` if no node can explain the incident.', {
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
  view<past.Incident>()('A notable event or disruption, and its cause.', {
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

const harm = view<past.Harm>()(
  'The effect on writes and linearizable reads. `waited` counts those that took more than 100 ms.',
  {
    leaderless_ms: ms,
    longest_wait_ms: ms,
    waited: nullable(count),
    failed: count,
    overlapping_wait_ms: optional(
      number('If it has no waits of its own, the longest wait of an outage that overlaps it.'),
    ),
  },
);

const outage = named(
  'Outage',
  view<past.Outage>()('One disruption with its root cause, its harm, and the incidents that belong to it.', {
    from: time,
    to: time,
    goes_on: flag(''),
    severity: oneOf('Major if a call failed or was held up for 1 s.', ['major', 'minor']),
    cause,
    harm,
    missing: nodeIds('The nodes whose history does not cover it.'),
    details: list('', incident),
  }),
);

const leaderTerm = view<past.LeaderTerm>()('The leader during a period, or null if there was none.', {
  from: time,
  to: time,
  leader: nullable(id),
  epoch: nullable(count),
});

export const incidents = named(
  'Incidents',
  view<past.IncidentsView>()('What happened to the cluster during a time range.', {
    node: nodeId('The node that responded.'),
    from: time,
    to: time,
    known_until: about(
      'Later events have not been analyzed yet, because it takes time to notice that a leader is silent.',
      time,
    ),
    leaders: list('Periods that none of these nodes has a record of are left out.', leaderTerm),
    incidents: list('', incident),
    outages: list('', outage),
    nodes: list('', nodePast),
  }),
);
