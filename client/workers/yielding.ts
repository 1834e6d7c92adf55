/** Handlers that never wait would starve the event loop, and with it the renewals. So a worker lets the loop run now and then. */
import type { Runtime } from '../runtime/runtime.ts';
import { sleep } from '../runtime/waiting.ts';

const yieldEveryMs = 20;

export class Yielding {
  readonly #runtime: Runtime;
  #loopRanAt = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  readonly noteLoopRan = (): void => {
    this.#loopRanAt = this.#runtime.monotonicNow();
  };

  /** Returns a promise to wait for if the event loop may not have run for a while. */
  ifDue(): Promise<void> | undefined {
    if (this.#runtime.monotonicNow() < this.#loopRanAt + yieldEveryMs) return undefined;
    return sleep(this.#runtime, 0).then(this.noteLoopRan);
  }
}
