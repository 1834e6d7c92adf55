/** The client's entry point for Node. Its WebSockets come from the `ws` package and can carry headers. */
import { hostname } from 'node:os';
import { type Connect, connectBy } from './connect.ts';
import { consumeAs } from './consumer.ts';
import { groupOf } from './group.ts';
import { lifetime } from './lifetime.ts';
import { listings } from './listings.ts';
import { openSocket } from './nodeSocket.ts';
import { serverTransport } from './request.ts';

export { json } from './codec.ts';
export { LogError, type Outcome, PermanentFailure, RetryLater } from './errors.ts';
export type * from './types.ts';

/** Creates a client for a cluster. */
export const connect: Connect = connectBy({
  openSocket,
  transport: serverTransport,
  full: { ...listings, ...lifetime, group: groupOf, consume: consumeAs(() => `${hostname()}:${process.pid}`) },
});
