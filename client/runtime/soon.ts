/** Defers work to the end of the current tick, so that the calls of one tick can share a frame. */
interface Process {
  readonly versions?: { readonly node?: string };
  nextTick(run: () => void): void;
}
const { process: host } = globalThis as { readonly process?: Process };

/** Other runtimes may only imitate `process`: in the Edge runtime of Next.js, `nextTick` exists but throws. Those name no version of Node. */
export const isNode = !!host?.versions?.node;

/** On Node, this waits until all promises of the tick have run. */
export const soon: (run: () => void) => void = isNode && host ? host.nextTick : queueMicrotask;
