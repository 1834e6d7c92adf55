/** The calls that read and change the cluster's membership and settings. */

import { type Change, maxId, type VoterChoice } from '../protocol/membership/changes.ts';
import { maxVoters } from '../protocol/membership/configuration.ts';
import { type Call, call } from './call.ts';
import { jsonAnswer, jsonBody } from './content.ts';
import { refused, sentJson } from './examples.ts';
import { ifMatch, sessionHeaders } from './headers.ts';
import { amount, nodeId } from './nodeShapes.ts';
import * as field from './schema/fields.ts';
import { atLeastOne, atMostOne } from './schema/rules.ts';
import * as shape from './schema/shapes.ts';
import { spaceAdvice } from './spaceShapes.ts';

/** These calls show nodes and their state but no messages, so operators who may not read the log can use them too. */
export const showsNodes = {
  method: 'GET',
  topic: 'node',
  effect: 'read',
  rights: ['read', 'admin'],
  errors: [],
} as const;

/** These never ask the leader, so they refuse a client that relies on a linearizable read. */
export const showsOwnView = {
  ...showsNodes,
  refusedParameters: ['consistency=linearizable'],
  hintForRefused: 'This endpoint shows what this node knows.',
} as const;

const maxDiskLength = 64;
/** The leader checks the same limit, in UTF-16 units. */
const disk = field.parsedText(
  'Identifies a data directory.',
  {
    maxBytes: 3 * maxDiskLength,
    pattern: new RegExp(`^[\\s\\S]{1,${maxDiskLength}}$`, 'u'),
    accepted: `a string of 1 to ${maxDiskLength} characters`,
  },
  (text) => (text.length <= maxDiskLength ? text : undefined),
);
const keepLimits = {
  bytes: field.integer('The maximum size of the log on disk, or 0 for no limit.'),
  seconds: field.integer('The maximum age of a message, or 0 for no limit.'),
};
const archiveSeconds = field.integer(
  'The archive keeps at least this many seconds of history, or everything if it is 0.',
);

// ---------------------------------------------------------------------------------------------------------- reads

export const rescue = shape.object('A rescue: the log was forced to continue without a majority of its nodes.', {
  first_id: shape.integer('Acknowledged messages from this id on may have been lost.'),
  next_id: shape.integer('The id at which the log continued. No message has an id between the two.'),
  physical_timestamp: shape.number('The time of the rescue, in seconds since 1970.'),
});
export type RescueView = shape.TypeOf<typeof rescue>;

const room = shape.object('The space on its disk.', {
  bytes: shape.integer('How much the log can grow.'),
  reserve_bytes: shape.integer('With less room than this, the node refuses new data.'),
  segment_bytes: shape.integer('The size of its segments.'),
});

const member = shape.object('A node, identified by its id and its disk.', {
  id: nodeId(),
  disk,
  role: shape.oneOf('`copies` means that the node is a learner and does not vote.', [
    'votes',
    'joins',
    'leaves',
    'copies',
  ]),
  release: shape.nullable(
    shape.text('The release that the node runs. Null if it has not been heard from, or is too old to report it.'),
  ),
  format: shape.nullable(shape.integer('The newest log format that it supports.')),
  address: shape.nullable(shape.text('The address at which its peers reach it.')),
  missing: shape.nullable(shape.integer('How many log entries it is missing.')),
  is_leader: shape.flag(''),
  is_up: shape.flag(''),
  log_bytes: shape.nullable(shape.integer('The size of the log on its disk.')),
  free_bytes: shape.nullable(shape.integer('The free space on that disk.')),
  room: shape.optional(room),
});
export type MemberView = shape.TypeOf<typeof member>;

const archive = shape.object('The archive in an object store. Absent if the cluster has none.', {
  timeline: shape.text('The folder under `ARCHIVE_URL` that this cluster writes to.'),
  /** The cluster's own `first_id` is the oldest one on the nodes' disks. */
  first_id: shape.integer('The id of the oldest message that can be read.'),
  seconds: archiveSeconds,
});
export type ArchiveView = shape.TypeOf<typeof archive>;

