/** The whole client, for any runtime that has `fetch`. It has no dependencies. */
import type { Connect } from './connect.ts';
import { connectIn } from './full.ts';
import { randomName, standardRuntime } from './runtime/runtime.ts';

export { json } from './codec.ts';
export { LogError, type Outcome } from './errors.ts';
export { PermanentFailure, RetryLater } from './handlerErrors.ts';
export type * from './types.ts';

/** Creates a client for a cluster. A standard WebSocket cannot send a token, so with `auth`, `appendFrom` uses POST. */
export const connect: Connect = connectIn(standardRuntime, () => `worker-${randomName(standardRuntime).slice(0, 6)}`);
