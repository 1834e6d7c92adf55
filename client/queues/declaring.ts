/** Declares a queue, which tells the nodes that its streams hold jobs. */

import { declarationLastsMs, firstTryMs, maxDeclaredQueues, redeclareAfterMs } from '../common/limits.ts';
import type { Nodes } from '../connection/nodes.ts';
import { withOneDeadline } from '../runtime/deadline.ts';
import { askLines } from '../streams/lines.ts';
import type { CallOptions } from '../types.ts';
import type { QueueBody } from '../wire.ts';
import type { QueueContext, QueueSettings, WorkerContext } from './context.ts';
import { askQueue } from './requests.ts';

/** For each client, and each queue with its limits, the time from which a producer declares it again. */
const nextTimes = /* @__PURE__ */ new WeakMap<Nodes, Map<string, number>>();

export const declareQueue = (
  context: QueueContext,
  options: CallOptions,
  settings: QueueBody = {},
): Promise<QueueSettings> => askQueue(context, 'PUT /v1/queues/:name', { body: settings, expects: 'queue' }, options);

/** Also raises the queue's limits to the producer's `keepFinished`, unless a worker of the same handle sets them. */
export function declareAsProducer(context: QueueContext, options: CallOptions): Promise<unknown> {
  const minimum = context.ownJobs ? undefined : context.keepFinished;
  return declareQueue(context, options, minimum && { keep_at_least: minimum });
}

/** Lets the client's next job declare its queue again. */
export const forgetDeclarations = (nodes: Nodes): boolean => nextTimes.delete(nodes);

/** Resolves with false, and creates nothing, if the queue has no streams. */
export async function declareIfUsed(context: QueueContext, options: CallOptions): Promise<boolean> {
  const query = { prefix: context.layout.prefix, limit: 1, consistency: 'linearizable' } as const;
  const streams = await askLines(context.source(), 'GET /v1/streams', { query, names: ['stream'] }, options);
  if (streams.length > 0) await declareQueue(context, options);
  return streams.length > 0;
}

/**
 * Runs a write that does not declare all that its queue needs: a schedule, or a job with `keepFinished`. A client's first one declares
 * the queue at the same time, and so does one every few minutes. The write does not depend on that, because the nodes also take over the
 * jobs that were added earlier. If the declaration fails, a later write repeats it.
 */
export function whileDeclaring<R>(
  context: WorkerContext,
  options: CallOptions,
  write: () => Promise<R>,
  declare: (context: WorkerContext, bounds: CallOptions) => Promise<unknown> = declareAsProducer,
): Promise<R> {
  const source = context.source();
  const { nodes } = source;
  const { name } = context.layout;
  const { keepFinished } = context;
  const key = keepFinished ? `${name} ${keepFinished.seconds} ${keepFinished.count}` : name;
  const times = nextTimes.get(nodes) ?? new Map<string, number>();
  const now = source.runtime.monotonicNow();
  // The comparison is false for a queue that has no time yet.
  if (now < (times.get(key) as number)) return write();
  if (times.size > maxDeclaredQueues) times.clear();
  nextTimes.set(nodes, times.set(key, now + redeclareAfterMs));
  const bounds = withOneDeadline(source, {
    signal: options.signal,
    timeoutMs: Math.min(options.timeoutMs ?? source.timeoutMs, firstTryMs),
  });
  const lacksLimits = declare(context, bounds).then(
    () => void times.set(key, now + declarationLastsMs),
    () => !!keepFinished,
  );
  // The program may end as soon as its call has.
  return write().then(async (result) => {
    // An outage that the write has outlasted must not cost its job the limits.
    try {
      if (await lacksLimits)
        await declare(context, withOneDeadline(source, { signal: options.signal, timeoutMs: firstTryMs }));
    } catch {
      // The job has been added, even if the client has been closed meanwhile.
    }
    return result;
  });
}
