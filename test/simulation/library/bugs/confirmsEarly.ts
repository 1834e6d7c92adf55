/** A suspect counts as running alone as soon as it arrives. If another job crashes the worker while it waits, it loses its last try. */
import type { Lease } from '../../../../client/workers/groupCalls.ts';
import * as real from '../../../../client/workers/job.ts';

export class Job extends real.Job {
  constructor(lease: Lease, context: real.JobContext) {
    super(lease, context);
    if (lease.alone) context.calls.confirmAlone(lease).catch(() => {});
  }
}
