/** Warns a producer if its queue cannot be declared. The write goes ahead, because its jobs can still run once the name or a group is free. */

import type { LogError } from '../common/errors.ts';
import type { Nodes } from '../connection/nodes.ts';
import type { StreamSource } from '../streams/calls.ts';
import { warnUser } from '../streams/warning.ts';

const warnedQueues = /* @__PURE__ */ new WeakMap<Nodes, Set<string>>();

/** Returns false for any other error. */
export function warnIfUndeclared(source: StreamSource, name: string, { code, message, hint }: LogError): boolean {
  if (code !== 'GROUP_DIFFERS' && code !== 'GROUP_LIMIT') return false;
  const warned = warnedQueues.get(source.nodes) ?? new Set<string>();
  // A worker may have capacity for a queue that a producer has none for.
  const warning =
    code === 'GROUP_LIMIT'
      ? `the jobs of the queue ${name} must wait: ${message}. ${hint}`
      : `no worker can run the jobs of the queue ${name}: ${message}`;
  if (!warned.has(name)) warnUser(source, warning);
  warnedQueues.set(source.nodes, warned.add(name));
  return true;
}
