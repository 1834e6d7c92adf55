/** The schemas of requests and responses. Later versions may add fields to a response, but will not remove any. */

import { maxMessagesInWrite } from '../../../actors/protocol/formats/write.ts';
import { maxVoters, newestFormat } from '../../../actors/protocol/membership/configuration.ts';
import type { ClusterNode, NodeStatus, Role } from '../../../actors/status.ts';
import { problemCodes } from '../../../diagnosis/cluster/problems.ts';
import { type ErrorCode, errors } from '../../answer/errors.ts';
import type { Relation } from '../../messages/reads.ts';
import { maxMessageBytes } from '../../messages/requests.ts';
import { groupSchemas } from './groupSchemas.ts';
import { incidentSchemas } from './incidentSchemas.ts';
import { leaseSchemas } from './leaseSchemas.ts';
import { enumOf, fields, nodeId, object, type Properties, positive, ref, type Schema, whole } from './legacySchema.ts';
import { queueSchemas } from './queueSchemas.ts';
import { spaceSchema } from './spaceSchema.ts';

const id = positive('The position in the log: 1, 2, 3 … Ids are consecutive, except for the gap that a rescue leaves.');
const lamport = positive('The Lamport time, which increases along the log.');
const disk: Schema = { type: 'string', minLength: 1, maxLength: 64, description: 'Identifies a data directory.' };
const origin: Schema = { ...nodeId, description: 'The node that accepted the message from the client.' };
const leaderId: Schema = {
  ...nodeId,
  type: ['integer', 'null'],
  description: 'The leader, as far as this node knows.',
};
const seen = whole('The highest id that this node had committed when it accepted the message.');
const seconds: Schema = { type: 'number', description: "That node's wall clock, in seconds; for debugging only." };
const amount = (description: string): Schema => ({ type: 'number', minimum: 0, description });
const uptime = amount('Seconds since the process started.');

const relations = enumOf<Relation>({ before: true, after: true, concurrent: true, same: true });
const roles = enumOf<Role>({
  starting: true,
  follower: true,
  probing: true,
  candidate: true,
  adopting: true,
  establishing: true,
  leading: true,
  draining: true,
});
const voterProblems = enumOf<NonNullable<NodeStatus['identityTrouble']>>({
  TWO_PROCESSES: true,
  IDENTITY_LOST: true,
  NOT_A_VOTER: true,
  CONFIG_MISMATCH: true,
  DAMAGED: true,
});
const parts = enumOf<ClusterNode['role']>({ votes: true, joins: true, leaves: true, copies: true });
const errorCodes = Object.keys(errors) as ErrorCode[];

const healthMembers = {
  node_id: nodeId,
  leader_id: leaderId,
  is_leader: { type: 'boolean' },
  lamport_time: { type: 'integer', minimum: 0 },
  uptime,
} as const satisfies Properties;

const errorMembers: Properties = {
  error: { type: 'string', description: 'A short, human-readable title.' },
  code: { type: 'string', enum: errorCodes, description: 'A stable, machine-readable code.' },
  outcome: {
    type: 'string',
    enum: ['not_done', 'unknown'],
    description:
      '`not_done`: this request wrote nothing, so a retry is safe. `unknown`: the write may be in the log, or may still be committed. That stays so even if a retry is `not_done`, so keep its `Idempotency-Key`.',
  },
  hint: { type: 'string', description: 'What to do about it.' },
};
const errorExtras: Properties = {
  detail: { type: 'string', description: 'Details of this particular error.' },
  retry_after_ms: whole('How many milliseconds to wait before retrying. Only present when a retry is safe.'),
  line: whole('The line of the body that has the error, counted from 1.'),
  element: whole('The element of the JSON array that has the error, counted from 0.'),
  position: whole('The position of the error in the JSON text, counted from 0.'),
  first_id: whole('For missing messages, the first id after the gap. That message may not exist yet.'),
  last_id: whole('The last id before the gap, or 0 if there is none.'),
  stream: { type: 'string', description: 'The named stream that the error is about.' },
  tail: { ...ref('Offset'), description: 'The offset at which that stream ends.' },
  group: { type: 'string', description: 'The consumer group that the error is about.' },
};

const keep = (description: string): Schema =>
  object(description, {
    bytes: whole('The maximum size of the log on disk, or 0 for no limit.'),
    seconds: whole('The maximum age of a message, or 0 for no limit.'),
  });

const archiveSeconds = whole('The archive keeps at least this many seconds of history, or everything if it is 0.');

const ids = (description: string): Schema => ({ type: 'array', minItems: 1, items: nodeId, description });
/** What clients see of a rescue. */
const rescue = object('A rescue: the log was forced to continue without a majority of its nodes.', {
  first_id: whole('Acknowledged messages from this id on may have been lost.'),
  next_id: whole('The id at which the log continued. No message has an id between the two.'),
  physical_timestamp: { type: 'number', description: 'The time of the rescue, in seconds since 1970.' },
});

