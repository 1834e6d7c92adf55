/**
 * The test's side of the kit's worker thread (threadMain.ts).
 *
 * Test runners fake the global timers and those of `node:timers`, possibly before the kit is imported. A worker thread has its own,
 * and its messages arrive without any timer. So the nodes run there, and the clients get their timers from there too.
 *
 * All test logs share one thread, because loading the node's code takes much longer than starting a node. The thread keeps the
 * program alive only while a call or a foreground timer is pending.
 */
import { nodeRuntime } from '../client/host.ts';
import { programFile } from '../server/packageFile.ts';
import { Thread } from '../server/thread/thread.ts';
import type { KitCalls } from './threadMain.ts';

/** Jest loads the kit anew for each test file, so threads would pile up in its processes if idle ones did not end. */
const idleMs = 5_000;
/** If the thread takes longer to load, or fails to, the import goes on and leaves the rest to `testLog()`. */
const maxLoadWaitMs = 5_000;

class KitThread {
  readonly thread: Thread<KitCalls, unknown>;
  /** The thread sets this to 1 when it has loaded its code. */
  readonly #loaded = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  #lastTimerId = 0;
  #cancelIdleTimer: () => void;

  constructor() {
    this.thread = new Thread(programFile('testing/threadEntry.ts'), {
      workerData: this.#loaded,
      onNotice: (uncaught) => {
        throw uncaught;
      },
      onFailure: () => this.#retire(),
      onBusy: (isBusy) => {
        if (isBusy) this.#cancelIdleTimer();
        else this.#cancelIdleTimer = this.#setIdleTimer();
      },
    });
    this.#cancelIdleTimer = this.#setIdleTimer();
  }

  blockUntilLoaded(): void {
    Atomics.wait(this.#loaded, 0, 0, maxLoadWaitMs);
  }

  setTimer(ms: number, callback: () => void, isBackground: boolean): () => void {
    const id = ++this.#lastTimerId;
    const stopWaiting = this.thread.begin('setTimer', [id, ms], { resolve: () => callback() }, isBackground);
    return () => {
      if (stopWaiting()) this.thread.begin('clearTimer', [id], { resolve: () => {} }, true);
    };
  }

  #setIdleTimer(): () => void {
    return this.setTimer(idleMs, () => this.#retire(), true);
  }

  #retire(): void {
    if (current === this) current = undefined;
    void this.thread.end();
  }
}

let current: KitThread | undefined;
const kit = (): KitThread => (current ??= nodeRuntime.detached(() => new KitThread()));
// Loading is part of the import, where it counts towards no test's timeout. A top-level await would break `require`.
kit().blockUntilLoaded();

export const callThread = <Name extends keyof KitCalls>(name: Name, ...args: Parameters<KitCalls[Name]>) =>
  kit().thread.call(name, ...args);

/** Works like `Runtime.setTimer`. An open test log always has a foreground timer (fakeTimers.ts), which keeps its thread running. */
export const setRealTimer = (ms: number, callback: () => void, isBackground = false): (() => void) =>
  kit().setTimer(ms, callback, isBackground);
