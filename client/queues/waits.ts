/** Lets the workers of a process hear when it waits for a job's result (deadlocks.ts). Only the full client has this. */
import type { Runtime } from '../runtime/runtime.ts';
import type { Job } from './types.ts';

/** It is called when a wait begins, and may return a function to call when that ends. */
export type WaitWatcher = (queue: string, job: Job<unknown>) => (() => void) | undefined;

export const waitWatchers = /* @__PURE__ */ new WeakMap<Runtime, Set<WaitWatcher>>();

/** Call it when a wait begins. It returns the function to call when that ends. */
export function noteWait(runtime: Runtime, queue: string, job: Job<unknown>): () => void {
  const ends = [...(waitWatchers.get(runtime) ?? [])].map((watcher) => watcher(queue, job));
  return () => {
    for (const end of ends) end?.();
  };
}