const cluster = shape.object("One node's view of the cluster.", {
  revision: shape.integer('The revision of the latest change, for `If-Match`. It is 0 before the first change.'),
  format: shape.object('The log format.', {
    agreed: shape.integer('The newest format that the cluster has agreed to write.'),
    known: shape.integer('The newest format that this node supports.'),
  }),
  first_id: shape.integer('The id of the oldest message on the disks, or of the next one if they have none.'),
  keep: shape.object('The retention limits. Messages beyond them are deleted from the disks.', keepLimits),
  is_changing: shape.flag('Whether a change is in progress.'),
  rescue: shape.about('The most recent rescue, if any.', shape.nullable(rescue)),
  nodes: shape.list('', shape.named('ClusterNode', member)),
  archive: shape.optional(archive),
});
export type ClusterView = shape.TypeOf<typeof cluster>;

export const getCluster = call({
  ...showsOwnView,
  id: 'getCluster',
  path: '/cluster',
  summary: { en: 'Get the cluster membership', es: 'Consultar los miembros del clúster' },
  description:
    "Returns this node's view of the cluster. The `ETag` is the `revision` in quotes. Send it as `If-Match` with a change.",
  answers: [
    jsonAnswer(
      200,
      'The nodes, sorted by id. A lost disk and its replacement have the same id.',
      shape.named('Cluster', cluster),
      'Log-Id',
      'ETag',
    ),
  ],
  examples: [
    {
      path: '/cluster',
      status: 200,
      answer: {
        revision: 0,
        format: { agreed: 11, known: 11 },
        first_id: 1,
        keep: { bytes: 0, seconds: 0 },
        is_changing: false,
        rescue: null,
        nodes: [
          {
            id: 8001,
            disk: '9f3b61d02c5e4a17',
            role: 'votes',
            release: '0.14.0',
            format: 11,
            address: '127.0.0.1:9001',
            missing: 0,
            is_leader: true,
            is_up: true,
            log_bytes: 8_400_000_000,
            free_bytes: 31_000_000_000,
            room: { bytes: 31_000_000_000, reserve_bytes: 0, segment_bytes: 33_554_432 },
          },
        ],
      },
    },
  ],
});

const progress = shape.object("The leader's uploads to the archive.", {
  lag_seconds: shape.nullable(
    amount('Everything committed longer ago is archived. Null if no leader with `ARCHIVE_URL` answers.'),
  ),
  error: shape.nullable(shape.text('Why uploads are failing, or null.')),
});
export type ArchiveProgressView = shape.TypeOf<typeof progress>;

export const getArchiveProgress = call({
  ...showsNodes,
  id: 'getArchiveProgress',
  path: '/cluster/archive',
  summary: { en: 'See how far the archive is behind', es: 'Consultar el retraso del archivo' },
  description: 'The leader uploads the log to the archive. Any other node asks the leader.',
  rights: ['read'], // Only those who may read messages see the object store's errors.
  answers: [jsonAnswer(200, "The leader's progress.", shape.named('ArchiveProgress', progress))],
  examples: [{ path: '/cluster/archive', status: 200, answer: { lag_seconds: null, error: null } }],
});

export const getSpaceAdvice = call({
  ...showsNodes,
  id: 'getSpaceAdvice',
  path: '/cluster/space',
  summary: { en: 'See what to do about disk space', es: 'Consultar qué hacer con el espacio en disco' },
  description: 'Returns the advice that `status`, `retention` and the dashboard show. It needs no leader.',
  answers: [jsonAnswer(200, "This node's advice.", spaceAdvice)],
  examples: [
    {
      path: '/cluster/space',
      status: 200,
      answer: {
        full_nodes: [],
        room: null,
        needed_bytes: 0,
        kept: null,
        deleted: null,
        compaction: { live_bytes: 52_000_000, reclaimable_bytes: 0 },
        instead_of_trim: null,
        start_index: 1,
        commit_index: 52,
      },
    },
  ],
});

// -------------------------------------------------------------------------------------------------------- changes

