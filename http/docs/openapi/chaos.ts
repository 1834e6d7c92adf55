/** Fault injection endpoints for tests. They exist only when chaos is enabled, and only for clients on the same machine. */
import { faultMsByDefault, faultMsMax, faultMsMin } from '../../chaos.ts';
import { fields, listOf, nodeId, type Schema } from './legacySchema.ts';
import { type Example, jsonAnswer, jsonBody, jsonContent, type Operation, refused } from './vocabulary.ts';

const ms: Schema = { type: 'integer', minimum: faultMsMin, maximum: faultMsMax, default: faultMsByDefault };

const onlyHere = 'Returns 404 unless chaos is enabled and the request comes from the same machine.';
const anyNode = 'Works on any node started by `npm start`. A standalone node can only target itself.';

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

const activeFault: Schema = {
  type: 'object',
  properties: {
    id: { type: 'string' },
    what: { type: 'string', enum: ['pause', 'cut', 'killed'] },
    node: nodeId,
    peer: nodeId,
    healsAtWallMs: { type: ['number', 'null'], description: 'When the fault ends automatically.' },
  },
  required: ['id', 'what', 'node', 'healsAtWallMs'],
};
const done = jsonAnswer(
  200,
  'Done. The response lists the faults that are now active.',
  fields({ active: listOf(activeFault) }),
);

const chaosCall = { method: 'POST', group: 'chaos', chaos: true, writes: true } as const;
const faultCall = { ...chaosCall, answers: [done], errors: ofFaults };
const unknownNode = (path: string): Example =>
  refused(path, 'PARAMETER_INVALID', 'node must be the id of a node in this cluster', {
    body: jsonBody('{"node": 65535}'),
  });

const resetMetrics: Operation = {
  ...chaosCall,
  id: 'resetMetrics',
  path: '/metrics/reset',
  summary: { en: 'Reset the counters', es: 'Poner los contadores a cero' },
  description: onlyHere,
  answers: [jsonAnswer(200, 'The counters were reset.', fields({ reset: { const: true } }))],
  errors: ['NOT_FOUND'],
  examples: [{ path: '/metrics/reset', status: 200, answer: { reset: true } }],
};

const kill: Operation = {
  ...faultCall,
  id: 'killNode',
  path: '/kill',
  summary: { en: 'Kill the process, like kill -9', es: 'Terminar el proceso, como kill -9' },
  description:
    `${onlyHere} Without a body, this node is killed and ` +
    'the connection closes without a response. With `{"node": …}`, any node started by `npm start` can be killed. It is ' +
    `restarted after \`ms\` (default: ${faultMsByDefault}).`,
  body: jsonContent(fields({ node: nodeId }, { ms })),
  bodyOptional: true,
  examples: [{ path: '/kill', status: undefined }],
};

const pause: Operation = {
  ...faultCall,
  id: 'pauseNode',
  path: '/chaos/pause',
  summary: { en: 'Pause a process (SIGSTOP)', es: 'Pausar un proceso (SIGSTOP)' },
  description: `${onlyHere} ${anyNode} The process resumes after \`ms\`.`,
  body: jsonContent(fields({ node: nodeId }, { ms })),
  examples: [unknownNode('/chaos/pause')],
};

const cut: Operation = {
  ...faultCall,
  id: 'cutLink',
  path: '/chaos/cut',
  summary: { en: 'Cut the link between two nodes', es: 'Cortar el enlace entre dos nodos' },
  description: `${onlyHere} With \`oneWay\`, only traffic from \`node\` to \`peer\` is dropped. The link is restored after \`ms\`.`,
  body: jsonContent(fields({ node: nodeId, peer: nodeId }, { ms, oneWay: { type: 'boolean' } })),
  examples: [unknownNode('/chaos/cut')],
};

const revive: Operation = {
  ...faultCall,
  id: 'reviveNode',
  path: '/chaos/revive',
  summary: { en: 'Restart a dead node', es: 'Reiniciar un nodo caído' },
  description: `${onlyHere} Works on nodes started by \`npm start\`.`,
  body: jsonContent(fields({ node: nodeId })),
  examples: [unknownNode('/chaos/revive')],
};

const heal: Operation = {
  ...faultCall,
  id: 'healFaults',
  path: '/chaos/heal',
  summary: { en: 'Heal one fault or all faults', es: 'Reparar un fallo o todos' },
  description: `${onlyHere} Without \`id\`, all faults are healed: nodes resume or restart, and links are restored.`,
  body: jsonContent({ type: 'object', properties: { id: { type: 'string', maxLength: 60 } } }),
  bodyOptional: true,
  examples: [
    refused('/chaos/heal', 'PARAMETER_INVALID', 'id must be the id of an active fault', {
      body: jsonBody('{"id": "?"}'),
    }),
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
