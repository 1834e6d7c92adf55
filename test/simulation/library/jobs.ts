/** The application's jobs: a producer that adds them, the handler that workers run, and the record of what happened to each. */
import { LogError } from '../../../client/common/errors.ts';
import { PermanentFailure } from '../../../client/common/handlerErrors.ts';
import type { Append, Delivery } from '../../../client/types.ts';
import type { Lease } from './leases.ts';
import type { AppProcess } from './machine.ts';
import { leaseOf } from './places.ts';
import type { Arrival, Plan } from './plan.ts';
import type { Journal } from './promises.ts';

export const group = 'work';
export const resultsStream = 'results';

/**
 * - `flaky` throws until it has one try left, and `failing` always does.
 * - `declined` throws a subclass of `PermanentFailure`. `malformed` and `misaddressed` return results that can never be written.
 * - `crashesOnce` and `crashing` kill their worker.
 *
 * Every job succeeds when it is replayed.
 */
export type Kind = 'healthy' | (typeof failingKinds)[number] | 'crashesOnce' | 'crashing';
const failingKinds = ['flaky', 'flaky', 'failing', 'declined', 'malformed', 'misaddressed'] as const;
/** Each crash costs a lease time, so there are only a few. */
const maxCrashingJobs = 3;

export interface JobValue {
  readonly id: number;
  readonly padding: string;
}
export interface Result {
  readonly id: number;
  readonly replayed: boolean;
}

export interface Job {
  readonly id: number;
  readonly stream: string;
  readonly kind: Kind;
  readonly ms: number;
  /** Whether it is the first job of its stream. */
  readonly isFirst: boolean;
  readonly addingAt: number;
  /** When its append resolved. */
  addedAt?: number;
  outcome: 'done' | 'not_done' | 'unknown';
  readonly runs: Run[];
}
/** One call of the handler. */
export interface Run {
  readonly job: Job;
  readonly process: AppProcess;
  readonly lease: Lease;
  readonly delivery: Pick<Delivery<unknown>, 'offset' | 'failures' | 'replayed'>;
  readonly beganAt: number;
  endedAt?: number;
  hasCrashed?: true;
}

type Order = Pick<Job, 'stream' | 'ms'> & { readonly bytes?: number };

class Declined extends PermanentFailure {
  override readonly name = 'Declined';
}

export class Jobs {
  readonly all: Job[] = [];
  /** In the order in which they began. */
  readonly runs: Run[] = [];
  /** The newest offset that an append has resolved with, by stream. */
  readonly tails = new Map<string, string>();
  /** The processes that a job has killed. */
  readonly crashed = new Set<string>();
  /** The jobs that have killed a process in which nothing else ran. Earlier crashes may then count against them too (R70). */
  readonly convicted = new Set<Job>();
  /** Called when a run begins. */
  began: (run: Run) => void = () => {};
  readonly #plan: Plan;
  readonly #journal: Journal;
  readonly #streams = new Set<string>();
  #crashingJobs = 0;

  constructor(plan: Plan, journal: Journal) {
    this.#plan = plan;
    this.#journal = journal;
  }

