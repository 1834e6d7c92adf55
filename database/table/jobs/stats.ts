/** What a node has decided about a queue's jobs while it has led. These figures are only for metrics, and are not part of the log. */

const boundsSeconds = [0.01, 0.05, 0.25, 1, 5, 15, 60, 300, 1_800, 10_800, 86_400, Number.POSITIVE_INFINITY];

/** A cumulative histogram, as Prometheus has them. */
class Times {
  readonly boundsSeconds: readonly number[] = boundsSeconds;
  readonly counts = boundsSeconds.map(() => 0);
  sumSeconds = 0;

  /** Two leaders may have taken the two times, so the difference can be negative. */
  add(ms: number): void {
    const seconds = Math.max(0, ms) / 1000;
    for (let i = boundsSeconds.length - 1; i >= 0 && seconds <= (boundsSeconds[i] as number); i--)
      this.counts[i] = (this.counts[i] as number) + 1;
    this.sumSeconds += seconds;
  }
}

export class QueueStats {
  /** `failed` counts the tries that have failed or crashed, and the others count jobs. */
  readonly outcomes = { done: 0, failed: 0, dead: 0, cancelled: 0 };
  /** From the moment when a job is due until its first lease. */
  readonly waiting = new Times();
  /** From the lease of a try until its end. */
  readonly running = new Times();
}
