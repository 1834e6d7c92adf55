/** Declares a queue, which tells the nodes that its streams hold jobs. */

import { declarationLastsMs, firstTryMs, maxDeclaredQueues, redeclareAfterMs } from '../common/limits.ts';
import type { Nodes } from '../connection/nodes.ts';
import { withOneDeadline } from '../runtime/deadline.ts';
import { askLines } from '../streams/lines.ts';
import { warnUser } from '../streams/warning.ts';
import type { CallOptions } from '../types.ts';
import type { QueueBody } from '../wire.ts';
import type { QueueContext, QueueSettings, WorkerContext } from './context.ts';
import { askQueue } from './requests.ts';

/** For each client and queue, the time from which a producer declares it again. */
const nextTimes = /* @__PURE__ */ new WeakMap<Nodes, Map<string, number>>();

export const declareQueue = (
  context: QueueContext,
  options: CallOptions,
  settings: QueueBody = {},
): Promise<QueueSettings> => askQueue(context, { route: '', method: 'PUT', body: settings, expects: 'queue' }, options);

/** Lets the client's next job declare the queue again. */
export function forgetDeclaration(nodes: Nodes, queue: string): void {
  nextTimes.get(nodes)?.delete(queue);
}

/** Resolves with false, and creates nothing, if the queue has no streams. */
export async function declareIfUsed(context: QueueContext, options: CallOptions): Promise<boolean> {
  const query = new URLSearchParams({ prefix: context.layout.prefix, limit: '1', consistency: 'linearizable' });
  const streams = await askLines(context.source(), `/v1/streams?${query}`, options, 'stream');
  if (streams.length > 0) await declareQueue(context, options);
  return streams.length > 0;
}

/**
 * Runs a producer's write. A client's first one declares the queue at the same time, and so does one every few minutes. The write
 * neither waits for that nor depends on it, because the nodes also take over the jobs that were added earlier. If `declare`
 * resolves with false, a later write repeats this.
 */
export function whileDeclaring<R>(
  context: WorkerContext,
  options: CallOptions,
  write: () => Promise<R>,
  declare: (context: WorkerContext, bounds: CallOptions) => Promise<unknown> = declareQueue,
): Promise<R> {
  const source = context.source();
  const { nodes } = source;
  const { name } = context.layout;
  const times = nextTimes.get(nodes) ?? new Map<string, number>();
  const now = source.runtime.monotonicNow();
  // The comparison is false for a queue that has no time yet.
  if (now < (times.get(name) as number)) return write();
  if (times.size > maxDeclaredQueues) times.clear();
  nextTimes.set(nodes, times.set(name, now + redeclareAfterMs));
  const bounds = withOneDeadline(source, {
    signal: options.signal,
    timeoutMs: Math.min(options.timeoutMs ?? source.timeoutMs, firstTryMs),
  });
  const declaring = declare(context, bounds).then(
    (isSettled) => isSettled && times.set(name, now + declarationLastsMs),
    (error) => {
      // The write goes ahead, because its jobs can still run once the name or a group is free.
      if (error.code !== 'GROUP_DIFFERS' && error.code !== 'GROUP_LIMIT') return;
      times.set(name, Infinity);
      // A worker may have capacity for a queue that a producer has none for.
      const warning =
        error.code === 'GROUP_LIMIT'
          ? `the jobs of the queue ${name} must wait: ${error.message}. ${error.hint}`
          : `no worker can run the jobs of the queue ${name}: ${error.message}`;
      warnUser(source, warning);
    },
  );
  // The program may end as soon as its call has.
  return write().then((result) => declaring.then(() => result));
}
