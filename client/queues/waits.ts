/** Waits for a job's result in a process that may have workers, which must be notified (working/deadlocks.ts). Only the full client has this. */
import type { Runtime } from '../runtime/runtime.ts';
import { waitUntilFinished } from '../streams/waits.ts';
import type { CallOptions } from '../types.ts';
import type { QueueContext } from './context.ts';
import type { Ending } from './ending.ts';
import { outcomeOf } from './outcomes.ts';
import type { Job } from './types.ts';

/** It is called when a wait begins, and may return a function to call when that ends. */
export type WaitWatcher = (queue: string, job: Job<unknown>) => (() => void) | undefined;

export const waitWatchers = /* @__PURE__ */ new WeakMap<Runtime, Set<WaitWatcher>>();

/** Waits for a job's outcome. The watchers are notified of the wait, and a job that has just been added may get its outcome from a worker here. */
export function waitAmongWorkers(
  context: QueueContext,
  job: Job<unknown>,
  options: CallOptions,
  consistency: 'session' | 'linearizable',
): Promise<Ending> {
  const source = context.source();
  const { runtime } = source;
  const stream = context.layout.streamOf(job.id);
  const ends = [...(waitWatchers.get(runtime) ?? [])].map((watcher) => watcher(context.layout.name, job));
  const own = consistency === 'session' ? context.ownJobs?.waitFor(source, stream) : undefined;
  const wait = async (bounds: CallOptions): Promise<Ending> =>
    (own && (await own(bounds))) ?? outcomeOf(context, job.id, bounds, consistency);
  return waitUntilFinished(runtime, stream, options, wait).finally(() => {
    for (const end of ends) end?.();
  });
}
