/** The calls that report a node's own status. */
import { roles } from '../actors/status.ts';
import { type Call, call } from './call.ts';
import { rescue, showsOwnView } from './cluster.ts';
import { jsonAnswer, mediaTypes, otherAnswer } from './content.ts';
import { amount, nodeId, nodeIds, nonEmpty, uptime } from './nodeShapes.ts';
import { problemCodes } from './problemCodes.ts';
import * as field from './schema/fields.ts';
import * as shape from './schema/shapes.ts';
import { sicknesses } from './sicknesses.ts';
import { compaction } from './spaceShapes.ts';

/** Load balancers and orchestrators make these calls, and have no token. */
const probing = { method: 'GET', topic: 'node', effect: 'read', rights: 'none', errors: [] } as const;

const problem = shape.object('', {
  code: shape.oneOf('A stable, machine-readable code.', problemCodes),
  /** In ascending order. Absent if the problem affects only the reporting node. */
  nodes: shape.optional(nonEmpty(nodeIds('The affected nodes.'))),
  /** /health needs no token, so this is not its name. */
  stream_id: shape.optional(shape.integer('The stream that causes the problem, by its `id` in `GET /v1/streams`.')),
  needed_bytes: shape.optional(shape.integer('The free space to add on each full disk.')),
  hint: shape.text('What to do about it.'),
});
export type HealthProblem = shape.TypeOf<typeof problem>;

const recovery = shape.object('', {
  node: nodeId(),
  cause: shape.oneOf('What was wrong with it.', sicknesses),
  rest_seconds: shape.integer('The time until it may lead again.'),
});
export type Recovery = shape.TypeOf<typeof recovery>;

/** The optional members are present only while they apply. */
const report = {
  node_id: nodeId(),
  leader_id: shape.nullable(nodeId('The leader, as far as this node knows.')),
  is_leader: shape.flag(''),
  lamport_time: shape.integer(''),
  uptime,
  rescue: shape.optional(rescue),
  troubles: shape.optional(
    nonEmpty(
      shape.list(
        'Problems that need an operator, most serious first. A healthy node can report problems too.',
        problem,
      ),
    ),
  ),
  recovering: shape.optional(
    nonEmpty(shape.list('Nodes that were sick, and rest before they may lead again. They need no operator.', recovery)),
  ),
  archive_lag_seconds: shape.optional(
    amount('How far the archive is behind the log. Only a leader with `ARCHIVE_URL` reports it.'),
  ),
  erasure_age_seconds: shape.optional(
    amount(
      "How long ago the oldest data that may still be in this node's log was deleted or truncated. Absent if there is none. Compaction does not lower it, because it can leave some bytes.",
    ),
  ),
  compaction: shape.optional(compaction),
  disk_full: shape.optional(shape.constant('This node refuses writes because its disk is full.', true)),
  wrong_secret: shape.optional(
    nonEmpty(nodeIds('Disconnected peers that have a different `CLUSTER_SECRET`. Their claimed ids are not verified.')),
  ),
};

const healthy = shape.object('This node is serving and knows the leader.', {
  status: shape.constant('', 'healthy'),
  ...report,
});

const unhealthy = shape.object('Why this node is not healthy.', {
  status: shape.constant('', 'unhealthy'),
  reason: shape.oneOf('', ['no_leader', 'no_id', 'certificate']),
  role: shape.oneOf("This node's current role.", roles),
  trouble: shape.optional(
    shape.oneOf('Why it cannot vote.', ['TWO_PROCESSES', 'IDENTITY_LOST', 'NOT_A_VOTER', 'CONFIG_MISMATCH', 'DAMAGED']),
  ),
  hint: shape.optional(shape.text('What to do about the first problem in `troubles`.')),
  ...report,
});
export type UnhealthyReason = shape.TypeOf<typeof unhealthy>['reason'];

export const getHealth = call({
  ...probing,
  id: 'getHealth',
  path: '/health',
  summary: { en: 'Check health', es: 'Comprobar el estado del nodo' },
  description:
    'Checks that this node is serving and knows the leader. A 503 response gives the reason, and what to do if an operator is needed.',
  answers: [
    jsonAnswer(
      200,
      'The node is serving and knows the leader.',
      shape.named('Healthy', healthy),
      'Lamport-Time',
      'Log-Id',
      'Node-Sick',
    ),
    jsonAnswer(503, 'The node is not serving, or knows no leader.', shape.named('Unhealthy', unhealthy)),
  ],
  examples: [
    {
      path: '/health',
      status: 200,
      answer: {
        status: 'healthy',
        node_id: 8001,
        leader_id: 8003,
        is_leader: false,
        lamport_time: 191,
        uptime: 5.211,
        erasure_age_seconds: 2,
        compaction: { live_bytes: 48_211, reclaimable_bytes: 1630 },
      },
    },
  ],
});

