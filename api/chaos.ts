/** The calls that inject faults for tests. They exist only if chaos is enabled, and only for clients on the same machine. */

import { type Call, call } from './call.ts';
import { type Body, jsonAnswer, jsonBody } from './content.ts';
import { type Example, refused, sentJson } from './examples.ts';
import type { ActiveFault } from './live/protocol.ts';
import { nodeId } from './nodeShapes.ts';
import { UnknownField } from './schema/faults.ts';
import type { Field, Fields, ValuesOf } from './schema/fields.ts';
import * as field from './schema/fields.ts';
import * as shape from './schema/shapes.ts';
import { view } from './schema/views.ts';

const faultMsByDefault = 30_000;
const faultMsMin = 100;
export const faultMsMax = 300_000;
const maxBytes = 1024;

const node = nodeId('A node of this cluster.');
const ms = field.optional(
  field.integer('How long the fault lasts, in milliseconds.', faultMsMin, faultMsMax),
  faultMsByDefault,
);

const order = <M extends Fields>(members: M): Field<ValuesOf<M>, shape.ObjectOf<M>> =>
  field.withCode('UNKNOWN_PARAMETER', field.object('', members), UnknownField);
const orderBody = <M extends Fields>(members: M): Body<ValuesOf<M>, shape.ObjectOf<M>> =>
  jsonBody(order(members), { maxBytes });

const activeFault = view<ActiveFault>()('', {
  id: shape.text(''),
  what: shape.oneOf('', ['pause', 'cut', 'killed']),
  node: nodeId(),
  peer: shape.optional(nodeId()),
  healsAtWallMs: shape.nullable(shape.number('When the fault ends automatically.')),
});
const activeFaults = shape.object('', { active: shape.list('', activeFault) });

const chaosCall = { method: 'POST', topic: 'chaos', effect: 'control', rights: ['admin'], isLocalOnly: true } as const;
const faultCall = {
  ...chaosCall,
  query: {},
  answers: [jsonAnswer(200, 'Done. The response lists the faults that are now active.', activeFaults)],
  errors: ['CHAOS_REFUSED'],
} as const;

const onlyHere = 'Returns 404 unless chaos is enabled and the request comes from the same machine.';
const anyNode = 'Works on any node started by `npm start`. A standalone node can only target itself.';

const unknownNode = (path: string, body = '{"node": 65535}'): Example =>
  refused(path, 'PARAMETER_INVALID', '"node" must be the id of a node in this cluster', {
    body: sentJson(body),
  });

export const resetMetrics = call({
  ...chaosCall,
  id: 'resetMetrics',
  path: '/metrics/reset',
  summary: { en: 'Reset the counters', es: 'Poner los contadores a cero' },
  description: onlyHere,
  answers: [jsonAnswer(200, 'The counters were reset.', shape.object('', { reset: shape.constant('', true) }))],
  errors: [],
  examples: [{ path: '/metrics/reset', status: 200, answer: { reset: true } }],
});

export const pauseNode = call({
  ...faultCall,
  id: 'pauseNode',
  path: '/chaos/pause',
  summary: { en: 'Pause a process (SIGSTOP)', es: 'Pausar un proceso (SIGSTOP)' },
  description: `${onlyHere} ${anyNode} The process resumes after \`ms\`.`,
  body: orderBody({ node, ms }),
  examples: [unknownNode('/chaos/pause')],
});

export const cutLink = call({
  ...faultCall,
  id: 'cutLink',
  path: '/chaos/cut',
  summary: { en: 'Cut the link between two nodes', es: 'Cortar el enlace entre dos nodos' },
  description: `${onlyHere} With \`oneWay\`, only traffic from \`node\` to \`peer\` is dropped. The link is restored after \`ms\`.`,
  body: orderBody({
    node,
    peer: nodeId('Another node of this cluster.'),
    ms,
    oneWay: field.optional(field.flag('Drops only the traffic from `node` to `peer`.'), false),
  }),
  examples: [unknownNode('/chaos/cut', '{"node": 65535, "peer": 8001}')],
});

export const reviveNode = call({
  ...faultCall,
  id: 'reviveNode',
  path: '/chaos/revive',
  summary: { en: 'Restart a dead node', es: 'Reiniciar un nodo caído' },
  description: `${onlyHere} Works on nodes started by \`npm start\`.`,
  body: orderBody({ node }),
  examples: [unknownNode('/chaos/revive')],
});

const faultId = field.text('The fault to heal.', {
  maxBytes: 60,
  pattern: /^[\w:>-]+$/u,
  accepted: 'the id of an active fault',
});

export const healFaults = call({
  ...faultCall,
  id: 'healFaults',
  path: '/chaos/heal',
  summary: { en: 'Heal one fault or all faults', es: 'Reparar un fallo o todos' },
  description: `${onlyHere} Without \`id\`, all faults are healed: nodes resume or restart, and links are restored.`,
  body: orderBody({ id: field.nullish(faultId) }),
  examples: [
    refused('/chaos/heal', 'PARAMETER_INVALID', '"id" must be the id of an active fault, not "?"', {
      body: sentJson('{"id": "?"}'),
    }),
  ],
});

const killOrder = orderBody({ node, ms });
/** A request without a body is about the node that gets it. */
const killBody = {
  ...killOrder,
  isOptional: true,
  parse: (bytes: Buffer) => (bytes.length === 0 ? undefined : killOrder.parse?.(bytes)),
};

export const killNode = call({
  ...faultCall,
  id: 'killNode',
  path: '/kill',
  summary: { en: 'Kill the process, like kill -9', es: 'Terminar el proceso, como kill -9' },
  description:
    `${onlyHere} Without a body, this node is killed and ` +
    'the connection closes without a response. With `{"node": …}`, any node started by `npm start` can be killed. It is ' +
    `restarted after \`ms\` (default: ${faultMsByDefault}).`,
  body: killBody,
  examples: [{ path: '/kill', status: undefined }],
});

export const chaosCalls: readonly Call[] = [
  resetMetrics,
  pauseNode,
  cutLink,
  reviveNode,
  healFaults,
  killNode, // This comes last because the examples are sent in this order.
];
