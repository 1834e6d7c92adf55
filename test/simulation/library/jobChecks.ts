/** Checks what became of the jobs (L1 to L3, L31), and the order in which they began (L5, L6). */
import type { DeadLetter } from '../../../client/types.ts';
import type { Job, Jobs, JobValue, Result, Run } from './jobs.ts';
import { isLostToFault } from './leaseChecks.ts';
import { crashesBeforeAlone, type EndedLease, ranAlone } from './leases.ts';
import type { Operator } from './operator.ts';
import { keepsPlace } from './places.ts';
import type { Plan } from './plan.ts';
import type { Journal } from './promises.ts';

/** While a job waits, other work may get ahead of it for this long: a lease lasts a second, and it may be released a few times. */
const overtakingMs = 4_000;
/** After a longer gap between two of its jobs, a stream has waited for its turn too, or has had one long job. */
const maxGapMs = 1_000;

export class JobChecks {
  readonly #plan: Plan;
  readonly #jobs: Jobs;
  readonly #journal: Journal;
  /** The streams that have lost a lease. */
  readonly #interrupted = new Set<string>();
  /** The streams that have lost a lease to a fault, while they ran alone. */
  readonly #unlucky = new Set<string>();

  constructor(plan: Plan, jobs: Jobs, journal: Journal) {
    this.#plan = plan;
    this.#jobs = jobs;
    this.#journal = journal;
  }

  isUnlucky(stream: string): boolean {
    return this.#unlucky.has(stream);
  }

  ranOut(lease: EndedLease): void {
    const journal = this.#journal;
    const { stream, worker } = lease;
    this.#interrupted.add(stream);
    const isKilled = journal.lifeOf(worker).killedAt !== undefined && !this.#jobs.crashed.has(worker);
    if (ranAlone(lease) && (isKilled || isLostToFault(journal, lease, this.#plan.settings.leaseMs)))
      this.#unlucky.add(stream);
  }

  /** Call it when a run begins. */
  checkStart(run: Run): void {
    this.#checkTries(run);
    this.#checkCrashes(run);
    const isRunning = (each: Run): boolean => keepsPlace(this.#journal, each, this.#plan.settings);
    const rival = this.#jobs.runs.findLast((each) => each !== run && each.lease.stream === run.lease.stream);
    if (rival && isRunning(rival) && isRunning(run) && rival.lease.end?.how !== 'withdrawn')
      this.#journal.report('L1', `job ${run.job.id} has begun while job ${rival.job.id} of its stream was running`);
  }

  /** L31. The first crash may have been counted against an earlier message of its lease, which allows one more run. */
  #checkCrashes({ job, delivery }: Run): void {
    const crashes = job.runs.filter(({ hasCrashed, lease }) => hasCrashed && lease.end?.how === 'ranOut');
    const spare = crashes.filter(({ lease }) => (lease.position.lease?.size ?? 1) > 1).length;
    if (!delivery.replayed && crashes.length - spare >= Math.max(this.#plan.settings.tries, crashesBeforeAlone + 1))
      this.#journal.report('L31', `job ${job.id} runs again after it has crashed ${crashes.length} workers`);
  }

  /** L3. */
  #checkTries({ job, delivery: { failures, replayed } }: Run): void {
    if (replayed || this.#unlucky.has(job.stream) || this.#jobs.convicted.has(job)) return;
    const ownFailures = job.kind === 'flaky' || job.kind === 'failing' ? job.runs.length - 1 : 0;
    if (failures > ownFailures)
      this.#journal.report(
        'L3',
        `the ${job.kind} job ${job.id} has used ${failures} tries before its run ${job.runs.length}`,
      );
  }

  /** L1 and L2. `letters` are all that were ever written, and `open` those that have not been replayed. */
  checkOutcomes(
    results: readonly Result[],
    letters: readonly DeadLetter<JobValue>[],
    open: readonly DeadLetter<JobValue>[],
    operator: Operator,
  ): void {
    const journal = this.#journal;
    const { all } = this.#jobs;
    const outcomes = all.map(() => 0);
    for (const id of [...results.map(({ id }) => id), ...open.flatMap(({ value }) => value?.id ?? [])]) outcomes[id]!++;
    for (const job of all) {
      const count = outcomes[job.id] as number;
      const isDue = job.outcome === 'done' && !operator.mayHaveRemoved(job);
      if (count > (job.outcome === 'not_done' ? 0 : 1) || (isDue && count === 0))
        journal.report('L1', `job ${job.id} has ${count} outcomes, and its append was ${job.outcome}`);
    }

    const lastOffsets = new Map<string, string>();
    for (const { id } of results.filter(({ replayed }) => !replayed)) {
      const { stream, runs } = all[id] as Job;
      const { offset } = (runs[0] as Run).delivery;
      if (offset < (lastOffsets.get(stream) ?? '')) journal.report('L1', `the result of job ${id} is out of order`);
      lastOffsets.set(stream, offset);
    }

    for (const { value, error } of letters) {
      const job = value && all[value.id];
      if (!job) continue;
      journal.counts.deadLetters++;
      if (job.kind !== 'healthy' && job.kind !== 'flaky' && job.kind !== 'crashesOnce') continue;
      if (this.#jobs.convicted.has(job)) continue;
      if (this.#unlucky.has(job.stream)) journal.counts.unluckyJobs++;
      else journal.report('L2', `the ${job.kind} job ${job.id} has died after ${job.runs.length} runs: ${error}`);
    }
    journal.counts.results = results.length;
  }

  /** L5 and L6. They concern streams that never failed or waited for an operator, at times without disturbances. */
  checkOrder(operator: Operator): void {
    const { all, runs } = this.#jobs;
    const irregular = new Set([...this.#interrupted, ...operator.paused]);
    for (const job of all) if (job.kind !== 'healthy' || operator.mayHaveRemoved(job)) irregular.add(job.stream);
    const regular = runs.filter(({ job }) => !irregular.has(job.stream));
    for (const [place, { job, beganAt }] of regular.entries()) {
      const { addedAt = beganAt } = job;
      if (!job.isFirst || job.runs.length > 1 || beganAt - addedAt < overtakingMs) continue;
      if (this.#journal.aftermaths('any', addedAt, beganAt).length > 0) continue;
      const meanwhile = regular.slice(0, place).filter((run) => run.beganAt > addedAt);
      if (this.#isKeptWaiting(job, meanwhile)) return;
    }
  }

  #isKeptWaiting(waiting: Job, meanwhile: readonly Run[]): boolean {
    /** For how long each stream has been worked on. All streams that became ready later count as one, under the key `later`. */
    const served = new Map<string, { readonly ms: number; readonly lastAt: number }>();
    for (const { job, beganAt } of meanwhile) {
      const key = job.isFirst && job.addingAt >= (waiting.addedAt as number) ? 'later' : job.stream;
      const before = served.get(key) ?? { ms: 0, lastAt: beganAt };
      const ms = before.ms + Math.min(beganAt - before.lastAt, maxGapMs);
      served.set(key, { ms, lastAt: beganAt });
      if (ms < overtakingMs) continue;
      if (key === 'later')
        this.#journal.report('L6', `later jobs have overtaken job ${waiting.id} for ${overtakingMs} ms`);
      else
        this.#journal.report('L5', `${key} has been worked on for ${overtakingMs} ms while job ${waiting.id} waited`);
      return true;
    }
    return false;
  }
}
