/** What the parts of a mounted dashboard share. */
import type { IncomingMessage } from 'node:http';
import type { Server } from 'node:net';
import type { Upstream } from './upstream.ts';

export interface Mount {
  readonly upstream: Upstream;
  /** It has no final slash, so it is empty at the root. */
  readonly basePath: string;
  readonly readOnly: boolean;
}

/** Node sets this property, but its types leave it out. */
export const serverOf = ({ socket }: IncomingMessage): Server | undefined => (socket as { server?: Server }).server;
