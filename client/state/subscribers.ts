/** The subscribers of a replica, and how they learn that it has failed. */
import type { Runtime } from '../runtime/runtime.ts';
import { whenAborted } from '../runtime/waiting.ts';

/** `ended` aborts when the replica is closed or fails. The state of a failed one is out of date, so nobody may go on using it. */
export function throwIfFailed(ended: AbortSignal): void {
  if (ended.aborted && ended.reason.code !== 'CLOSED') throw ended.reason;
}

export class Subscribers<S> {
  readonly #runtime: Runtime;
  readonly #ended: AbortSignal;
  readonly #all = new Set<(state: S) => void>();

  constructor(runtime: Runtime, ended: AbortSignal) {
    this.#runtime = runtime;
    this.#ended = ended;
  }

  /** Without `failed`, a failure is an uncaught error, like an `error` event without a listener. */
  add(changed: (state: S) => void, failed?: (error: Error) => void): () => void {
    const ended = this.#ended;
    const inContext = this.#runtime.captureContext();
    // Callbacks run in microtasks of their own, so that one that throws cannot disturb the replica.
    const later = (call: () => void): void => queueMicrotask(() => this.#all.has(subscriber) && inContext(call));
    const subscriber = (state: S): void => later(() => changed(state));
    const onEnd = (): void => (failed && ended.reason.code !== 'CLOSED' ? failed(ended.reason) : throwIfFailed(ended));
    const unsubscribe = whenAborted(ended, () => later(onEnd));
    this.#all.add(subscriber);
    return () => {
      this.#all.delete(subscriber);
      unsubscribe();
    };
  }

  /** `stateOf` is called only if there is a subscriber. */
  notify(stateOf: () => S): void {
    for (const subscriber of this.#all) subscriber(stateOf());
  }
}
