/**
 * A *suspect* is a message that may have crashed its earlier workers. A crash ends all workers of a process, so a suspect can be
 * convicted only if it runs alone in its process (R70). That is the last step after shares.ts, and this file coordinates the workers of
 * one process for it.
 *
 * - A process holds one suspect at a time. Its own worker first settles all other leases.
 * - Then the other workers are held back: they finish the handlers that are running, and begin no more.
 * - A handler of one worker may wait for a job of another. So neither side waits for the other longer than `maxHoldMs`.
 * - A suspect's handler may outlast its lease. Other work then goes on, but no other suspect, which would be blamed for its crash.
 * - There can be hundreds of suspects in a row. So after a hold, the other workers get as much time as it took.
 *
 * So the running handlers get up to 10 seconds to finish, and the other workers go on when the suspect is done, or after 10 seconds.
 */
import type { Runtime } from '../runtime/runtime.ts';
import { type Signal, sleep, within } from '../runtime/waiting.ts';

const maxHoldMs = 10_000;

/** A worker, as the others in its process see it. */
export interface Neighbour {
  /** Each lease that is running: when it began, and a promise that resolves when its run is over. */
  runs(): Iterable<{ readonly beganAt: number; readonly over: Promise<void> }>;
  /** Called when a hold begins or ends, and when the process can take the next suspect. */
  advanceSoon(): void;
  /** Called between handlers that block the event loop. */
  hurryRenewals(now: number): void;
}

const ofProcess = new WeakMap<Runtime, Suspects>();

export class Suspects {
  readonly workers = new Set<Neighbour>();
  readonly #runtime: Runtime;
  /** The worker that has the suspect's lease. */
  #holder: Neighbour | undefined;
  /** When the hold began, or undefined if there is none. */
  #heldSince: number | undefined;
  #cancelTimer: (() => void) | undefined;
  #nextHoldAt = 0;
  #isTaken = false;

  private constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  static of(runtime: Runtime): Suspects {
    const suspects = ofProcess.get(runtime) ?? new Suspects(runtime);
    ofProcess.set(runtime, suspects);
    return suspects;
  }

  /** Whether any worker has a suspect. */
  get isTaken(): boolean {
    return this.#isTaken;
  }
  /** Whether this worker must not claim or begin other jobs now. */
  holdsBack(worker: Neighbour): boolean {
    return worker === this.#holder || this.#heldSince !== undefined;
  }

  take(worker: Neighbour): void {
    this.#holder = worker;
    this.#isTaken = true;
  }

  /** Resolves when the suspect may run, or the signal aborts. Call it when its worker holds no other lease. */
  async holdOthers(signal: Signal): Promise<void> {
    const runtime = this.#runtime;
    if (this.workers.size === 1) return;
    await sleep(runtime, this.#nextHoldAt - runtime.monotonicNow(), signal);
    this.#heldSince = runtime.monotonicNow();
    this.#wakeAll();
    for (const { beganAt, over } of [...this.workers].flatMap((worker) => [...worker.runs()]))
      await within(runtime, beganAt + maxHoldMs - runtime.monotonicNow(), over, signal);
    this.#cancelTimer = runtime.setTimer(maxHoldMs, () => this.#endHold());
  }

  /** Call it when the suspect's lease is settled. */
  settled(): void {
    this.#holder = undefined;
    this.#endHold();
  }
  /** Call it after `settled`, when the suspect's handler has given up its slot too. */
  release(): void {
    this.#isTaken = false;
    this.#wakeAll();
  }

  #endHold(): void {
    const now = this.#runtime.monotonicNow();
    if (this.#heldSince !== undefined) this.#nextHoldAt = now + (now - this.#heldSince);
    this.#heldSince = undefined;
    this.#cancelTimer?.();
    this.#wakeAll();
  }
  #wakeAll(): void {
    for (const worker of this.workers) worker.advanceSoon();
  }
}
