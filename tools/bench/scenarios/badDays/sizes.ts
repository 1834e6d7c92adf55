/** The sizes of the bad days. Every time limit is a multiple of the lease, so the quick sizes shorten those too. */

export interface Sizes {
  readonly concurrency: number;
  /** How long a healthy job takes. */
  readonly jobMs: number;
  readonly leaseMs: number;
  /** The wait after a job's first failure. It doubles with each further one. */
  readonly backoffMs: number;
  /** How long a worker gets to reach its rate, after its start or after the lost leases have run out. Deploys pause as long. */
  readonly settleMs: number;
  /** The time over which a rate is measured. */
  readonly windowMs: number;
  readonly deploys: number;
  /** How long a closing worker waits for its jobs before it aborts them. */
  readonly closeMs: number;
  /** The number of jobs among which one is a poison job. */
  readonly jobsWithPoison: number;
}

/** The lease and the back-off are a queue's defaults. */
export const fullSizes: Sizes = {
  concurrency: 100,
  jobMs: 1_000,
  leaseMs: 30_000,
  backoffMs: 1_000,
  settleMs: 5_000,
  windowMs: 10_000,
  deploys: 10,
  closeMs: 1_000,
  jobsWithPoison: 5_000,
};

export const quickSizes: Sizes = {
  concurrency: 10,
  jobMs: 500,
  leaseMs: 3_000,
  backoffMs: 10,
  settleMs: 1_000,
  windowMs: 2_000,
  deploys: 3,
  closeMs: 200,
  jobsWithPoison: 100,
};

/** A queue's default. */
export const tries = 10;
