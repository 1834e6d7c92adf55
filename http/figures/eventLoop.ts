/**
 * How late this process is: a timer that should come every 20 ms is asked how much later it came.
 *
 * A histogram of its own, and not `monitorEventLoopDelay`, whose readings must be reset: then two that scrape a node
 * take each other's samples away.
 */
import { performance } from 'node:perf_hooks';
import { Durations } from './durations.ts';

const everyMs = 20;
const readRounds = 4;
/** Later than this, what was not read meanwhile has waited long enough to be counted. */
const unreadMs = 20;
/** Later than this it is no everyday delay. */
export const pauseMs = 100;

export class EventLoop {
  readonly lag = new Durations();
  #timer: NodeJS.Timeout | undefined;
  #last = Number.POSITIVE_INFINITY;
  #stillSince: number | null = null;
  readonly #answeredAt = new WeakMap<object, number>();

  /** `late`: hears each time how late the timer came, in milliseconds. */
  watch(late: (ms: number) => void = () => {}): void {
    this.#last = performance.now();
    this.#timer = setInterval(() => {
      const now = performance.now();
      const ms = Math.max(0, now - this.#last - everyMs);
      this.lag.add(ms / 1000);
      if (ms > unreadMs && this.#stillSince === null) this.#noteStill();
      this.#last = now;
      late(ms);
    }, everyMs).unref();
  }

  /** Since when a request that is read now may have been waiting: what came while the process stood still is read only then. */
  arrivedAt(now: number, connection: object): number {
    const since = this.#unreadSince(now);
    return since === null ? now : Math.max(since, this.#answeredAt.get(connection) ?? 0);
  }
  /** What its client sends in turn has not waited longer than since now. */
  answered(now: number, connection: object): void {
    if (this.#unreadSince(now) !== null) this.#answeredAt.set(connection, now);
  }
  #unreadSince(now: number): number | null {
    return this.#stillSince ?? (now - this.#last > everyMs + unreadMs ? this.#last : null);
  }

  /** The timer may come before the sockets are read: a new connection is taken in one round of the loop, and read in the next. */
  #noteStill(): void {
    this.#stillSince = this.#last;
    const pass = (rounds: number): void => {
      if (rounds === 0) this.#stillSince = null;
      else setImmediate(pass, rounds - 1);
    };
    pass(readRounds);
  }

  /** Seconds in which the loop did something, since the process began. */
  busySeconds(): number {
    return performance.eventLoopUtilization().active / 1000;
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
