/** The WebSockets for calls, for the dashboard and for inspectors. The dashboard's protocol is defined in api/live/protocol.ts. */
import { call } from './call.ts';
import { otherAnswer } from './content.ts';

const opening = {
  method: 'GET',
  effect: 'read',
  isWebSocket: true,
  answers: [otherAnswer(101, 'The WebSocket is open.', undefined, 'Upgrade', 'Sec-WebSocket-Accept')],
} as const;

export const openSocket = call({
  ...opening,
  id: 'openSocket',
  path: '/v1/socket',
  topic: 'streams',
  summary: { en: 'Make many calls over one connection', es: 'Hacer muchas llamadas por una sola conexión' },
  description:
    'A WebSocket that carries appends, reads and deletions of streams, and the calls to a group. A frame holds records, separated ' +
    'by U+001E. Each is a line such as `{"id":1,"method":"POST","path":"/v1/append","headers":{}}` and a body, and is answered ' +
    'by a line such as `{"id":1,"status":200,"headers":{}}` and a body. Each call carries its own token. With `keys`, one call ' +
    'carries several independent appends or acknowledgements. See docs/socket.md.',
  rights: 'none', // Each call on the socket is checked by itself.
  errors: ['NODE_SICK'], // Only the calls on a socket get this error.
  examples: [{ path: '/v1/socket', status: 426, code: 'UPGRADE_REQUIRED' }],
});

export const watchLive = call({
  ...opening,
  id: 'watchLive',
  path: '/live',
  topic: 'node',
  summary: { en: 'The dashboard feed', es: 'La fuente de datos del panel' },
  description:
    "A WebSocket (RFC 6455, version 13) that streams each node's view of the cluster, at most ten times per second. The " +
    'client subscribes with a message like `{"type":"want","everyMs":100,"trace":false,"actors":false,"oneOf":1}`. The node ' +
    'sends one `hello`, then `tick` messages. The format is versioned and may change between releases.',
  rights: ['read'],
  errors: ['TOO_MANY_VIEWERS'],
  examples: [{ path: '/live', status: 426, code: 'UPGRADE_REQUIRED' }],
});

export const inspectActors = call({
  ...opening,
  id: 'inspectActors',
  path: '/inspect',
  topic: 'node',
  summary: { en: 'Stream actor events and states', es: 'Seguir los eventos y estados de los actores' },
  description:
    'A WebSocket that uses the protocol of the Stately inspector. Returns 404 unless the node was started with INSPECT=all ' +
    'and the request comes from the same machine.',
  rights: ['read'],
  isLocalOnly: true,
  errors: ['TOO_MANY_VIEWERS'],
  examples: [{ path: '/inspect', status: 404, code: 'NOT_FOUND' }],
});
