/** The WebSockets for calls, for the dashboard and for inspectors. The dashboard's protocol is defined in http/live/protocol.ts. */
import type { Operation } from './vocabulary.ts';

const opened = {
  status: 101,
  description: 'The WebSocket is open.',
  headers: ['Upgrade', 'Sec-WebSocket-Accept'],
} as const;

const live: Operation = {
  id: 'watchLive',
  method: 'GET',
  path: '/live',
  group: 'node',
  summary: { en: 'The dashboard feed', es: 'La fuente de datos del panel' },
  description:
    "A WebSocket (RFC 6455, version 13) that streams each node's view of the cluster, at most ten times per second. The " +
    'client subscribes with a message like `{"type":"want","everyMs":100,"trace":false,"actors":false,"oneOf":1}`. The node ' +
    'sends one `hello`, then `tick` messages. The format is versioned and may change between releases.',
  answers: [opened],
  errors: ['UPGRADE_REQUIRED', 'TOO_MANY_VIEWERS', 'FOREIGN_ORIGIN'],
  examples: [{ path: '/live', status: 426, code: 'UPGRADE_REQUIRED' }],
};

const inspect: Operation = {
  id: 'inspectActors',
  method: 'GET',
  path: '/inspect',
  group: 'node',
  summary: { en: 'Stream actor events and states', es: 'Seguir los eventos y estados de los actores' },
  description:
    'A WebSocket that uses the protocol of the Stately inspector. Returns 404 unless the node was started with INSPECT=all ' +
    'and the request comes from the same machine.',
  answers: [opened],
  errors: ['UPGRADE_REQUIRED', 'TOO_MANY_VIEWERS', 'FOREIGN_ORIGIN', 'NOT_FOUND'],
  examples: [{ path: '/inspect', status: 404, code: 'NOT_FOUND' }],
};

export const socketOperation: Operation = {
  id: 'openSocket',
  method: 'GET',
  path: '/v1/socket',
  group: 'streams',
  summary: { en: 'Make many calls over one connection', es: 'Hacer muchas llamadas por una sola conexión' },
  description:
    'A WebSocket that carries appends, reads and deletions of streams, and the calls to a group. A frame holds records, separated ' +
    'by U+001E. Each is a line such as `{"id":1,"method":"POST","path":"/v1/append","headers":{}}` and a body, and is answered ' +
    'by a line such as `{"id":1,"status":200,"headers":{}}` and a body. Each call carries its own token. With `keys`, one call ' +
    'carries several independent appends or acknowledgements. See docs/socket.md.',
  answers: [opened],
  errors: ['UPGRADE_REQUIRED', 'FOREIGN_ORIGIN'],
  examples: [{ path: '/v1/socket', status: 426, code: 'UPGRADE_REQUIRED' }],
};

export const liveOperations: readonly Operation[] = [live, inspect];
