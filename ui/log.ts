/** The full client, connected to the node that serves this page. It uses the session cookie. Import it from lazy chunks only. */

import { type AppendOptions, connect, type Log } from '../client/index.ts';
import { type CallInput, call, keyFor, type StreamSource, sourceOf } from '../client/raw.ts';
import type { Route, RouteAnswer } from '../client/wire.ts';
import { fetchInSession, nodeUrl } from './api.ts';

export const log: Log<string> = connect(nodeUrl, { fetch: fetchInSession });

/** The library repeats the call with its idempotency key. So it outlasts a change of leader, is done once, and has its true result. */
export function write<R extends Route>(
  route: R,
  input: CallInput<R>,
  { key, ...options }: AppendOptions = {},
): Promise<RouteAnswer<R>> {
  const source = sourceOf<StreamSource>(log.session()); // An older session would refuse a log that has been replaced.
  return call<R>(source, route, { ...input, key: keyFor(source, key) }, options);
}
