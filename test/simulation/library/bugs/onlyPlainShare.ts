/** Only plain jobs share a write, so each job of a sequence waits for one of its own. */
import type { OutgoingJob } from '../../../../client/queues/adding/outgoingJob.ts';
import * as real from '../../../../client/queues/adding/routes.ts';

export * from '../../../../client/queues/adding/routes.ts';

export class Batch extends real.Batch {
  override accepts(job: OutgoingJob): boolean {
    return job.item !== undefined && super.accepts(job);
  }
}
