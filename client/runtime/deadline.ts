/**
 * The time by which a call must end (R117). It uses the wall clock, so the time for which the machine sleeps counts too. But no node is
 * to blame for that, so a call without a timeout of its own is extended once, to leave time for another attempt after the program wakes.
 *
 * A call that is not safe to repeat late gets no extension. That is any write without a key, such as a deletion, or an import
 * without a recorded session.
 */

import { afterSleepMs, sleptAfterMs } from '../common/limits.ts';
import type { CallOptions } from '../common/types.ts';
import type { Runtime } from './runtime.ts';
import { type Signal, wakeTimeOf, within } from './waiting.ts';

/** The client's clock and its default timeout. */
interface Defaults {
  readonly runtime: Runtime;
  readonly timeoutMs: number;
}

export class Deadline {
  readonly #runtime: Runtime;
  readonly #beganAt: number;
  #until: number;
  /** The time that is left at least after a sleep. It is 0 once that has been granted. */
  #graceMs: number;

  constructor({ runtime, timeoutMs }: Defaults, ownTimeoutMs?: number) {
    this.#runtime = runtime;
    this.#beganAt = runtime.now();
    this.#until = this.#beganAt + (ownTimeoutMs ?? timeoutMs);
    this.#graceMs = ownTimeoutMs === undefined ? Math.min(timeoutMs, afterSleepMs) : 0;
  }

  get leftMs(): number {
    const now = this.#runtime.now();
    // No wait of a call lasts beyond its deadline, so a call that is far beyond it has slept.
    const wokeAt = now > this.#until + sleptAfterMs ? now : wakeTimeOf(this.#runtime);
    if (this.#graceMs && wokeAt > this.#beganAt && wokeAt <= now && wokeAt + this.#graceMs > this.#until) {
      this.#until = wokeAt + this.#graceMs;
      this.#graceMs = 0;
    }
    return this.#until - now;
  }

  /** The promise's value, which must be truthy, or undefined if the deadline passes or the signal aborts first. */
  async wait<R>(promise: Promise<R>, signal: Signal | undefined): Promise<R | undefined> {
    for (;;) {
      const value = await within(this.#runtime, this.leftMs, promise, signal);
      // Timers may fire 1 ms early.
      if (value || signal?.aborted || this.leftMs <= 1) return value;
    }
  }
}

/** Under this key, options carry the deadline of the call that they are a step of. It takes the place of their `timeoutMs`. */
export const deadlineKey = Symbol();
export interface StepOptions {
  readonly timeoutMs?: number | undefined;
  readonly [deadlineKey]?: Deadline | undefined;
}

export const deadlineOf = (defaults: Defaults, options: StepOptions): Deadline =>
  options[deadlineKey] ?? new Deadline(defaults, options.timeoutMs);

export interface Bounded extends CallOptions {
  /** The time that the call has left whenever this is read. */
  readonly timeoutMs: number;
  readonly [deadlineKey]: Deadline;
}

/** Options for the requests of one call, which share its deadline. */
export function withOneDeadline(
  defaults: Defaults,
  options: StepOptions & { readonly signal?: AbortSignal | undefined },
): Bounded {
  const { signal } = options;
  const deadline = deadlineOf(defaults, options);
  return {
    ...(signal && { signal }),
    [deadlineKey]: deadline,
    get timeoutMs() {
      return deadline.leftMs;
    },
  };
}
