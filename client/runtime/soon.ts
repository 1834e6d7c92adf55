/** Defers work to the end of the current tick, so that the calls of one tick can share a frame. */
import type { AsyncHooks } from './asyncContext.ts';

export interface Process {
  readonly versions?: { readonly node?: string };
  nextTick(run: () => void): void;
  getBuiltinModule?(name: 'node:async_hooks'): AsyncHooks | undefined;
}

/** Other runtimes may only imitate `process`: in the Edge runtime of Next.js, `nextTick` exists but throws. Those name no version of Node. */
export function processOfNode(): Process | undefined {
  const { process: host } = globalThis as { readonly process?: Process };
  return host?.versions?.node ? host : undefined;
}

const findSoon = (): ((run: () => void) => void) => processOfNode()?.nextTick ?? queueMicrotask;

/** On Node, this waits until all promises of the tick have run. */
export const soon: (run: () => void) => void = /* @__PURE__ */ findSoon();
