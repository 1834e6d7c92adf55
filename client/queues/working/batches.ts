/**
 * Gathers the jobs of `workAll()` into batches. To its worker, each job is an ordinary one, whose handler is `join`. So each has its own
 * lease, tries, signal, outcome and middleware.
 *
 *   join --> forming --the batch is full or due--> running --its last job has left its slot--> ended
 *               '--> dropped, if the job is cancelled, its lease is lost, or the worker stops
 *
 * A running batch takes `max` slots, however few jobs it has. So a busy worker leaves further jobs to other workers.
 *
 * The jobs of a forming batch count against the queue's limits. If a limit holds further jobs back, waiting for them would only waste it,
 * so the batch is due at once.
 */
import type { InContext } from '../../runtime/asyncContext.ts';
import { isError } from '../../runtime/realms.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { whenAborted } from '../../runtime/waiting.ts';
import type { Batching, LeaseControl } from '../../workers/plan.ts';
import type { RunningJob } from '../types.ts';
import { partsOf, watchAfterMs } from './run.ts';

export interface BatchSettings {
  readonly max: number;
  readonly waitMs: number;
  /** How many batches run at once. */
  readonly concurrency: number;
  /** Asks the nodes whether a limit holds back all ready jobs. */
  isLimitReached(): Promise<boolean>;
}

/** A batch under a limit asks about it this soon after its newest job has joined, and then at the longer interval. */
const firstLimitCheckMs = 10;
const limitCheckMs = 1_000;

type Handler = (jobs: readonly RunningJob<never>[]) => unknown;

interface Member {
  readonly job: RunningJob<never>;
  readonly lease: LeaseControl;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

export class Batches implements Batching {
  blockedSlots = 0;
  readonly #runtime: Runtime;
  /** A batch belongs to none of its jobs, so it must not inherit what their middleware has put into the async context. */
  readonly #inContext: InContext;
  readonly #handle: Handler;
  readonly #settings: BatchSettings;
  readonly #forming = new Map<LeaseControl, Member>();
  #running = 0;
  /** When the forming batch stops waiting for more jobs. */
  #dueAt = Infinity;
  #isDue = false;
  #cancelTimer: (() => void) | undefined;
  #cancelLimitCheck: (() => void) | undefined;

  constructor(runtime: Runtime, handle: Handler, settings: BatchSettings) {
    this.#runtime = runtime;
    this.#inContext = runtime.captureContext();
    this.#handle = handle;
    this.#settings = settings;
  }

  readonly join = async (job: RunningJob<never>): Promise<unknown> => {
    const { lease } = partsOf(job);
    const result = await new Promise((resolve, reject) => this.#add({ job, lease, resolve, reject }));
    if (isError(result)) throw result;
    return result;
  };

  waitMsOf(lease: LeaseControl): number {
    return this.#forming.has(lease) ? Math.max(0, this.#dueAt - this.#runtime.monotonicNow()) : 0;
  }
  skip(ms: number): void {
    this.#startBy(this.#dueAt - ms);
  }

  #add(member: Member): void {
    const { job, lease } = member;
    const joinedAt = this.#runtime.monotonicNow();
    this.#forming.set(lease, member);
    lease.setBegun(false);
    lease.clearDeadline();
    lease.onCheck = (now) => {
      if (lease.isStopping) lease.release('place');
      // To ask for the signal is to watch for a cancellation, which a short wait is not worth.
      else if (now >= joinedAt + watchAfterMs && job.signal.aborted) this.#drop(member, job.signal.reason);
    };
    // The suspects of a crash run a few at a time, and each would wait for company in vain.
    this.#startBy(joinedAt + (lease.isSuspect ? 0 : this.#settings.waitMs));
    if (lease.isLimited) this.#checkLimitAfter(firstLimitCheckMs);
    whenAborted(lease.interruption, () => this.#drop(member, lease.interruption.reason));
    this.#advance();
  }

  #checkLimitAfter(ms: number): void {
    this.#cancelLimitCheck?.();
    this.#cancelLimitCheck = this.#runtime.setTimer(ms, async () => {
      if (this.#isDue) return;
      this.#checkLimitAfter(limitCheckMs);
      const dueAt = this.#dueAt;
      const isReached = await this.#settings.isLimitReached().catch(() => false);
      // The batch that has asked may have started meanwhile.
      if (isReached && dueAt === this.#dueAt) this.#startBy(this.#runtime.monotonicNow());
    });
  }

  #drop(member: Member, reason: unknown): void {
    if (this.#leave(member)) member.reject(reason);
  }
  /** Returns whether the job was in the forming batch. */
  #leave({ lease }: Member): boolean {
    if (!this.#forming.delete(lease)) return false;
    lease.onCheck = undefined;
    if (this.#forming.size > 0) return true;
    this.#cancelTimer?.();
    this.#cancelLimitCheck?.();
    this.#dueAt = Infinity;
    this.#isDue = false;
    return true;
  }

  #startBy(dueAt: number): void {
    if (dueAt >= this.#dueAt) return;
    this.#dueAt = dueAt;
    this.#cancelTimer?.();
    this.#cancelTimer = this.#runtime.setTimer(Math.max(0, dueAt - this.#runtime.monotonicNow()), () => {
      this.#isDue = true;
      this.#advance();
    });
  }

  #advance(): void {
    const { max, concurrency } = this.#settings;
    while (this.#running < concurrency && (this.#isDue || this.#forming.size >= max)) {
      const members = [...this.#forming.values()].slice(0, max);
      if (members[0]?.lease.isStopping) return;
      for (const member of members) this.#leave(member);
      this.#takeSlots(members);
      this.#inContext(() => void this.#run(members));
    }
  }

  #takeSlots(members: readonly Member[]): void {
    const { max } = this.#settings;
    let left = members.length;
    this.#running++;
    this.blockedSlots += max - left;
    const noteFreed = (): void => {
      this.blockedSlots++;
      if (--left > 0) return;
      this.blockedSlots -= max;
      this.#running--;
      this.#advance();
    };
    for (const { lease } of members) lease.onSlotFreed = noteFreed;
  }

  async #run(members: readonly Member[]): Promise<void> {
    // Results are matched by their place, so a handler must not sort the list itself.
    const jobs = Object.freeze(members.map(({ job }) => job));
    for (const { lease } of members) {
      lease.setBegun(true);
      lease.restartDeadline();
    }
    try {
      const handling = (async () => this.#handle(jobs))();
      for (const { lease } of members) lease.delayStart()();
      const results = checkedResults(await handling, jobs.length);
      for (const [i, { resolve }] of members.entries()) resolve(results[i]);
    } catch (error) {
      for (const { reject } of members) reject(error);
    }
  }
}

/** In a list of another length, nobody can tell which result is whose. */
function checkedResults(returned: unknown, count: number): readonly unknown[] {
  if (returned === undefined) return [];
  if (Array.isArray(returned) && returned.length === count) return returned;
  const found = Array.isArray(returned) ? `a list of ${returned.length}` : 'no list';
  throw new TypeError(
    `the handler of workAll got a batch of ${count}, but has returned ${found}; return a result or an Error for each job, in their order`,
  );
}
