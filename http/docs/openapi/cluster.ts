/** Calls about the cluster as a whole: who belongs to it, and who votes. */
import { maxVoters } from '../../../actors/protocol/configuration.ts';
import { ifMatch } from './parameters.ts';
import { schema } from './schemas.ts';
import { json, type Operation } from './vocabulary.ts';

const look: Operation = {
  id: 'getCluster',
  method: 'GET',
  path: '/cluster',
  group: 'node',
  summary: { en: 'Who belongs to the cluster, and who votes', es: 'Quién forma el clúster, y quién vota' },
  description: 'As this node knows it. The `ETag` is the `revision` in quotes, for `If-Match` of a change.',
  answers: [
    {
      status: 200,
      description: 'The nodes, by id. A lost disk and the one that takes its place have the same id.',
      headers: ['Log-Id', 'ETag'],
      content: { [json]: { schema: schema('Cluster') } },
    },
  ],
  errors: [],
  examples: [
    {
      path: '/cluster',
      status: 200,
      answer: {
        revision: 0,
        format: { agreed: 4, known: 4 },
        first_id: 1,
        keep: { bytes: 0, seconds: 0 },
        is_changing: false,
        rescue: null,
        nodes: [
          {
            id: 8001,
            disk: '9f3b61d02c5e4a17',
            role: 'votes',
            release: '0.4.0',
            format: 4,
            address: '127.0.0.1:9001',
            missing: 0,
            is_leader: true,
            is_up: true,
            log_bytes: 8_400_000_000,
            free_bytes: 31_000_000_000,
          },
        ],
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
    en: 'Change who votes, the format, or what is kept',
    es: 'Cambiar quién vota, el formato, o lo que se guarda',
  },
  description:
    `\`voters\`: these 1, 3, 5 or ${maxVoters} nodes vote from now on. Whoever is new must have copied the log. \`disk\` is ` +
    'needed where a node has come back on an empty disk, to take the place of the lost one. `format`: what older releases ' +
    'cannot read may be written from now on; they cannot come back. ' +
    '`first_id`: messages before this one are removed for good, also from the disks. `keep`: so much is kept from now on, and ' +
    'what is older is removed by itself. `next_id`: ids go on there, as a restore needs it. Where the node has no API token, only its own machine may ask.',
  parameters: [ifMatch],
  body: { [json]: { schema: schema('ClusterChange') } },
  answers: [
    {
      status: 200,
      description: 'It is so, now or already.',
      headers: ['Log-Id'],
      content: {
        [json]: {
          schema: {
            type: 'object',
            properties: { revision: { type: 'integer', minimum: 0, description: 'Of the newest change.' } },
            required: ['revision'],
          },
        },
      },
    },
  ],
  errors: [
    'CLUSTER_REFUSED',
    'CLUSTER_CHANGED',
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
    { path: '/cluster', body: { type: json, text: '{"format": 3}' }, status: 200, answer: { revision: 0 } },
    {
      path: '/cluster',
      body: { type: json, text: '{"voters": [8001, 8002]}' },
      status: 409,
      code: 'CLUSTER_REFUSED',
      detail: '1, 3, 5 or 7 nodes can vote, each once; these are 8001, 8002',
    },
    {
      path: '/cluster',
      body: { type: json, text: '{"first_id": 100}' },
      status: 409,
      code: 'CLUSTER_REFUSED',
      detail: 'the newest message is 57: that one stays',
    },
    {
      path: '/cluster',
      headers: { 'If-Match': '"7"' },
      body: { type: json, text: '{"voters": [8001, 8002, {"id": 8003, "disk": "9f3b61d02c5e4a17"}]}' },
      status: 412,
      code: 'CLUSTER_CHANGED',
      detail: 'somebody has changed the cluster meanwhile: 8001 vote now. Look again, then decide',
    },
  ],
};

export const clusterOperations: readonly Operation[] = [look, change];
