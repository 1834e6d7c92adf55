/**
 * A pace for clients that keep a cluster busy while a test does something else, such as restarting nodes.
 *
 * All clients send at the same moments, so their writes share batches. On a fast machine, a round of calls is over long before the
 * next one starts. On a slow one, calls would be in flight all the time and starve the steps that the test is waiting for, so
 * clients skip rounds there until they are busy for only about a quarter of the time.
 */
const roundMs = 50;
/** Powers of two keep slow and fast clients in step. */
const longestRoundMs = 8 * roundMs;

export class Rounds {
  #waiters = 0;

  /** How long a client waits after a call that took `tookMs`. */
  readonly pauseMs = (tookMs: number): number => {
    let ms = roundMs;
    while (this.#waiters === 0 && ms < 4 * tookMs && ms < longestRoundMs) ms *= 2;
    return ms - (performance.now() % ms);
  };

  /** Skips no round while the test waits for the clients themselves. */
  async hurry(wait: () => Promise<void>): Promise<void> {
    this.#waiters++;
    try {
      await wait();
    } finally {
      this.#waiters--;
    }
  }
}
