/**
 * The calls below `Log`, for the command and the dashboard, and the raw mode, in which the command reads values as they were
 * stored. It is not part of the public API.
 */

import { Nodes } from './connection/nodes.ts';
import { serverTransport, type Transport } from './connection/request.ts';
import { SessionPosition } from './connection/sessionPosition.ts';
import { newUnreached } from './connection/unreachedNodes.ts';
import { standardRuntime as runtime } from './runtime/runtime.ts';
import type { StreamSource } from './streams/calls.ts';
import type { Options } from './types.ts';
import { visible } from './values/visible.ts';

export { InvalidAnswer } from './common/errors.ts';
export { Attempts } from './connection/attempts.ts';
export { type CallInput, call } from './connection/call.ts';
export { objectIn } from './connection/failure.ts';
export type { Call, Reply } from './connection/request.ts';
export { ask } from './connection/retries.ts';
export { buildRequest } from './connection/routes.ts';
export { SessionPosition } from './connection/sessionPosition.ts';
export { sourceOf } from './copies.ts';
export { Deadline } from './runtime/deadline.ts';
export { standardRuntime } from './runtime/runtime.ts';
export { onAbort, sleep, within } from './runtime/waiting.ts';
export {
  deleteStream,
  isMissing,
  keyFor,
  type StreamSource,
  truncateStream,
} from './streams/calls.ts';
export { askLines } from './streams/lines.ts';
export { listings } from './streams/listings.ts';
export { readPages, readStream } from './streams/reader.ts';
export type { Lease } from './wire.ts';
export { GroupCalls } from './workers/groupCalls.ts';

export interface RawOptions extends Options {
  readonly timeoutMs: number;
  /** A node serves reads from what it has, without asking the leader. */
  readonly isStale: boolean;
  /** Whether a read restarts its stream's time to live. */
  readonly touches: boolean;
  /** Parses a response that holds values, so that they stay as they were stored. */
  parse(text: string): unknown;
}

/** The command repeats a write after a 301 or 302 too, if only the address differs. */
const keepingMethod =
  (send: typeof fetch): typeof fetch =>
  async (url, init) => {
    const response = await send(url, init);
    const { pathname, search } = new URL(`${url}`);
    const { status, headers, body } = response;
    const isMoved = (status === 301 || status === 302) && headers.get('Location')?.endsWith(pathname + search);
    return isMoved ? new Response(body, { status: 307, headers }) : response;
  };

/** The mode is a layer around the transport, so it adds nothing to the bundle for browsers. */
const rawTransport = ({ isStale, touches }: RawOptions): Transport => ({
  ...serverTransport,
  request: async (send, url, outgoing) => {
    const target = new URL(url);
    const query = target.searchParams;
    if (isStale && query.has('timeout') && outgoing.body === undefined) query.set('consistency', 'session');
    if (!touches && query.has('envelope')) query.set('touch', 'false');
    return serverTransport.request(keepingMethod(send), target.href, outgoing);
  },
});

/** A session for the calls to streams and groups. It is never closed, so each call needs a signal. */
export const rawSource = (urls: readonly string[], options: RawOptions): StreamSource => ({
  runtime,
  nodes: new Nodes(urls, options, { runtime, transport: rawTransport(options), newUnreached, escape: visible }),
  memory: new SessionPosition(options.bookmark),
  timeoutMs: options.timeoutMs,
  parse: options.parse,
  closing: new AbortController().signal,
  busy: new Set(),
});
