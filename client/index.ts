/** The whole client, for any runtime that has `fetch`. It has no dependencies. */
import { type Connect, connectBy } from './connect.ts';
import { consumeAs } from './consumer.ts';
import { groupOf } from './group.ts';
import { lifetime } from './lifetime.ts';
import { listings } from './listings.ts';
import { randomName } from './nodes.ts';
import { serverTransport } from './request.ts';
import { openWebSocket } from './webSocket.ts';

export { json } from './codec.ts';
export { LogError, type Outcome, PermanentFailure, RetryLater } from './errors.ts';
export type * from './types.ts';

/** Creates a client for a cluster. A standard WebSocket cannot send a token, so with `auth`, `appendFrom` uses POST. */
export const connect: Connect = connectBy({
  openSocket: openWebSocket,
  transport: serverTransport,
  full: { ...listings, ...lifetime, group: groupOf, consume: consumeAs(() => `worker-${randomName().slice(0, 6)}`) },
});
