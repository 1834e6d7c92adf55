/** The client for programs on Node, where WebSockets need a package and can have headers. */
import { type Connect, connectBy } from './connect.ts';
import { openSocket } from './nodeSocket.ts';

export { json } from './codec.ts';
export { LogError, type Outcome } from './errors.ts';
export type * from './types.ts';

export const connect: Connect = connectBy(openSocket);
