/**
 * Measures event loop lag: how late a timer fires that is due every 20 ms. While no client writes and the node rests (R104),
 * the timer is due only with the node's slow heartbeat.
 *
 * We keep our own histogram because `monitorEventLoopDelay` must be reset between readings, so two scrapers of the same node
 * would steal each other's samples.
 *
 * A pause of a resting node can look shorter than it was by that interval, in the metrics and in the node's incident history. The
 * peers excuse that part of the pause too.
 */

import { performance } from 'node:perf_hooks';
import { DurationBuckets } from '../../protocol/histogram.ts';
import { msUntilPulse } from '../../protocol/pulse.ts';

const everyMs = 20;
const restAfterMs = 1000;
const readRounds = 4;
/** Above this lag, the time that requests spent unread in their sockets counts towards their latency. */
const unreadMs = 20;

/** The buckets for this lag, and for the durations of requests. */
export const latencyBoundsSeconds = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10];

export class EventLoop {
  readonly lag = new DurationBuckets(latencyBoundsSeconds);
  /** The heartbeat interval of the node while it rests, and otherwise null. */
  restingMs: number | null = null;
  #timer: NodeJS.Timeout | undefined;
  #late: (ms: number) => void = () => {};
  /** The process was running at this time, or else there was no timer to tell. It is `everyMs` before the next tick. */
  #last = Number.POSITIVE_INFINITY;
  #isResting = false;
  #calledAt = Number.NEGATIVE_INFINITY;
  #stillSince: number | null = null;
  readonly #answeredAt = new WeakMap<object, number>();

  /** Starts measuring. `late` is called on every tick with the lag in milliseconds. */
  watch(late = this.#late): void {
    this.#late = late;
    this.#arm(performance.now(), null);
  }

  #arm(now: number, restingMs: number | null): void {
    const ms = restingMs === null ? everyMs : msUntilPulse(now, restingMs);
    this.#isResting = restingMs !== null;
    this.#last = now + ms - everyMs;
    this.#timer = setTimeout(this.#tick, ms).unref();
  }

  readonly #tick = (): void => {
    const now = performance.now();
    const ms = Math.max(0, now - this.#last - everyMs);
    this.lag.add(ms);
    if (ms > unreadMs && this.#stillSince === null) this.#noteStill();
    this.#arm(now, now > this.#calledAt + restAfterMs ? this.restingMs : null);
    this.#late(ms);
  };

  /**
   * The earliest time at which a request that is read now may have arrived. Requests sit unread while the process is stalled. Call this
   * only for requests whose wait is recorded, because it ends a rest.
   */
  arrivedAt(now: number, connection: object): number {
    this.#calledAt = now;
    if (this.#isResting && now < this.#last) {
      clearTimeout(this.#timer);
      this.#arm(now, null);
    }
    const since = this.#unreadSince(now);
    return since === null ? now : Math.max(since, this.#answeredAt.get(connection) ?? 0);
  }
  /** Records a response, because the client's next request on this connection cannot have been waiting since before it. */
  answered(now: number, connection: object): void {
    if (this.#unreadSince(now) !== null) this.#answeredAt.set(connection, now);
  }
  #unreadSince(now: number): number | null {
    return this.#stillSince ?? (now - this.#last > everyMs + unreadMs ? this.#last : null);
  }

  /**
   * Remembers a stall for a few loop iterations. The timer may fire before the sockets are read, and a new connection is accepted
   * in one iteration and read in the next.
   */
  #noteStill(): void {
    this.#stillSince = this.#last;
    const pass = (rounds: number): void => {
      if (rounds === 0) this.#stillSince = null;
      else setImmediate(pass, rounds - 1);
    };
    pass(readRounds);
  }

  /** Seconds that the event loop has been busy since the process started. */
  busySeconds(): number {
    return performance.eventLoopUtilization().active / 1000;
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#isResting = false;
  }
}
