/** What a node has decided about a queue's jobs while it has led. These figures are only for metrics, and are not part of the log. */
import { DurationBuckets } from '../../../protocol/histogram.ts';

const boundsSeconds = [0.01, 0.05, 0.25, 1, 5, 15, 60, 300, 1_800, 10_800, 86_400];

export class QueueStats {
  /** `failed` counts the tries that have failed or crashed, and the others count jobs. */
  readonly outcomes = { done: 0, failed: 0, dead: 0, cancelled: 0 };
  /** From the moment when a job is due until its first lease. */
  readonly waiting = new DurationBuckets(boundsSeconds);
  /** From the lease of a try until its end. */
  readonly running = new DurationBuckets(boundsSeconds);
}
