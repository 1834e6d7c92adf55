/** A histogram of durations, as Prometheus has them. */

/** `counts` holds the number of durations at or below each bound. The last bound is infinite. */
export interface Histogram {
  readonly boundsSeconds: readonly number[];
  readonly counts: readonly number[];
  readonly sumSeconds: number;
}

export class DurationBuckets {
  readonly #boundsSeconds: readonly number[];
  /** The count of each bucket. They are accumulated only in `read`. */
  readonly #buckets: Float64Array;
  #sumSeconds = 0;

  /** The bounds must ascend. An infinite one is added. */
  constructor(boundsSeconds: readonly number[]) {
    this.#boundsSeconds = [...boundsSeconds, Number.POSITIVE_INFINITY];
    this.#buckets = new Float64Array(this.#boundsSeconds.length);
  }

  /** A negative duration counts as 0. It can arise if two leaders have taken the two times. */
  add(ms: number, times = 1): void {
    const seconds = Math.max(0, ms) / 1000;
    let bucket = 0;
    while (seconds > (this.#boundsSeconds[bucket] as number)) bucket++;
    this.#buckets[bucket] = (this.#buckets[bucket] as number) + times;
    this.#sumSeconds += seconds * times;
  }

  read(): Histogram {
    let total = 0;
    const counts = Array.from(this.#buckets, (count) => (total += count));
    return { boundsSeconds: this.#boundsSeconds, counts, sumSeconds: this.#sumSeconds };
  }
}
