/**
 * Decides who goes first when several writers race for the tail of an instance (R129).
 *
 * A step is written only if the stream has not moved since it was read, so a busy instance can overtake a distant caller every time. Such
 * a caller appends a *request to yield*. Whoever reads that writes no step and begins no task, until the next record or until the request
 * runs out. Only progress depends on this, because every step keeps its condition.
 *
 * If the caller dies, its request holds up the instance for 0.5 to 5 seconds. Plain appends do not yield.
 *
 * The request is a `$yield` message. If tasks still keep winning, `cancel` and a `send` without a function or a `key` append their
 * event without a condition, and report what it did where it landed. If the machine then throws, the instance fails.
 */
import { maxConflictPauseMs } from '../common/limits.ts';
import { sleep } from '../runtime/waiting.ts';
import { appendAll, type StreamSource } from '../streams/calls.ts';
import type { Bounds } from './calls.ts';
import type { History } from './history.ts';
import { maxYieldMs } from './messages.ts';

const lossesBeforeAsking = 3;
const minYieldMs = 500;

export interface Racer {
  readonly instances: {
    readonly source: StreamSource;
    read(stream: string, bounds: Bounds, known: History): Promise<History>;
  };
  readonly stream: string;
  readonly bounds: Bounds;
  /** Only callers ask. A worker's step can wait, because whoever wins records its events too. */
  readonly mayAsk?: boolean;
}

/** One call's attempts to write to an instance. */
export class Race {
  readonly #racer: Racer;
  readonly #beganAt: number;
  #losses = 0;
  #hasYielded = false;

  constructor(racer: Racer) {
    this.#racer = racer;
    this.#beganAt = racer.instances.source.runtime.monotonicNow();
  }

  noteLoss(): void {
    this.#losses++;
  }

  /** Asks the others to yield, or yields to them, and resolves with the history after that. Returns undefined if neither is needed. */
  takeTurn(history: History): Promise<History> | undefined {
    const isRequested = history.yieldMs > 0;
    if (this.#racer.mayAsk && this.#losses >= lossesBeforeAsking) return isRequested ? undefined : this.#ask(history);
    return isRequested && !this.#hasYielded ? this.#yield(history) : undefined;
  }

  async #ask(history: History): Promise<History> {
    const { instances, stream, bounds } = this.#racer;
    const { source } = instances;
    // The lost races show how long a few attempts take from here.
    const spentMs = Math.ceil(source.runtime.monotonicNow() - this.#beganAt);
    const $yield = { ms: Math.min(Math.max(spentMs, minYieldMs), maxYieldMs) };
    await appendAll(source, [{ stream, values: [{ $yield }], keep: true }], bounds());
    return instances.read(stream, bounds, history);
  }

  /** It waits only once, and leaves the call half of its time. */
  async #yield(known: History): Promise<History> {
    this.#hasYielded = true;
    const { instances, stream, bounds } = this.#racer;
    const { runtime } = instances.source;
    const { timeoutMs = Infinity, signal } = bounds();
    const endsAt = runtime.monotonicNow() + Math.min(known.yieldMs, timeoutMs / 2);
    let history = known;
    for (let pauseMs = 10; history.yieldMs > 0 && runtime.monotonicNow() < endsAt; pauseMs *= 2) {
      await sleep(runtime, Math.min(pauseMs, maxConflictPauseMs), signal);
      history = await instances.read(stream, bounds, history);
    }
    return history;
  }
}
