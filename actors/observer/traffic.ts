/** Counts one kind of committed messages: those that this node accepted, the others, and their rate over the last ten seconds. */
import type { TrafficView } from '../observation.ts';

const windowMs = 10_000;
const bucketMs = 250;

export class Traffic {
  sent = 0;
  #committed = 0;
  /** A ring of counts, one per quarter second. */
  readonly #buckets = new Float64Array(windowMs / bucketMs);
  #bucket = 0;

  /** Catch-up is counted, but is not part of the rate. */
  add(count: number, now: number, isCatchUp: boolean): void {
    this.#committed += count;
    const bucket = this.#turn(now);
    if (!isCatchUp) this.#buckets[bucket] = (this.#buckets[bucket] ?? 0) + count;
  }

  read(now: number, uptimeMs: number): TrafficView {
    this.#turn(now);
    const recent = this.#buckets.reduce((sum, count) => sum + count, 0);
    return {
      sent: this.sent,
      received: Math.max(0, this.#committed - this.sent),
      perSecond: (recent * 1000) / Math.min(windowMs, Math.max(1000, uptimeMs)),
    };
  }

  /** Clears the buckets that have expired since the last call, and returns the index of the current one. */
  #turn(now: number): number {
    const current = Math.floor(now / bucketMs);
    const { length } = this.#buckets;
    for (let b = Math.max(this.#bucket + 1, current - length + 1); b <= current; b++) this.#buckets[b % length] = 0;
    this.#bucket = current;
    return current % length;
  }
}
