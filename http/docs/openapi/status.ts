/** The operations that report a node's own status. */
import { query } from './parameters.ts';
import { schema } from './schemas.ts';
import { jsonAnswer, type Operation, text } from './vocabulary.ts';

const health: Operation = {
  id: 'getHealth',
  method: 'GET',
  path: '/health',
  group: 'node',
  summary: { en: 'Check health', es: 'Comprobar el estado del nodo' },
  description:
    'Checks that this node is serving and knows the leader. A 503 response gives the reason, and what to do if an operator is needed.',
  answers: [
    jsonAnswer(200, 'The node is serving and knows the leader.', schema('Healthy'), 'Lamport-Time', 'Log-Id'),
    jsonAnswer(503, 'The node is not serving, or knows no leader.', schema('Unhealthy')),
  ],
  errors: [],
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
      },
    },
  ],
};

const live: Operation = {
  id: 'getLive',
  method: 'GET',
  path: '/health/live',
  group: 'node',
  summary: { en: 'Check liveness, for load balancers', es: 'Comprobar la disponibilidad, para balanceadores' },
  description: 'Succeeds even without a leader, because committed messages can still be read.',
  answers: [
    jsonAnswer(200, 'The node can serve reads.', schema('Live')),
    jsonAnswer(503, 'The node is still starting.', schema('NotLive')),
  ],
  errors: [],
  examples: [{ path: '/health/live', status: 200, answer: { status: 'live', node_id: 8001 } }],
};

const ready: Operation = {
  id: 'getReady',
  method: 'GET',
  path: '/health/ready',
  group: 'node',
  summary: { en: 'Check readiness, for Kubernetes', es: 'Comprobar si el nodo está listo, para Kubernetes' },
  description: 'Succeeds once the node votes and has caught up with the leader, and from then on until the node stops.',
  parameters: [
    query(
      'leader',
      { type: 'string', enum: ['required'] },
      'Also fail from when the node loses its leader until it has caught up again.',
    ),
  ],
  answers: [
    jsonAnswer(200, 'The node is ready.', schema('Ready')),
    jsonAnswer(503, 'The node is not ready.', schema('NotReady')),
  ],
  errors: ['PARAMETER_INVALID'],
  examples: [{ path: '/health/ready', status: 200, answer: { status: 'ready', node_id: 8001 } }],
};

const leader: Operation = {
  id: 'getLeader',
  method: 'GET',
  path: '/leader',
  group: 'node',
  summary: { en: 'Get the leader', es: 'Consultar el líder' },
  description: 'Returns the leader, as far as this node knows.',
  answers: [jsonAnswer(200, "The leader's id, or null.", schema('LeaderId'))],
  errors: [],
  examples: [{ path: '/leader', status: 200, answer: 8003 }],
};

const state: Operation = {
  id: 'getState',
  method: 'GET',
  path: '/state',
  group: 'node',
  summary: { en: 'Get the node and leader ids as text', es: 'Obtener los ids del nodo y del líder como texto' },
  description: "Returns two words: this node's id, then the leader's id or `none`.",
  answers: [
    {
      status: 200,
      description: 'One line.',
      content: { [text]: { schema: { type: 'string', pattern: '^\\d+ (\\d+|none)\\n$' } } },
    },
  ],
  errors: [],
  examples: [{ path: '/state', status: 200, type: text, answer: '8001 8003\n' }],
};

const lamportTime: Operation = {
  id: 'getLamportTime',
  method: 'GET',
  path: '/lamport_time',
  group: 'node',
  summary: { en: "Get the node's Lamport clock", es: 'Consultar el reloj de Lamport del nodo' },
  description: 'The clock also advances on events other than messages.',
  answers: [jsonAnswer(200, 'The current Lamport time.', schema('LamportTime'))],
  errors: [],
  examples: [{ path: '/lamport_time', status: 200, answer: { time: 191 } }],
};

export const statusOperations: readonly Operation[] = [health, live, ready, leader, state, lamportTime];
