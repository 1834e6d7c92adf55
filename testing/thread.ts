/**
 * The test's side of the kit's worker thread (threadMain.ts).
 *
 * Test runners fake the global timers and those of `node:timers`, possibly before the kit is imported. A worker thread has its own,
 * and its messages arrive without any timer. So the nodes run there, and the clients get their timers from there too.
 *
 * All test logs share one thread, because loading the node's code takes much longer than starting a node. The thread keeps the
 * program alive only while a call or a foreground timer is pending.
 */
import { Worker } from 'node:worker_threads';
import { packageFile } from '../server/packageFile.ts';
import type { Calls, FromThread, ToThread } from './threadMain.ts';

/** Jest loads the kit anew for each test file, so threads would pile up in its processes if idle ones did not end. */
const idleMs = 5_000;
/** If the thread takes longer to load, or fails to, the import goes on and leaves the rest to `testLog()`. */
const maxLoadWaitMs = 5_000;

interface Pending {
  resolve(value: unknown): void;
  reject?(error: unknown): void;
}

class Thread {
  readonly #worker: Worker;
  readonly #pending = new Map<number, Pending>();
  /** The ids of those that keep the program alive. */
  readonly #foreground = new Set<number>();
  /** The thread sets this to 1 when it has loaded its code. */
  readonly #loaded = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  #lastId = 0;
  #cancelIdleTimer: (() => void) | undefined;

  constructor() {
    // The flags of this process may preload a setup file that fakes the timers.
    this.#worker = new Worker(packageFile('dist/testing/threadEntry.js'), { execArgv: [], workerData: this.#loaded });
    this.#worker.on('message', (message: FromThread) => this.#receive(message));
    this.#worker.on('error', (error) => {
      if (current === this) current = undefined;
      for (const { reject } of this.#pending.values()) reject?.(error);
    });
    this.#becomeIdle();
  }

  blockUntilLoaded(): void {
    Atomics.wait(this.#loaded, 0, 0, maxLoadWaitMs);
  }

  call(name: keyof Calls, args: readonly unknown[]): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const id = this.#add({ resolve, reject }, false);
      this.#post({ kind: 'call', id, name, args });
    });
  }

  setTimer(ms: number, callback: () => void, isBackground: boolean): () => void {
    const id = this.#add({ resolve: () => callback() }, isBackground);
    this.#post({ kind: 'setTimer', id, ms });
    return () => {
      if (this.#remove(id)) this.#post({ kind: 'clearTimer', id });
    };
  }

  #post(message: ToThread): void {
    this.#worker.postMessage(message);
  }

  #receive(message: FromThread): void {
    if (message.kind === 'uncaught') throw message.error;
    const pending = this.#remove(message.id);
    if (message.kind === 'done') pending?.resolve(message.value);
    else pending?.reject?.(message.error);
  }

  #add(pending: Pending, isBackground: boolean): number {
    const id = ++this.#lastId;
    this.#pending.set(id, pending);
    if (!isBackground && this.#foreground.add(id).size === 1) {
      this.#worker.ref();
      this.#cancelIdleTimer?.();
    }
    return id;
  }

  #remove(id: number): Pending | undefined {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    if (this.#foreground.delete(id) && this.#foreground.size === 0) this.#becomeIdle();
    return pending;
  }

  #becomeIdle(): void {
    this.#worker.unref();
    this.#cancelIdleTimer = this.setTimer(idleMs, () => this.#end(), true);
  }

  #end(): void {
    current = undefined;
    void this.#worker.terminate();
  }
}

let current: Thread | undefined;
const thread = (): Thread => (current ??= new Thread());
// Loading is part of the import, where it counts towards no test's timeout. A top-level await would break `require`.
thread().blockUntilLoaded();

export const callThread = <Name extends keyof Calls>(name: Name, ...args: Parameters<Calls[Name]>) =>
  thread().call(name, args) as ReturnType<Calls[Name]>;

/** Works like `Runtime.setTimer`. An open test log always has a foreground timer (fakeTimers.ts), which keeps its thread running. */
export const setRealTimer = (ms: number, callback: () => void, isBackground = false): (() => void) =>
  thread().setTimer(ms, callback, isBackground);
