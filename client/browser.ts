/** The client's entry point for web pages. To stay small, it leaves out workers and listings, which pages rarely need. index.ts has them. */
import { type Connect, connectBy } from './connect.ts';
import { browserTransport } from './connection/request.ts';
import { pageRuntime } from './runtime/runtime.ts';

export { json } from './codec.ts';
export { LogError, type Outcome } from './errors.ts';
export type * from './types.ts';

/** Creates a client for a cluster. Browsers cannot send a token with a WebSocket, so with `auth`, `appendFrom` uses POST. */
export const connect: Connect = connectBy({ runtime: pageRuntime, transport: browserTransport });
