/** The client's entry point for browsers and other runtimes. It has no dependencies. */
import { type Connect, connectBy } from './connect.ts';

export { json } from './codec.ts';
export { LogError, type Outcome } from './errors.ts';
export type * from './types.ts';

/** Creates a client for a cluster. Browsers cannot send a token with a WebSocket, so with `auth`, `appendFrom` uses POST. */
export const connect: Connect = connectBy((url, { Authorization: token }) =>
  token === undefined && 'WebSocket' in globalThis ? new WebSocket(url) : undefined,
);
