/** Computes figures from the runs that the workers have reported. All functions are pure, and take runs in the order of their starts. */

/** One call of a handler. */
export interface JobRun {
  readonly job: number;
  /** The tries that had been counted against the job before this run. */
  readonly failures: number;
  readonly startedAt: number;
  /** Absent while it runs. */
  endedAt?: number;
  /** Whether the handler has returned, as opposed to being aborted or killed. */
  isDone: boolean;
}

/**
 * The jobs done per second in a window. Jobs of equal length end in waves, so counting their ends could be off by a whole wave.
 * Each run therefore counts with the share of its time that lies in the window.
 */
export function rateIn(runs: readonly JobRun[], from: number, windowMs: number): number {
  let jobs = 0;
  for (const { startedAt, endedAt, isDone } of runs) {
    if (!isDone || endedAt === undefined) continue;
    const overlapMs = Math.min(endedAt, from + windowMs) - Math.max(startedAt, from);
    if (overlapMs > 0) jobs += overlapMs / (endedAt - startedAt);
  }
  return (1000 * jobs) / windowMs;
}

/** The latest run of each job that has had one. */
export const lastRuns = (runs: readonly JobRun[]): Map<number, JobRun> => new Map(runs.map((run) => [run.job, run]));

/** The jobs among `jobs` that are neither done nor dead. */
export function unfinished(runs: readonly JobRun[], jobs: readonly number[], dead: readonly number[]): number[] {
  const last = lastRuns(runs);
  return jobs.filter((job) => !last.get(job)?.isDone && !dead.includes(job));
}

/** The longest time from an interrupted run to the same job's next one. A job that still waits counts until `endAt`, unless it is dead. */
export function longestInterruptionMs(runs: readonly JobRun[], dead: readonly number[], endAt: number): number {
  const nextStarts = new Map<number, number>();
  let longest = 0;
  for (const { job, startedAt, endedAt, isDone } of runs.toReversed()) {
    const resumedAt = nextStarts.get(job) ?? (dead.includes(job) ? undefined : endAt);
    if (!isDone && endedAt !== undefined && resumedAt !== undefined) longest = Math.max(longest, resumedAt - endedAt);
    nextStarts.set(job, startedAt);
  }
  return longest;
}

/** The tries that were counted against all jobs together. A dead job has lost all of its own. */
export function triesLost(runs: readonly JobRun[], dead: readonly number[], tries: number): number {
  const living = [...lastRuns(runs).values()].filter(({ job }) => !dead.includes(job));
  return living.reduce((sum, { failures }) => sum + failures, dead.length * tries);
}