  /** Adds jobs in this way for as long as `goesOn`. */
  async produce(process: AppProcess, arrival: Arrival, goesOn: () => boolean): Promise<void> {
    const { host, random } = process;
    const many = (count: number, order: (i: number) => Order) => Array.from({ length: count }, (_, i) => order(i));
    const own = (i: number): string => `jobs/${arrival}/${this.all.length + i}`;
    await host.sleep(random.between(0, 2000));
    for (let round = 0; goesOn(); round++) {
      if (arrival === 'trickle') {
        const ms = random.chance(0.02) ? random.pick([1500, 4000]) : random.pick([0, 0, 5, 50]);
        await this.#add(process, [{ stream: `jobs/trickle/${random.int(6)}`, ms }]);
        await host.sleep(random.between(0, 200));
      } else if (arrival === 'burst') {
        const ms = random.pick([0, 2, 10]);
        const slow = 20 + random.int(100);
        const orders = many(random.pick([150, 700]), (i) => ({ stream: own(i), ms: i === slow ? 1500 : ms }));
        for (let at = 0; at < orders.length; at += 100) await this.#add(process, orders.slice(at, at + 100));
        await host.sleep(random.between(6000, 15_000));
      } else if (arrival === 'backlog') {
        const ms = random.pick([20, 100, 150]);
        const stream = own(0);
        await this.#add(
          process,
          many(round % 8 === 0 ? 150 : 1, () => ({ stream, ms })),
        );
        await host.sleep(random.between(500, 3000));
      } else {
        const [count, bytes] = random.pick([
          [600, 150],
          [100, 11_000],
          [1, 900_000],
        ] as const);
        const isSpread = count === 100 && random.chance(0.5);
        await this.#add(
          process,
          many(count, (i) => ({ stream: own(isSpread ? i : 0), ms: 0, bytes })),
        );
        await host.sleep(random.between(8000, 20_000));
      }
    }
  }

  async #add(process: AppProcess, orders: readonly Order[]): Promise<void> {
    const journal = this.#journal;
    const values = new Map<string, JobValue[]>();
    const jobs = orders.map(({ stream, ms, bytes = 0 }) => {
      const id = this.all.length;
      const isFirst = !this.#streams.has(stream);
      const kind = this.#drawKind(process, orders.length);
      const job: Job = { id, stream, ms, kind, isFirst, addingAt: journal.now, outcome: 'unknown', runs: [] };
      this.all.push(job);
      this.#streams.add(stream);
      values.set(stream, [...(values.get(stream) ?? []), { id, padding: 'x'.repeat(bytes) }]);
      return job;
    });
    const appends = [...values].map(([stream, values]) => ({ stream, values }));
    const timeoutMs = process.random.pick([300, 2500, 10_000, 10_000]);
    const tails = await process.call('appendAll()', timeoutMs, (options) => process.log.appendAll(appends, options));
    for (const job of jobs) job.outcome = tails instanceof LogError ? (tails.outcome ?? 'unknown') : 'done';
    if (tails instanceof LogError) return;
    for (const job of jobs) job.addedAt = journal.now;
    for (const [i, { stream }] of appends.entries()) this.tails.set(stream, tails[i] as string);
    journal.counts.jobsAdded += jobs.length;
    journal.tell(`jobs ${jobs[0]?.id} to ${jobs.at(-1)?.id} are added to ${appends[0]?.stream} and so on`);
  }

  #drawKind({ random }: AppProcess, among: number): Kind {
    const { faults } = this.#plan;
    const chance = among === 1 ? 0.08 : 0.01;
    if (faults.includes('failingJobs') && random.chance(2 * chance)) return random.pick(failingKinds);
    if (!faults.includes('crashingJobs') || this.#crashingJobs === maxCrashingJobs || !random.chance(chance))
      return 'healthy';
    this.#crashingJobs++;
    return random.pick(['crashesOnce', 'crashesOnce', 'crashing']);
  }

  /** `crash` kills the process. */
  async handle(process: AppProcess, delivery: Delivery<JobValue>, crash: () => void): Promise<Append[]> {
    const journal = this.#journal;
    const { value, offset, failures, replayed } = delivery;
    const job = this.all[value.id] as Job;
    // The promises of the step in which a process was killed still run.
    if (!process.isAlive) return new Promise(() => {});
    const streams = replayed ? [job.stream, `dead/${group}`] : [job.stream];
    const lease = leaseOf(process, (each) => each.group === group && streams.includes(each.stream));
    const run: Run = { job, process, lease, delivery: { offset, failures, replayed }, beganAt: journal.now };
    job.runs.push(run);
    this.runs.push(run);
    journal.counts.jobsRun++;
    journal.tell(`${process.name} begins the ${job.kind} job ${job.id} of ${job.stream}, after ${failures} failures`);
    this.began(run);
    const kind = replayed ? 'healthy' : job.kind;
    // Some crashes come late, so that other jobs can arrive in the meantime.
    const ms = (kind === 'crashing' || kind === 'crashesOnce') && job.id % 2 === 0 ? 1500 : job.ms;
    if (ms > 0) await process.host.sleep(ms);
    if (kind === 'crashing' || (kind === 'crashesOnce' && job.runs.length === 1)) {
      journal.tell(`job ${job.id} crashes ${process.name}`);
      run.hasCrashed = true;
      this.crashed.add(process.name);
      if (!this.runs.some((other) => other !== run && other.process === process && !other.endedAt))
        this.convicted.add(job);
      crash();
    } else run.endedAt = journal.now;
    if (kind === 'failing' || (kind === 'flaky' && job.runs.length < this.#plan.settings.tries))
      throw new Error('the lease ran out at the car dealer'); // This must not pass for a crash.
    if (kind === 'declined') throw new Declined('the card was declined');
    if (kind === 'malformed') return { ok: true } as never;
    const result: Result = { id: job.id, replayed };
    return [{ stream: kind === 'misaddressed' ? 'results//' : resultsStream, values: [result] }];
  }
}
