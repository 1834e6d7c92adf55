/** Runs an application's callbacks, such as `onDone`. They hold up no job, but a client that closes gives them time to finish. */
import type { Runtime } from '../runtime/runtime.ts';
import { type Signal, within } from '../runtime/waiting.ts';
import type { StreamSource } from '../streams/calls.ts';
import { readable } from './reasons.ts';

/** A callback may itself be waiting for `close()`, so that must not wait for it long. */
const maxWaitMs = 2_000;

const ofClient = new WeakMap<StreamSource['busy'], Callbacks>();

export class Callbacks {
  readonly #runtime: Runtime;
  readonly #pending = new Set<Promise<void>>();

  private constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  static of({ runtime, busy }: Pick<StreamSource, 'runtime' | 'busy'>): Callbacks {
    const callbacks = ofClient.get(busy) ?? new Callbacks(runtime);
    ofClient.set(busy, callbacks);
    return callbacks;
  }

  get areDone(): boolean {
    return this.#pending.size === 0;
  }

  run(callback: () => unknown, report: (error: unknown) => void): void {
    const running: Promise<void> = (async () => callback())()
      .then(
        () => {},
        (error) => report(readable(error)),
      )
      .finally(() => this.#pending.delete(running));
    this.#pending.add(running);
  }

  async wait(ms: number, signal: Signal | undefined): Promise<void> {
    if (!this.areDone) await within(this.#runtime, Math.min(ms, maxWaitMs), Promise.allSettled(this.#pending), signal);
  }
}
