/** A sequence is not moved past its cancelled jobs. */
import * as real from '../../../../database/decide/jobs/lifecycle.ts';

export * from '../../../../database/decide/jobs/lifecycle.ts';

export class JobLifecycle extends real.JobLifecycle {
  override reset(): void {}
}
