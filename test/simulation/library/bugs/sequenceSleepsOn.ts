/** A parked job is not woken if it is in a sequence. */
import * as real from '../../../../database/decide/jobs/lifecycle.ts';

export * from '../../../../database/decide/jobs/lifecycle.ts';

export class JobLifecycle extends real.JobLifecycle {
  override wake(record: Parameters<real.JobLifecycle['wake']>[0]): void {
    if (!record.job.line) super.wake(record);
  }
}