const live = shape.object('This node can serve committed messages.', {
  status: shape.constant('', 'live'),
  node_id: nodeId(),
});
const notLive = shape.object('This node is still loading its log.', {
  status: shape.constant('', 'unhealthy'),
  reason: shape.constant('', 'starting'),
  node_id: nodeId(),
});

export const getLive = call({
  ...probing,
  id: 'getLive',
  path: '/health/live',
  summary: { en: 'Check that the node can serve reads', es: 'Comprobar si el nodo puede servir lecturas' },
  description: 'Succeeds even without a leader, because committed messages can still be read.',
  answers: [
    jsonAnswer(200, 'The node can serve reads.', shape.named('Live', live)),
    jsonAnswer(503, 'The node is still starting.', shape.named('NotLive', notLive)),
  ],
  examples: [{ path: '/health/live', status: 200, answer: { status: 'live', node_id: 8001 } }],
});

const ready = shape.object('This node votes and has caught up.', {
  status: shape.constant('', 'ready'),
  node_id: nodeId(),
});
const notReady = shape.object('This node cannot stand in for another one.', {
  status: shape.constant('', 'not_ready'),
  reason: shape.oneOf('', ['starting', 'no_leader', 'catching_up', 'no_vote', 'hung_disk', 'old_format']),
  node_id: nodeId(),
});
export type NotReadyReason = shape.TypeOf<typeof notReady>['reason'];

export const getReady = call({
  ...probing,
  id: 'getReady',
  path: '/health/ready',
  summary: { en: 'Check readiness, for load balancers', es: 'Comprobar si el nodo está listo, para balanceadores' },
  description:
    'Succeeds once the node votes and has caught up with the leader, and from then on unless its disk hangs.',
  query: {
    leader: field.optional(
      field.oneOf('Also fail from when the node loses its leader until it has caught up again.', ['required']),
    ),
  },
  ignoresOtherParameters: 'evenMalformed', // A mistake in a probe's URL must not take the node out of service.
  answers: [
    jsonAnswer(200, 'The node is ready.', shape.named('Ready', ready)),
    jsonAnswer(503, 'The node is not ready.', shape.named('NotReady', notReady)),
  ],
  examples: [{ path: '/health/ready', status: 200, answer: { status: 'ready', node_id: 8001 } }],
});

const leaderId = shape.nullable(nodeId('Id of the leader, or null.'));

export const getLeader = call({
  ...showsOwnView,
  id: 'getLeader',
  path: '/leader',
  summary: { en: 'Get the leader', es: 'Consultar el líder' },
  description: 'Returns the leader, as far as this node knows.',
  answers: [jsonAnswer(200, "The leader's id, or null.", shape.named('LeaderId', leaderId))],
  examples: [{ path: '/leader', status: 200, answer: 8003 }],
});

export const getState = call({
  ...showsOwnView,
  id: 'getState',
  path: '/state',
  summary: { en: 'Get the node and leader ids as text', es: 'Obtener los ids del nodo y del líder como texto' },
  description: "Returns two words: this node's id, then the leader's id or `none`.",
  answers: [
    otherAnswer(200, 'One line.', {
      [mediaTypes.text]: { schema: { type: 'string', pattern: '^\\d+ (\\d+|none)\\n$' } },
    }),
  ],
  examples: [{ path: '/state', status: 200, type: mediaTypes.text, answer: '8001 8003\n' }],
});

const clock = shape.object("The node's Lamport clock.", { time: shape.integer('') });

export const getLamportTime = call({
  ...showsOwnView,
  id: 'getLamportTime',
  path: '/lamport_time',
  summary: { en: "Get the node's Lamport clock", es: 'Consultar el reloj de Lamport del nodo' },
  description: 'The clock also advances on events other than messages.',
  answers: [jsonAnswer(200, 'The current Lamport time.', shape.named('LamportTime', clock))],
  examples: [{ path: '/lamport_time', status: 200, answer: { time: 191 } }],
});

export const healthCalls: readonly Call[] = [getHealth, getLive, getReady, getLeader, getState, getLamportTime];
