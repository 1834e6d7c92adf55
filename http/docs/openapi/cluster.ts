/** The operations that read and change the cluster's membership and settings. */
import { maxVoters } from '../../../actors/protocol/membership/configuration.ts';
import { fields } from './legacySchema.ts';
import { ifMatch } from './parameters.ts';
import { schema } from './schemas.ts';
import { jsonAnswer, jsonBody, jsonContent, type Operation, refused } from './vocabulary.ts';

const look: Operation = {
  id: 'getCluster',
  method: 'GET',
  path: '/cluster',
  group: 'node',
  summary: { en: 'Get the cluster membership', es: 'Consultar los miembros del clúster' },
  description:
    "Returns this node's view of the cluster. The `ETag` is the `revision` in quotes. Send it as `If-Match` with a change.",
  answers: [
    jsonAnswer(
      200,
      'The nodes, sorted by id. A lost disk and its replacement have the same id.',
      schema('Cluster'),
      'Log-Id',
      'ETag',
    ),
  ],
  errors: [],
  examples: [
    {
      path: '/cluster',
      status: 200,
      answer: {
        revision: 0,
        format: { agreed: 5, known: 5 },
        first_id: 1,
        keep: { bytes: 0, seconds: 0 },
        is_changing: false,
        rescue: null,
        nodes: [
          {
            id: 8001,
            disk: '9f3b61d02c5e4a17',
            role: 'votes',
            release: '0.11.0',
            format: 5,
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
};

const archiveProgress: Operation = {
  id: 'getArchiveProgress',
  method: 'GET',
  path: '/cluster/archive',
  group: 'node',
  summary: { en: 'See how far the archive is behind', es: 'Consultar el retraso del archivo' },
  description: 'The leader uploads the log to the archive. Any other node asks the leader.',
  answers: [jsonAnswer(200, "The leader's progress.", schema('ArchiveProgress'))],
  errors: [],
  examples: [{ path: '/cluster/archive', status: 200, answer: { lag_seconds: null, error: null } }],
};

const space: Operation = {
  id: 'getSpaceAdvice',
  method: 'GET',
  path: '/cluster/space',
  group: 'node',
  summary: { en: 'See what to do about disk space', es: 'Consultar qué hacer con el espacio en disco' },
  description: 'Returns the advice that `status`, `keep` and the dashboard show. It needs no leader.',
  answers: [jsonAnswer(200, "This node's advice.", schema('SpaceAdvice'))],
  errors: [],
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
        instead_of_trim: null,
        start_index: 1,
        commit_index: 52,
      },
    },
  ],
};

const change: Operation = {
  id: 'patchCluster',
  method: 'PATCH',
  path: '/cluster',
  group: 'node',
  writes: true,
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
  parameters: [ifMatch],
  body: jsonContent(schema('ClusterChange')),
  answers: [
    jsonAnswer(
      200,
      'The change was applied, or was already in effect.',
      fields({ revision: { type: 'integer', minimum: 0, description: 'The revision of the latest change.' } }),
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
    'PARAMETER_INVALID',
    'MALFORMED_JSON',
    'NOT_UTF8',
    'BODY_TOO_LARGE',
    'MEDIA_TYPE_UNSUPPORTED',
  ],
  examples: [
    { path: '/cluster', body: jsonBody('{"format": 3}'), status: 200, answer: { revision: 0 } },
    refused('/cluster', 'CLUSTER_REFUSED', 'a cluster needs 1, 3, 5 or 7 distinct voters, but got 8001, 8002', {
      body: jsonBody('{"voters": [8001, 8002]}'),
    }),
    refused('/cluster', 'CLUSTER_REFUSED', 'the newest message is 57, and it cannot be removed', {
      body: jsonBody('{"first_id": 100}'),
    }),
    {
      path: '/cluster',
      headers: { 'If-Match': '"7"' },
      body: jsonBody('{"voters": [8001, 8002, {"id": 8003, "disk": "9f3b61d02c5e4a17"}]}'),
      status: 412,
      code: 'CLUSTER_CHANGED',
      detail: 'the cluster has changed in the meantime: the voters are now 8001. Check its status and try again',
    },
  ],
};

export const clusterOperations: readonly Operation[] = [look, archiveProgress, space, change];