const voter = field.converted(
  field.either('', nodeId(), field.object('', { id: nodeId(), disk: field.optional(disk) })),
  (given): VoterChoice => {
    if (typeof given === 'number') return { id: given };
    return given.disk === undefined ? { id: given.id } : { id: given.id, disk: given.disk };
  },
);

const changes = {
  // The leader refuses a list that is somewhat too long, and explains which sizes a cluster can have.
  voters: field.optional(field.list('The new set of voters.', voter, { minItems: 1, maxItems: 2 * maxVoters })),
  format: field.optional(field.integer('The log format to enable. All nodes must support it.', 1)),
  next_id: field.optional(field.integer('The id of the next message, for a restore.', 1, maxId)),
  first_id: field.optional(field.integer('Messages before this one are removed.', 1)),
  keep: field.optional(field.object('The new retention limits.', keepLimits)),
  archive: field.optional(
    field.either(
      'The archive\'s new retention limit, or `"off"`.',
      field.object('', { seconds: archiveSeconds }),
      field.oneOf('', ['off']),
    ),
  ),
};
const kinds = Object.keys(changes) as (keyof typeof changes)[];

const change = field.converted(
  field.object('Exactly one of these changes.', changes, atLeastOne(...kinds), atMostOne(...kinds)),
  (given) => Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)) as Change,
);

export const patchCluster = call({
  id: 'patchCluster',
  method: 'PATCH',
  path: '/cluster',
  topic: 'node',
  summary: {
    en: 'Change the voters, log format or retention',
    es: 'Cambiar los votantes, el formato o la retención',
  },
  description:
    `\`voters\` sets the 1, 3, 5 or ${maxVoters} nodes that vote. A new voter must already have copied the log. Add \`disk\` ` +
    'when a node has come back on an empty disk that should replace the lost one. `format` enables a newer log format, after ' +
    'which releases that cannot read it can no longer rejoin. ' +
    '`first_id` deletes the messages before this id from the disks. `keep` sets the retention limits, beyond which that happens ' +
    'automatically. Without an archive, the messages are then lost. `archive` sets how long the archive keeps them, and `"off"` ' +
    'makes the cluster forget its archive, without deleting any object. `next_id` sets the id of the next message, which a restore needs. A node ' +
    'without an API token accepts changes only from its own machine.',
  effect: 'control',
  query: {},
  headers: [ifMatch, ...sessionHeaders],
  body: jsonBody(shape.named('ClusterChange', change), { maxBytes: 4096 }),
  rights: ['admin'],
  answers: [
    jsonAnswer(
      200,
      'The change was applied, or was already in effect.',
      shape.object('', { revision: shape.integer('The revision of the latest change.') }),
      'Log-Id',
    ),
  ],
  errors: [
    'CLUSTER_REFUSED',
    'CLUSTER_CHANGED',
    'LOG_REPLACED',
    'LOG_NOT_CAUGHT_UP',
    'OUTCOME_UNKNOWN',
    'IDENTITY_LOST',
    'STARTING',
    'STOPPING',
  ],
  examples: [
    { path: '/cluster', body: sentJson('{"format": 11}'), status: 200, answer: { revision: 0 } },
    refused('/cluster', 'CLUSTER_REFUSED', 'a cluster needs 1, 3, 5 or 7 distinct voters, but got 8001, 8002', {
      body: sentJson('{"voters": [8001, 8002]}'),
    }),
    refused('/cluster', 'CLUSTER_REFUSED', 'the newest message is 57, and it cannot be removed', {
      body: sentJson('{"first_id": 100}'),
    }),
    {
      path: '/cluster',
      headers: { 'If-Match': '"7"' },
      body: sentJson('{"voters": [8001, 8002, {"id": 8003, "disk": "9f3b61d02c5e4a17"}]}'),
      status: 412,
      code: 'CLUSTER_CHANGED',
      detail: 'the cluster has changed in the meantime: the voters are now 8001. Check its status and try again',
    },
  ],
});

export const clusterCalls: readonly Call[] = [getCluster, getArchiveProgress, getSpaceAdvice, patchCluster];
