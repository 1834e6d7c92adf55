/**
 * Implements `consume()`: a worker of a consumer group.
 *
 *   claim --> waiting jobs --a free slot--> running (job.ts) --> settling: ack or fail, with all results
 *
 * - Nodes accept results only together with the current lease (R53, R54). So whatever a worker repeats or sends too late, the results
 *   of a message are in the log once, and the next job need not wait for an acknowledgement.
 * - A worker claims ahead only what it can start within `aheadMs`, and gives back what waits much longer. So slow jobs spread over
 *   all workers.
 * - A job that is suspected of killing its workers runs while this one holds no other lease (R70).
 */

import { Attempts } from '../connection/attempts.ts';
import type { LogError } from '../errors.ts';
import type { Busy } from '../messages/writer.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { onAbort, repeat, Stop, sleep, within } from '../runtime/waiting.ts';
import type { StreamSource } from '../streams/calls.ts';
import type { Consumer, Handler, WorkerOptions } from '../types.ts';
import { GroupCalls, type Lease } from './groupCalls.ts';
import { Job, type JobContext } from './job.ts';

const aheadMs = 100;
const maxAhead = 256;
const averagedJobs = 16;
const maxLeasesInClaim = 128;
/** Handlers that never wait would starve the event loop, and with it the renewals, so a worker yields this often. */
const yieldEveryMs = 20;
/** One timer checks the deadlines of all jobs. */
const checkEveryMs = 25;
/** These concern one stream, so the worker goes on. A claim gets STREAM_… or BODY_TOO_LARGE if a dead letter is refused (R56). */
const passingCodes = /^(LEASE_LOST|KEY_EXPIRED|STREAM_|TIMER_LIMIT|BODY_TOO_LARGE)/;

/** A crash ends all consumers of a process, so only one of them may hold a suspect. This resolves when it is settled. */
const suspects = new WeakMap<Runtime, Promise<void>>();

export type Consume = <V>(source: StreamSource, group: string, options: WorkerOptions, handle: Handler<V>) => Consumer;

/** `nameOf` gives the default name of this process in consumer groups. */
export const consumeAs =
  (nameOf: () => string): Consume =>
  (source, group, options, handle) => {
    const worker = new Worker(source, group, { ...options, worker: options.worker ?? nameOf() }, handle);
    return {
      done: worker.idle,
      stop: () => {
        worker.drain();
        return worker.idle;
      },
    };
  };

class Worker implements Busy {
  readonly idle: Promise<void>;
  readonly #options: WorkerOptions;
  readonly #concurrency: number;
  readonly #context: JobContext;
  readonly #stopping = new Stop();
  /** Aborts when `close()` has waited long enough. */
  readonly #abandoned = new Stop();
  /** Ends the claims that are in flight. */
  #claiming = new Stop();
  /** The number of leases that those ask for. */
  #asked = 0;
  /** Nodes of 0.8.0 answer a claim with one lease. */
  #leasesInClaim = maxLeasesInClaim;
  /** All jobs whose lease has not been settled. */
  readonly #held = new Set<Job>();
  readonly #waiting = new Set<Job>();
  /** The jobs that take up a slot, each with the promise of its handlers. */
  readonly #running = new Map<Job, Promise<void>>();
  #suspect: Job | undefined;
  #suspectSettled = (): void => {};
  #isResting = false;
  #pausing: Promise<void> | undefined;
  /** The moving average of the time that a job takes up its slot. */
  #jobMs = 0;
  /** The number of jobs that it is based on. */
  #finished = 0;
  #yieldedAt = 0;
  #isDue = false;
  #stopChecking: (() => void) | undefined;
  #failure: Error | undefined;
  #ended: (() => void) | undefined;

