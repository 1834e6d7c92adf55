/**
 * Measures the latency of one kind of request at this node, including requests that are still in flight.
 *
 * - A request only updates two counters in preallocated arrays, so it allocates nothing.
 * - A request that arrived while the process was paused counts from the start of the pause, because its client has waited up to
 *   that long.
 */
import { bucketCount, bucketOf, countsOf, type Tally } from './tally.ts';

/** In-flight requests are counted in a ring of time slots. The ring covers more than a minute, which is the longest wait. */
const slotMs = 25;
const slotCount = 4096;

const packedJobOf = (at: number): number => Math.floor(at / slotMs) % slotCount;

export class ClientWaits {
  /** The number of in-flight requests, by the slot in which they started. */
  readonly #open = new Uint32Array(slotCount);
  readonly #ended = new Uint32Array(bucketCount);
  #openCount = 0;
  #done = 0;
  #failed = 0;
  #maxMs = 0;

  /** `at` comes from a monotonic clock. Pass the same value to `end`. */
  begin(at: number): void {
    const place = packedJobOf(at);
    this.#open[place] = (this.#open[place] as number) + 1;
    this.#openCount++;
  }

  /** `isDone` is null if the request should not count: it was of another kind, or it failed through the client's fault. */
  end(begunAt: number, now: number, isDone: boolean | null): void {
    const place = packedJobOf(begunAt);
    const open = this.#open[place] as number;
    if (open > 0) this.#open[place] = open - 1;
    this.#openCount--;
    if (isDone === null) return;
    const ms = now - begunAt;
    const size = bucketOf(ms);
    this.#ended[size] = (this.#ended[size] as number) + 1;
    if (ms > this.#maxMs) this.#maxMs = ms;
    if (isDone) this.#done++;
    else this.#failed++;
  }

  /** Returns the tally since the previous call, and resets it. */
  take(now: number): Tally {
    const waiting = new Uint32Array(this.#openCount > 0 ? bucketCount : 0);
    let longest = 0;
    for (let back = 0; this.#openCount > 0 && back < slotCount; back++) {
      const count = this.#open[packedJobOf(now - back * slotMs + slotCount * slotMs)] as number;
      if (count === 0) continue;
      longest = back * slotMs;
      const size = bucketOf(longest);
      waiting[size] = (waiting[size] as number) + count;
    }
    const maxMs = Math.max(this.#maxMs, longest);
    const tally = {
      done: this.#done,
      failed: this.#failed,
      maxMs,
      ended: countsOf(this.#ended),
      waiting: countsOf(waiting),
    };
    this.#ended.fill(0);
    this.#done = 0;
    this.#failed = 0;
    this.#maxMs = 0;
    return tally;
  }
}
