/** Latencies in milliseconds. Node's histogram holds only positive integers, so they are recorded as microseconds. */
import { createHistogram } from 'node:perf_hooks';

export interface Percentiles {
  readonly count: number;
  readonly p50: number;
  readonly p95: number;
  readonly p99: number;
  readonly max: number;
}

export class Histogram {
  readonly #micros = createHistogram();

  add(ms: number): void {
    this.#micros.record(Math.max(1, Math.round(ms * 1000)));
  }

  clear(): void {
    this.#micros.reset();
  }

  percentiles(): Percentiles {
    const { count, max } = this.#micros;
    const msAt = (percent: number): number => this.#micros.percentile(percent) / 1000;
    return { count, p50: msAt(50), p95: msAt(95), p99: msAt(99), max: max / 1000 };
  }
}