/** These fields are present only while they apply. */
const healthExtras: Properties = {
  rescue,
  troubles: {
    type: 'array',
    minItems: 1,
    items: {
      type: 'object',
      properties: {
        code: { type: 'string', enum: problemCodes, description: 'A stable, machine-readable code.' },
        nodes: ids('The affected nodes.'),
        stream_id: {
          type: 'integer',
          description: 'The stream that causes the problem, by its `id` in `GET /v1/streams`.',
        },
        needed_bytes: whole('The free space to add on each full disk.'),
        hint: { type: 'string', description: 'What to do about it.' },
      },
      required: ['code', 'hint'],
    },
    description: 'Problems that need an operator, most serious first. A healthy node can report problems too.',
  },
  archive_lag_seconds: amount('How far the archive is behind the log. Only a leader with `ARCHIVE_URL` reports it.'),
  erasure_age_seconds: amount(
    "How long ago the oldest data that is still in this node's log was deleted or truncated. Absent if there is none.",
  ),
  disk_full: { const: true, description: 'This node refuses writes because its disk is full.' },
  wrong_secret: ids('Disconnected peers that have a different `CLUSTER_SECRET`. Their claimed ids are not verified.'),
};

export const schemas = {
  MessageText: {
    type: 'string',
    maxLength: maxMessageBytes,
    description: `A message: at most ${maxMessageBytes / 1024 / 1024} MiB as UTF-8.`,
  },
  NewMessage: {
    description: 'One message: `"text"` or `{"message": "text"}`.',
    oneOf: [ref('MessageText'), fields({ message: ref('MessageText') })],
  },
  NewMessages: {
    type: 'array',
    items: ref('NewMessage'),
    minItems: 1,
    maxItems: maxMessagesInWrite,
    description: 'The messages of one atomic write. They get consecutive ids.',
  },
  Message: object('A committed message.', {
    id,
    content: ref('MessageText'),
    lamport_timestamp: lamport,
    node_id: origin,
    physical_timestamp: seconds,
    seen,
  }),
  Appended: object('A message that is on disk on a majority of the nodes.', {
    id,
    lamport_timestamp: lamport,
    node_id: origin,
    seen,
    physical_timestamp: seconds,
  }),
  AppendedBatch: object('Messages that are on disk on a majority of the nodes.', {
    count: positive('The number of messages.'),
    first_id: id,
    messages: {
      type: 'array',
      minItems: 1,
      items: fields({ id, lamport_timestamp: lamport }),
    },
    node_id: origin,
    seen,
    physical_timestamp: seconds,
  }),
  StreamLine: object('Acknowledges all frames since the previous line, up to frame `n`.', {
    n: positive('The number of the last acknowledged frame.'),
    first_id: positive('The id of the first message in these frames. The others follow consecutively.'),
    count: positive('The number of messages in these frames.'),
    lamport_timestamp: positive('The Lamport time of the first message. The others follow consecutively.'),
  }),
  StreamFailure: object(
    'The last line of a failed stream. The error applies to frame `n` and all later frames.',
    { n: positive('The first unacknowledged frame.'), ...errorMembers },
    errorExtras,
  ),
  Relation: object('How a relates to b.', {
    relation: { ...relations, description: '`before`: a could have caused b.' },
  }),
  Healthy: object(
    'This node is serving and knows the leader.',
    { status: { const: 'healthy' }, ...healthMembers },
    healthExtras,
  ),
  Unhealthy: object(
    'Why this node is not healthy.',
    {
      status: { const: 'unhealthy' },
      reason: { type: 'string', enum: ['no_leader', 'no_id', 'certificate'] },
      role: { ...roles, description: "This node's current role." },
      ...healthMembers,
    },
    {
      trouble: { ...voterProblems, description: 'Why it cannot vote.' },
      hint: { type: 'string', description: 'What to do about the first problem in `troubles`.' },
      ...healthExtras,
    },
  ),
  Live: object('This node can serve committed messages.', { status: { const: 'live' }, node_id: nodeId }),
  NotLive: object('This node is still loading its log.', {
    status: { const: 'unhealthy' },
    reason: { const: 'starting' },
    node_id: nodeId,
  }),
  Ready: object('This node votes and has caught up.', { status: { const: 'ready' }, node_id: nodeId }),
  NotReady: object('This node cannot stand in for another one yet.', {
    status: { const: 'not_ready' },
    reason: { enum: ['starting', 'no_leader', 'catching_up', 'no_vote'] },
    node_id: nodeId,
  }),
  LeaderId: { type: ['integer', 'null'], minimum: 1, maximum: 65_535, description: 'Id of the leader, or null.' },
  LamportTime: object("The node's Lamport clock.", { time: { type: 'integer', minimum: 0 } }),
  Cluster: object(
    "One node's view of the cluster.",
    {
      revision: whole('The revision of the latest change, for `If-Match`. It is 0 before the first change.'),
      format: object('The log format.', {
        agreed: whole('The newest format that the cluster has agreed to write.'),
        known: whole('The newest format that this node supports.'),
      }),
      first_id: whole('The id of the oldest message on the disks, or of the next one if they have none.'),
      keep: keep('The retention limits. Messages beyond them are deleted from the disks.'),
      is_changing: { type: 'boolean', description: 'Whether a change is in progress.' },
      rescue: { anyOf: [rescue, { type: 'null' }], description: 'The most recent rescue, if any.' },
      nodes: { type: 'array', items: ref('ClusterNode') },
    },
    {
      archive: object('The archive in an object store. Absent if the cluster has none.', {
        timeline: { type: 'string', description: 'The folder under `ARCHIVE_URL` that this cluster writes to.' },
        first_id: whole('The id of the oldest message that can be read.'),
        seconds: archiveSeconds,
      }),
    },
  ),
  ArchiveProgress: object("The leader's uploads to the archive.", {
    lag_seconds: {
      type: ['number', 'null'],
      minimum: 0,
      description: 'Everything committed longer ago is archived. Null if no leader with `ARCHIVE_URL` answers.',
    },
    error: { type: ['string', 'null'], description: 'Why uploads are failing, or null.' },
  }),
  SpaceAdvice: spaceSchema,
  ClusterNode: object(
    'A node, identified by its id and its disk.',
    {
      id: nodeId,
      disk,
      role: { ...parts, description: '`copies` means that the node is a learner and does not vote.' },
      release: {
        type: ['string', 'null'],
        description: 'The release that the node runs. Null if it has not been heard from, or is too old to report it.',
      },
      format: { type: ['integer', 'null'], description: 'The newest log format that it supports.' },
      address: { type: ['string', 'null'], description: 'The address at which its peers reach it.' },
      missing: { type: ['integer', 'null'], minimum: 0, description: 'How many log entries it is missing.' },
      is_leader: { type: 'boolean' },
      is_up: { type: 'boolean' },
      log_bytes: { type: ['integer', 'null'], minimum: 0, description: 'The size of the log on its disk.' },
      free_bytes: { type: ['integer', 'null'], minimum: 0, description: 'The free space on that disk.' },
    },
    {
      room: object('Nodes before 0.11.0 do not report this.', {
        bytes: whole('How much the log can grow.'),
        reserve_bytes: whole('With less room than this, the node refuses new data.'),
        segment_bytes: whole('The size of its segments.'),
      }),
    },
  ),
  ClusterChange: {
    description: 'Exactly one of these changes.',
    oneOf: [
      fields({
        voters: {
          type: 'array',
          minItems: 1,
          maxItems: maxVoters,
          items: { anyOf: [nodeId, fields({ id: nodeId }, { disk })] },
          description: 'The new set of voters.',
        },
      }),
      fields({ format: { type: 'integer', minimum: 1, maximum: newestFormat } }),
      fields({
        next_id: {
          type: 'integer',
          minimum: 1,
          maximum: 2 ** 52,
          description: 'The id of the next message, for a restore.',
        },
      }),
      fields({ first_id: positive('Messages before this one are removed.') }),
      fields({ keep: keep('The new retention limits.') }),
      fields({
        archive: {
          oneOf: [object("The archive's new retention limit.", { seconds: archiveSeconds }), { const: 'off' }],
        },
      }),
    ],
  },
  Metrics: object('Metrics since the process started or since the last reset.', {
    uptime_seconds: uptime,
    messages_sent: whole('Committed messages that this node accepted from clients.'),
    messages_received: whole('Committed messages that other nodes accepted.'),
    causality_violations: whole('Batches stored out of causal order. Should always be 0.'),
    leader_elections: whole('Leader elections that this node observed.'),
    avg_latency_ms: amount(
      "The average time from sending a batch to a peer's acknowledgement, over the last minute. Measured by the leader.",
    ),
    p95_latency_ms: amount('The 95th percentile of the same latency.'),
    throughput_msg_per_sec: amount('Committed messages per second, over the last 10 seconds. Catch-up does not count.'),
    stream_messages_sent: whole('Like `messages_sent`, which counts only plain messages, but for named streams.'),
    stream_messages_received: whole('Like `messages_received`, for named streams.'),
    stream_throughput_msg_per_sec: amount('Like `throughput_msg_per_sec`, for named streams.'),
    latency_measurements: {
      type: 'array',
      items: fields({ source: nodeId, target: nodeId, ms: amount('Milliseconds.') }),
    },
  }),
  ...incidentSchemas,
  ...groupSchemas,
  ...leaseSchemas,
  ...queueSchemas,
  Error: object('Why a request failed.', errorMembers, errorExtras),
} as const satisfies Properties;

export type SchemaName = keyof typeof schemas;
/** A misspelled name is a compile error. */
export const schema = (name: SchemaName): Schema => ref(name);
