/**
 * Controls the async context, in which `AsyncLocalStorage` and tracers keep a request's user or span (R120, R121).
 *
 * Left alone, a context flows into whatever a call sets off: a worker that it wakes, a batch that it opens, or a socket. So code that runs
 * for somebody else first enters the context that it belongs to. An `await` needs no such care, because it resumes in its own context.
 */
import { isWorker } from './cloudflare.ts';

/** Calls back at once, in a certain context. What the callback changes with `enterWith` does not reach the caller, or the next callback. */
export type InContext = <R>(callback: () => R) => R;

/** Takes the name of a stream or a prefix. The read must wait for the promise, if there is one, and must fail if this throws. */
export type BeforeRead = (name: string) => Promise<unknown> | undefined;

interface Storage<Value> {
  run<R>(value: Value, callback: () => R): R;
  getStore(): Value | undefined;
}

export interface AsyncContexts {
  /** Returns the function that runs callbacks in the context that is current now. */
  captureContext(): InContext;
  /** Runs what several callers share in the context of none. No API gives an empty context, so it is the one that has loaded the library. */
  readonly detached: InContext;
  /** Tells a consumer of the reads that its handler makes (../workers/ownResults.ts). A platform without async contexts lacks it. */
  readonly handlerReads?: Storage<BeforeRead> | undefined;
}

/** The part of `node:async_hooks` that we use. Unlike `createHook`, it does not slow down promises. */
export interface AsyncHooks {
  readonly AsyncResource: new (type: string) => { runInAsyncScope<R>(callback: () => R): R };
  readonly AsyncLocalStorage: new () => Storage<BeforeRead>;
}

export function contextsOf({ AsyncResource, AsyncLocalStorage }: AsyncHooks): AsyncContexts {
  const capture = (): InContext => {
    const captured = new AsyncResource('distributed-log');
    return (callback) => captured.runInAsyncScope(callback);
  };
  const detached = capture();
  return {
    captureContext: isWorker ? () => whileUsable(capture(), detached) : capture,
    detached,
    handlerReads: new AsyncLocalStorage(),
  };
}

/** Ties an application's callback to the context in which it is being registered. */
export function bindContext<Args extends unknown[], R>(
  contexts: AsyncContexts,
  callback: (...args: Args) => R,
): (...args: Args) => R {
  const inContext = contexts.captureContext();
  return (...args) => inContext(() => callback(...args));
}

/** A Cloudflare Worker refuses to enter the context of another request. */
const whileUsable =
  (inContext: InContext, otherwise: InContext): InContext =>
  (callback) => {
    try {
      inContext(() => {});
    } catch {
      return otherwise(callback);
    }
    return inContext(callback);
  };