  constructor(source: StreamSource, group: string, options: WorkerOptions, handle: Handler<never>) {
    const { runtime, nodes, closing, busy } = source;
    const { concurrency = 1, handlerMs = 300_000 } = options;
    if (!(Number.isInteger(concurrency) && concurrency > 0 && handlerMs > 0 && typeof handle === 'function'))
      throw new TypeError('consume needs a handler, and concurrency and handlerMs must be positive');
    const stopping = this.#stopping;
    const report = (error: Error): void => nodes.notice(`group ${group}: ${error.message}`, error);
    const calls = new GroupCalls(source, group, stopping, this.#abandoned);
    const pause = this.#pause;
    this.#context = {
      runtime,
      calls,
      handle,
      handlerMs,
      stopping,
      closing,
      report,
      pause,
      yieldIfDue: this.#yieldIfDue,
    };
    this.#options = options;
    this.#concurrency = concurrency;
    const unsubscribe = onAbort(closing, () => this.drain());
    busy.add(this);
    this.idle = this.#run().finally(() => {
      busy.delete(this);
      unsubscribe();
    });
    this.idle.catch(report); // This also keeps the rejection from being unhandled.
  }

  drain(): Promise<void>[] {
    this.#stopping.abort();
    this.#claiming.abort();
    this.#advanceSoon();
    return [...this.#running.values()];
  }
  abandon(reason: unknown): void {
    this.#abandoned.abort(new Attempts('read').aborted(reason));
    for (const job of this.#held) job.abort(this.#abandoned.reason as Error);
  }

  async #run(): Promise<void> {
    if (!(await this.#context.calls.put(this.#options))) return;
    await new Promise<void>((resolve) => {
      this.#ended = resolve;
      this.#advance();
    });
    if (this.#failure) throw this.#failure;
  }

  /** The first serious error stops the worker, and is thrown once it has settled its other leases. */
  readonly #failed = (error: LogError): void => {
    if (passingCodes.test(error.code)) return this.#context.report(error);
    this.#failure ??= error;
    this.drain();
  };

  // ------------------------------------------------------------------------------------------------------- deciding

  #advanceSoon(): void {
    if (!this.#isDue) queueMicrotask(this.#advance);
    this.#isDue = true;
  }

  /** Starts whatever may start now. It runs after every change. */
  readonly #advance = (): void => {
    this.#isDue = false;
    if (!this.#ended) return;
    const isStopping = this.#stopping.aborted;
    const suspect = this.#suspect;
    for (const job of this.#waiting) {
      if (job === suspect && !isStopping) {
        if (this.#held.size === 1 && this.#asked === 0) this.#start(job);
      } else if (isStopping || suspect) this.#giveBack(job);
      else if (this.#running.size < this.#concurrency) this.#start(job);
      else break;
    }
    if (!isStopping && !suspect && !this.#isResting) this.#claimMore();
    this.#keepChecking(this.#held.size > 0);
    if (isStopping && this.#held.size + this.#asked === 0) this.#ended();
  };

  #claimMore(): void {
    const slots = this.#concurrency;
    // With `max: 1`, handlers rely on the results before theirs. Otherwise the look-ahead grows with the jobs that it is based on.
    const fitting = this.#options.max === 1 ? 0 : Math.floor((slots * aheadMs) / (this.#jobMs || 0.01));
    const ahead = Math.min(fitting, this.#finished, maxAhead);
    const unfinished = this.#running.size + this.#waiting.size;
    // Acknowledgements that cannot be written hold the worker back too.
    let wanted = Math.min(slots + ahead - unfinished, 2 * (slots + ahead) - this.#held.size) - this.#asked;
    // Small claims cost more for each lease, so they wait while there is enough to do.
    if (wanted < Math.min(ahead / 4, this.#leasesInClaim)) return;
    for (; wanted > 0; wanted -= this.#leasesInClaim) void this.#claim(Math.min(wanted, this.#leasesInClaim));
  }

  #keepChecking(isNeeded: boolean): void {
    if (isNeeded) this.#stopChecking ??= repeat(this.#context.runtime, checkEveryMs, this.#check);
    else {
      this.#stopChecking?.();
      this.#stopChecking = undefined;
    }
  }

  readonly #check = (): void => {
    const now = this.#context.runtime.monotonicNow();
    for (const job of this.#held) job.check(now);
    for (const job of this.#waiting) {
      if (job === this.#suspect || now - job.receivedAt < 2 * aheadMs) continue;
      this.#finished = 0; // The jobs have become slower than we thought.
      this.#giveBack(job);
    }
  };

  readonly #yieldIfDue = (): Promise<void> | undefined => {
    if (this.#context.runtime.monotonicNow() < this.#yieldedAt + yieldEveryMs) return undefined;
    return sleep(this.#context.runtime, 0).then(() => {
      this.#yieldedAt = this.#context.runtime.monotonicNow();
    });
  };

  /** Each refusal is an entry in the log. So all jobs share one pause, and together repeat at most 100 a second. */
  readonly #pause = (): Promise<void> =>
    (this.#pausing ??= sleep(this.#context.runtime, 500 + 10 * this.#held.size, this.#stopping).then(() => {
      this.#pausing = undefined;
    }));

  // --------------------------------------------------------------------------------------------------------- acting

  async #claim(count: number): Promise<void> {
    const { worker = '', max } = this.#options;
    this.#asked += count;
    try {
      const first = await this.#context.calls.claim(worker, max, count, this.#claiming);
      if (!first) return;
      this.#yieldedAt = this.#context.runtime.monotonicNow();
      this.#leasesInClaim = first.more ? maxLeasesInClaim : 1;
      for (const lease of [first, ...(first.more ?? [])]) this.#take(lease);
    } catch (error) {
      this.#failed(error as LogError);
    } finally {
      this.#asked -= count;
      this.#advanceSoon();
    }
  }

  #take(lease: Lease): void {
    const job = new Job(lease, this.#context);
    this.#held.add(job);
    this.#waiting.add(job);
    if (!lease.alone || this.#suspect) return;
    const suspectOfProcess = suspects.get(this.#context.runtime);
    if (suspectOfProcess) return this.#leaveToOthers(job, suspectOfProcess);
    this.#suspect = job;
    this.#finished = 0;
    suspects.set(
      this.#context.runtime,
      new Promise((resolve) => {
        this.#suspectSettled = resolve;
      }),
    );
    this.#claiming.abort();
    this.#claiming = new Stop();
  }

  /** The next claim might bring the same lease again, so the worker rests for a moment. */
  #leaveToOthers(job: Job, until: Promise<void>): void {
    this.#giveBack(job);
    this.#isResting = true;
    void within(this.#context.runtime, 1_000, until, this.#stopping).then(() => {
      this.#isResting = false;
      this.#advanceSoon();
    });
  }

  #start(job: Job): void {
    const beganAt = this.#context.runtime.monotonicNow();
    const free = (): void => {
      this.#jobMs +=
        (this.#context.runtime.monotonicNow() - beganAt - this.#jobMs) / Math.min(++this.#finished, averagedJobs);
      this.#running.delete(job);
      this.#advanceSoon();
    };
    const handling = job.run();
    this.#waiting.delete(job);
    this.#running.set(job, handling);
    void handling.then(() => {
      // The next handler may read what this one has written.
      const keepsSlot = this.#options.max === 1 || job.results.hasConditions;
      const settling = this.#settle(job);
      return keepsSlot ? settling.then(free) : free();
    });
  }

  #giveBack(job: Job): void {
    this.#waiting.delete(job);
    void this.#settle(job);
  }

  async #settle(job: Job): Promise<void> {
    await job.settle().catch(this.#failed);
    this.#held.delete(job);
    if (job === this.#suspect) {
      this.#suspect = undefined;
      suspects.delete(this.#context.runtime);
      this.#suspectSettled();
    }
    this.#advanceSoon();
  }
}
