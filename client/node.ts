/** The client's entry point for Node. Its WebSockets come from the `ws` package and can carry headers. */
import { hostname } from 'node:os';
import type { Connect } from './connect.ts';
import { connectIn } from './full.ts';
import { nodeRuntime } from './runtime/nodeRuntime.ts';

export { json } from './codec.ts';
export { LogError, type Outcome } from './errors.ts';
export { PermanentFailure, RetryLater } from './handlerErrors.ts';
export type * from './types.ts';

/** Creates a client for a cluster. */
export const connect: Connect = connectIn(nodeRuntime, () => `${hostname()}:${process.pid}`);
