/** Fault injection endpoints for tests. They exist only when chaos is enabled, and only for clients on the same machine. */
import { faultMsByDefault, faultMsMax, faultMsMin } from '../../chaos.ts';
import type { Schema } from './jsonSchema.ts';
import { type Answer, json, type Operation } from './vocabulary.ts';

const nodeId: Schema = { type: 'integer', minimum: 1, maximum: 65_535 };
const ms: Schema = { type: 'integer', minimum: faultMsMin, maximum: faultMsMax, default: faultMsByDefault };

const fault = (more: Readonly<Record<string, Schema>>, required: readonly string[] = []): Schema => ({
  type: 'object',
  properties: { node: nodeId, ...more },
  required: ['node', ...required],
});

const ofFaults: Operation['errors'] = [
  'NOT_FOUND',
  'CHAOS_REFUSED',
  'PARAMETER_INVALID',
  'UNKNOWN_PARAMETER',
  'MALFORMED_JSON',
  'NOT_UTF8',
  'BODY_TOO_LARGE',
  'MEDIA_TYPE_UNSUPPORTED',
];

const done: Answer = {
  status: 200,
  description: 'Done. The response lists the faults that are now active.',
  content: {
    [json]: {
      schema: {
        type: 'object',
        properties: {
          active: {
            type: 'array',
            items: {
              type: 'object',
              properties: {
                id: { type: 'string' },
                what: { type: 'string', enum: ['pause', 'cut', 'killed'] },
                node: nodeId,
                peer: nodeId,
                healsAtWallMs: { type: ['number', 'null'], description: 'When the fault ends automatically.' },
              },
              required: ['id', 'what', 'node', 'healsAtWallMs'],
            },
          },
        },
        required: ['active'],
      },
    },
  },
};

const resetMetrics: Operation = {
  id: 'resetMetrics',
  method: 'POST',
  path: '/metrics/reset',
  group: 'chaos',
  chaos: true,
  writes: true,
  summary: { en: 'Reset the counters', es: 'Poner los contadores a cero' },
  description: 'Returns 404 unless chaos is enabled and the request comes from the same machine.',
  answers: [
    {
      status: 200,
      description: 'The counters were reset.',
      content: { [json]: { schema: { type: 'object', properties: { reset: { const: true } }, required: ['reset'] } } },
    },
  ],
  errors: ['NOT_FOUND'],
  examples: [{ path: '/metrics/reset', status: 200, answer: { reset: true } }],
};

const kill: Operation = {
  id: 'killNode',
  method: 'POST',
  path: '/kill',
  group: 'chaos',
  chaos: true,
  writes: true,
  summary: { en: 'Kill the process, like kill -9', es: 'Terminar el proceso, como kill -9' },
  description:
    'Returns 404 unless chaos is enabled and the request comes from the same machine. Without a body, this node is killed and ' +
    'the connection closes without a response. With `{"node": …}`, any node started by `npm start` can be killed. It is ' +
    `restarted after \`ms\` (default: ${faultMsByDefault}).`,
  body: { [json]: { schema: fault({ ms }) } },
  bodyOptional: true,
  answers: [done],
  errors: ofFaults,
  examples: [{ path: '/kill', status: undefined }],
};

const onlyHere = 'Returns 404 unless chaos is enabled and the request comes from the same machine.';
const anyNode = 'Works on any node started by `npm start`. A standalone node can only target itself.';

const pause: Operation = {
  id: 'pauseNode',
  method: 'POST',
  path: '/chaos/pause',
  group: 'chaos',
  chaos: true,
  writes: true,
  summary: { en: 'Pause a process (SIGSTOP)', es: 'Pausar un proceso (SIGSTOP)' },
  description: `${onlyHere} ${anyNode} The process resumes after \`ms\`.`,
  body: { [json]: { schema: fault({ ms }) } },
  answers: [done],
  errors: ofFaults,
  examples: [
    {
      path: '/chaos/pause',
      body: { type: json, text: '{"node": 65535}' },
      status: 400,
      code: 'PARAMETER_INVALID',
      detail: 'node must be the id of a node in this cluster',
    },
  ],
};

const cut: Operation = {
  id: 'cutLink',
  method: 'POST',
  path: '/chaos/cut',
  group: 'chaos',
  chaos: true,
  writes: true,
  summary: { en: 'Cut the link between two nodes', es: 'Cortar el enlace entre dos nodos' },
  description: `${onlyHere} With \`oneWay\`, only traffic from \`node\` to \`peer\` is dropped. The link is restored after \`ms\`.`,
  body: { [json]: { schema: fault({ peer: nodeId, ms, oneWay: { type: 'boolean' } }, ['peer']) } },
  answers: [done],
  errors: ofFaults,
  examples: [
    {
      path: '/chaos/cut',
      body: { type: json, text: '{"node": 65535}' },
      status: 400,
      code: 'PARAMETER_INVALID',
      detail: 'node must be the id of a node in this cluster',
    },
  ],
};

const revive: Operation = {
  id: 'reviveNode',
  method: 'POST',
  path: '/chaos/revive',
  group: 'chaos',
  chaos: true,
  writes: true,
  summary: { en: 'Restart a dead node', es: 'Reiniciar un nodo caído' },
  description: `${onlyHere} Works on nodes started by \`npm start\`.`,
  body: { [json]: { schema: fault({}) } },
  answers: [done],
  errors: ofFaults,
  examples: [
    {
      path: '/chaos/revive',
      body: { type: json, text: '{"node": 65535}' },
      status: 400,
      code: 'PARAMETER_INVALID',
      detail: 'node must be the id of a node in this cluster',
    },
  ],
};

const heal: Operation = {
  id: 'healFaults',
  method: 'POST',
  path: '/chaos/heal',
  group: 'chaos',
  chaos: true,
  writes: true,
  summary: { en: 'Heal one fault or all faults', es: 'Reparar un fallo o todos' },
  description: `${onlyHere} Without \`id\`, all faults are healed: nodes resume or restart, and links are restored.`,
  body: { [json]: { schema: { type: 'object', properties: { id: { type: 'string', maxLength: 60 } } } } },
  bodyOptional: true,
  answers: [done],
  errors: ofFaults,
  examples: [
    {
      path: '/chaos/heal',
      body: { type: json, text: '{"id": "?"}' },
      status: 400,
      code: 'PARAMETER_INVALID',
      detail: 'id must be the id of an active fault',
    },
  ],
};

export const chaosOperations: readonly Operation[] = [
  resetMetrics,
  pause,
  cut,
  revive,
  heal,
  kill, // This comes last because the examples are sent in this order.
];
