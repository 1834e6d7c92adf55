/** Creates a command's client for its target. */
import { hostname } from 'node:os';
import { connectIn, nodeRuntime } from '../../client/host.ts';
import type { Log, Options } from '../../client/node.ts';
import type { Target } from './target.ts';

/** The target's `fetch` is not passed as an option, because that would turn the WebSocket off. */
export function clientFor(
  { urls, timeoutMs, auth, fetch }: Target,
  options?: Pick<Options, 'notice' | 'fetch'>,
): Log<string> {
  const connect = connectIn(nodeRuntime, () => `${hostname()}:${process.pid}`, undefined, fetch && { send: fetch });
  return connect(urls, { timeoutMs, ...(auth && { auth }), ...options });
}
