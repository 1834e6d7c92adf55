/** The response schemas of `GET /incidents`. The types are documented in more detail in diagnosis/incidents/view.ts. */
import {
  type Absence,
  type Cause,
  eventKinds,
  type Incident,
  type NodePast,
  whys,
} from '../../../diagnosis/incidents/view.ts';
import { enumOf, listOf, nodeId, object, type Properties, ref, type Schema } from './legacySchema.ts';

const heard = enumOf<NodePast['heard']>({ itself: true, answered: true, unreachable: true, too_old: true });
const absenceKinds = enumOf<Absence['kind']>({ stopped: true, died: true, paused: true });
const incidentKinds = enumOf<Incident['kind']>({
  no_leader: true,
  writes: true,
  reads: true,
  node_away: true,
  node_paused: true,
  disk_slow: true,
  disk_full: true,
  link_slow: true,
  link_lost: true,
  voters_changed: true,
  upgraded: true,
  format_agreed: true,
  trimmed: true,
  archive_on: true,
  archive_off: true,
  archive_limited: true,
  retention_set: true,
  admin_call: true,
});
const causeKinds = enumOf<Cause['kind']>({
  unknown: true,
  died: true,
  stopped: true,
  paused: true,
  cut_off: true,
  not_heard: true,
  link_slow: true,
  disk_slow: true,
  disk_full: true,
  no_majority: true,
  handed_over: true,
  renewed: true,
  voters_changed: true,
  started: true,
  no_leader: true,
});

const id = nodeId;
const idOrNull: Schema = { ...id, type: ['integer', 'null'] };
const ids = listOf(id);
const time: Schema = { type: 'number', description: "Milliseconds since 1970, on the responding node's clock." };
const ms: Schema = { type: 'number', description: 'Milliseconds.' };
const msOrNull: Schema = { ...ms, type: ['number', 'null'] };
const count: Schema = { type: 'integer', minimum: 0 };
const flag: Schema = { type: 'boolean' };
const call: Schema = { type: 'string', description: 'The call, as in the audit log.' };
const epoch: Schema = { type: ['integer', 'null'] };

export const incidentSchemas = {
  Incidents: object('What happened to the cluster during a time range.', {
    node: { ...id, description: 'The node that responded.' },
    from: time,
    to: time,
    known_until: {
      ...time,
      description: 'Later events have not been analyzed yet, because it takes time to notice that a leader is silent.',
    },
    leaders: {
      ...listOf(
        object('The leader during a period, or null if there was none.', {
          from: time,
          to: time,
          leader: idOrNull,
          epoch,
        }),
      ),
      description: 'Periods that none of these nodes has a record of are left out.',
    },
    incidents: listOf(ref('Incident')),
    outages: listOf(ref('Outage')),
    nodes: listOf(ref('NodePast')),
  }),
  Outage: object('One disruption with its root cause, its harm, and the incidents that belong to it.', {
    from: time,
    to: time,
    goes_on: { type: 'boolean' },
    severity: {
      type: 'string',
      enum: ['major', 'minor'],
      description: 'Major if a call failed or was held up for 1 s.',
    },
    cause: ref('Cause'),
    harm: object(
      'The effect on writes and linearizable reads. `waited` counts those that took more than 100 ms.',
      {
        leaderless_ms: ms,
        longest_wait_ms: ms,
        waited: { ...count, type: ['integer', 'null'] },
        failed: count,
      },
      {
        overlapping_wait_ms: {
          ...ms,
          description: 'If it has no waits of its own, the longest wait of an outage that overlaps it.',
        },
      },
    ),
    missing: { ...ids, description: 'The nodes whose history does not cover it.' },
    details: listOf(ref('Incident')),
  }),
  Incident: object(
    'A notable event or disruption, and its cause.',
    {
      kind: incidentKinds,
      from: time,
      to: time,
      goes_on: { type: 'boolean' },
      cause: ref('Cause'),
      seen_by: { ...ids, description: 'The nodes that observed it.' },
    },
    {
      node: id,
      peer: id,
      lost: { ...idOrNull, description: 'The previous leader.' },
      next: { ...idOrNull, description: 'The next leader.' },
      unnoticed_ms: { ...msOrNull, description: 'The time until a node noticed.' },
      no_majority_ms: { ...ms, description: 'The time after that in which no majority was running and connected.' },
      election_ms: { ...msOrNull, description: 'The rest of the time until the next leader took over.' },
      max_ms: { ...ms, description: 'The longest wait, write or round trip.' },
      failed: { ...count, description: 'The number of failed requests.' },
      waited: { ...count, description: 'The number of requests that took more than 100 ms.' },
      voters: ids,
      release: { type: 'string' },
      format: count,
      first_id: count,
      seconds: { ...count, description: 'A retention limit, or 0 for none.' },
      ...{ bytes: count, call, is_certain: flag, automatic: flag },
    },
  ),
  Cause: object(
    'The kind of cause and its details. The kind is `unknown` if no node can explain the incident.',
    { kind: causeKinds },
    {
      ...{ node: id, peer: id, to: id, ms, because: ref('Cause'), state: absenceKinds, all: { type: 'boolean' } },
      ...{ peers: ids, by: ids, nodes: ids, away: ids, voters: ids },
    },
  ),
  NodePast: object(
    'The history that one node recorded.',
    {
      id,
      heard,
      clock: {
        anyOf: [
          object("How far the node's clock is ahead, and the margin of error.", { ahead_ms: ms, within_ms: ms }),
          { type: 'null' },
        ],
      },
      since: { ...msOrNull, description: 'When its history starts.' },
      events: listOf(
        object(
          'An event that the node observed.',
          { at: time, kind: { type: 'string', enum: eventKinds } },
          {
            ...{ until: time, epoch, leader: id, peer: id, why: { type: 'string', enum: whys }, ms, voters: ids },
            ...{ first_id: count, format: count, seconds: count, release: { type: 'string' } },
            ...{ bytes: count, revision: count, automatic: flag, call, outcome: { type: 'string' } },
          },
        ),
      ),
      slices: listOf(
        object('Client latencies during the `ms` milliseconds that start at `from`.', {
          from: time,
          ms,
          writes: ref('Waits'),
          reads: ref('Waits'),
        }),
      ),
      absences: listOf(
        object('A period in which the node was not running.', { from: time, to: time, kind: absenceKinds }),
      ),
    },
    {
      until: {
        ...time,
        description: 'Where its events, absences and delays end. They reach beyond the requested range.',
      },
      delays: listOf(
        object('A period in which requests failed or took more than 100 ms.', {
          ...{ calls: { type: 'string', enum: ['writes', 'reads'] }, from: time, to: time, max_ms: ms },
          ...{ failed: count, waited: count, waiting: count, is_usual: flag },
        }),
      ),
    },
  ),
  Waits: object('Covers the requests that finished in this period, and those still waiting at its end.', {
    done: count,
    failed: count,
    waiting: count,
    p50_ms: msOrNull,
    p99_ms: msOrNull,
    max_ms: msOrNull,
  }),
} as const satisfies Properties;
