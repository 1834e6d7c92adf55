/** Lets the workers of a process hear when it waits for a job's result (deadlocks.ts). */
import type { Runtime } from '../runtime/runtime.ts';
import type { Job } from './types.ts';

/** It is called when a wait begins, and may return a function to call when that ends. */
export type WaitWatcher = (queue: string, job: Job<unknown>) => (() => void) | undefined;

export const waitWatchers = /* @__PURE__ */ new WeakMap<Runtime, Set<WaitWatcher>>();
