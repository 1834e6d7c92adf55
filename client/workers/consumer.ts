/**
 * Implements `consume()`: a worker of a consumer group, with its pool of slots.
 *
 *   claim --> waiting jobs --a free slot--> running (job.ts) --> settling: ack or fail, with all results
 *
 * Nodes accept results only together with the current lease (R53, R54). So whatever a worker repeats or sends too late, the results
 * of a message are in the log once, and the next job need not wait for an acknowledgement.
 *
 * lookAhead.ts decides how much to claim, suspects.ts when a job must run alone, and yielding.ts when the event loop gets its turn.
 */

import { Attempts } from '../connection/attempts.ts';
import type { LogError } from '../errors.ts';
import type { Busy } from '../messages/writer.ts';
import { TurnoverSet } from '../runtime/turnoverSet.ts';
import { onAbort, repeat, Stop, sleep, within } from '../runtime/waiting.ts';
import { type StreamSource, tooOld } from '../streams/calls.ts';
import type { Consumer, Handler, WorkerOptions } from '../types.ts';
import { GroupCalls, type Lease } from './groupCalls.ts';
import { singleKey } from './internals.ts';
import { Job, type JobContext } from './job.ts';
import { LookAhead, maxWaitingMs } from './lookAhead.ts';
import { type Neighbour, Suspects } from './suspects.ts';
import { Yielding } from './yielding.ts';

/** One timer checks the deadlines of all jobs. */
const checkEveryMs = 25;
/** After a worker has left a suspect to others, it rests for at most this long. Its next claim might bring the same lease. */
const restMs = 1_000;
/** `close()` leaves a suspect a quarter of its timeout to be given back, if that is within these bounds. */
const giveBackMsMin = 2 * checkEveryMs;
const giveBackMsMax = 1_000;
/** These concern one stream, so the worker goes on. A claim gets STREAM_… or BODY_TOO_LARGE if a dead letter is refused (R56). */
const passingCodes = /^(LEASE_LOST|KEY_EXPIRED|STREAM_|TIMER_|BODY_TOO_LARGE)/;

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

/** Stops a client's workers. If handlers are running, it returns a promise that resolves when they have ended or the time is up. */
export function drainWorkers(
  { runtime, busy }: Pick<StreamSource, 'runtime' | 'busy'>,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<unknown> | undefined {
  const handlers = [...busy].flatMap((each) => (each instanceof Worker ? each.drain(timeoutMs) : []));
  return handlers.length > 0 ? within(runtime, timeoutMs, Promise.allSettled(handlers), signal) : undefined;
}

class Worker implements Busy, Neighbour {
  readonly idle: Promise<void>;
  readonly #options: WorkerOptions;
  readonly #concurrency: number;
  readonly #context: JobContext;
  readonly #lookAhead: LookAhead;
  readonly #suspects: Suspects;

  readonly #stopping = new Stop(new TurnoverSet());
  /** Aborts when `close()` has waited long enough. */
  readonly #abandoned = new Stop(new TurnoverSet());
  /** Ends the claims that are in flight. */
  #claiming = new Stop(new TurnoverSet());
  /** The number of leases that those ask for. */
  #asked = 0;

  /** All jobs whose lease has not been settled. */
  readonly #held = new TurnoverSet<Job>();
  /** Those of them that wait for a slot. A suspect is not among them. */
  readonly #waiting = new TurnoverSet<Job>();
  /** The runs of those that take up a slot. */
  readonly #running = new TurnoverSet<{ readonly beganAt: number; readonly handling: Promise<void> }>();
  /** The jobs whose hold has not reached the nodes yet. */
  readonly #holders = new Set<Job>();
  /** A suspect first waits until the other leases are settled. `interruptAt` is set when the client closes. */
  #suspect: { readonly job: Job; isWaiting: boolean; interruptAt: number } | undefined;
  #endRest: (() => void) | undefined;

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
    const yielding = new Yielding(runtime);
    let pausing: Promise<void> | undefined;
    // Each refusal is an entry in the log. So all jobs share one pause, and together repeat at most 100 a second.
    const pause = (): Promise<void> =>
      (pausing ??= sleep(runtime, 500 + 10 * this.#held.size, stopping).then(() => {
        pausing = undefined;
      }));
    this.#context = { runtime, calls, handle, handlerMs, stopping, closing, yielding, pause, report };
    this.#options = options;
    this.#concurrency = concurrency;
    this.#lookAhead = new LookAhead(concurrency, options.max);
    this.#suspects = Suspects.of(runtime);

    const unsubscribe = onAbort(closing, () => this.drain());
    busy.add(this);
    this.#suspects.workers.add(this);
    this.idle = this.#run().finally(() => {
      busy.delete(this);
      this.#suspects.workers.delete(this);
      unsubscribe();
    });
    this.idle.catch(report); // This also keeps the rejection from being unhandled.
  }

  /** Stops claiming. Returns the handlers that still need an open client, which will wait for `timeoutMs`. */
  drain(timeoutMs = Infinity): Promise<void>[] {
    // If a suspect's lease ran out, that would count as its crash. So `close()` gives it back in time.
    const giveBackMs = Math.min(timeoutMs / 4, giveBackMsMax);
    const interruptAt = this.#context.runtime.monotonicNow() + timeoutMs - giveBackMs;
    if (this.#suspect && giveBackMs >= giveBackMsMin)
      this.#suspect.interruptAt = Math.min(this.#suspect.interruptAt, interruptAt);
    this.#stopping.abort();
    this.#claiming.abort();
    this.wake();
    return [...this.runs()].map(({ handling }) => handling);
  }
  abandon(reason: unknown): void {
    this.#abandoned.abort(new Attempts('read').aborted(reason));
    for (const job of this.#held) job.abort(this.#abandoned.reason as Error);
  }

  runs(): ReturnType<Neighbour['runs']> {
    return this.#running;
  }
  wake(): void {
    this.#endRest?.();
    this.#advanceSoon();
  }

  async #run(): Promise<void> {
    const { calls } = this.#context;
    if (!(await calls.put(this.#options))) return;
    if (singleKey in this.#options && !calls.sharesLeases) throw tooOld();
    await new Promise<void>((resolve) => {
      this.#ended = resolve;
      this.#advance();
    });
    if (this.#failure) throw this.#failure;
  }

  /** The first serious error stops the worker, and is thrown once it has settled its other leases. */
  readonly #failed = (error: LogError): void => {
    // The worker may have claimed more than its link can bring in time.
    if (error.code === 'LEASE_LOST') this.#lookAhead.reset();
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
    const mayBegin = !isStopping && !this.#suspects.holdsBack(this);
    for (const job of this.#waiting) {
      if (!mayBegin) this.#giveBack(job);
      else if (this.#holders.size > 0 && this.#isHeldBack(job)) this.#giveBack(job);
      else if (this.#running.size < this.#concurrency) this.#start(job);
      else if (this.#holders.size === 0) break;
    }
    const held = this.#held.size;
    const suspect = this.#suspect;
    if (suspect?.isWaiting && (isStopping || (held === 1 && this.#asked === 0))) {
      suspect.isWaiting = false;
      void this.#startAlone(suspect.job);
    }
    if (mayBegin && !this.#endRest) {
      const load = { unfinished: this.#running.size + this.#waiting.size, held, asked: this.#asked };
      for (const count of this.#lookAhead.claimsFor(load)) void this.#claim(count);
    }
    this.#keepChecking(held > 0);
    if (isStopping && held + this.#asked === 0) this.#ended();
  };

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
    if (this.#suspect && now >= this.#suspect.interruptAt)
      this.#suspect.job.interrupt(new Attempts('read').aborted(new Error('the client was closed')));
    for (const job of this.#waiting) {
      if (now - job.receivedAt < maxWaitingMs) continue;
      this.#lookAhead.reset(); // The jobs have become slower than we thought.
      this.#giveBack(job);
    }
  };

  // --------------------------------------------------------------------------------------------------------- acting

  async #claim(leases: number): Promise<void> {
    const { calls, yielding } = this.#context;
    const { worker = '' } = this.#options;
    const max = singleKey in this.#options ? 1 : this.#lookAhead.leaseMessages;
    this.#asked += leases;
    try {
      const first = await calls.claim({ worker, max, leases }, this.#claiming);
      if (!first) return;
      yielding.noteLoopRan();
      this.#lookAhead.noteAnswer(first);
      for (const lease of [first, ...(first.more ?? [])]) this.#take(lease);
    } catch (error) {
      this.#failed(error as LogError);
    } finally {
      this.#asked -= leases;
      this.#advanceSoon();
    }
  }

  #take(lease: Lease): void {
    const job = new Job(lease, this.#context);
    this.#held.add(job);
    if (!lease.alone || this.#stopping.aborted || this.#suspects.holdsBack(this)) this.#waiting.add(job);
    else if (this.#suspects.isTaken) this.#leaveToOthers(job);
    else {
      this.#suspect = { job, isWaiting: true, interruptAt: Infinity };
      this.#suspects.take(this);
      this.#claiming.abort();
      this.#claiming = new Stop(new TurnoverSet());
    }
  }

  /** The job goes to the back of the queue, so that it does not block this worker. */
  #leaveToOthers(job: Job): void {
    job.keepsPlace = false;
    this.#giveBack(job);
    if (this.#endRest) return;
    const cancelTimer = this.#context.runtime.setTimer(restMs, () => this.wake());
    this.#endRest = () => {
      this.#endRest = undefined;
      cancelTimer();
    };
  }

  async #startAlone(job: Job): Promise<void> {
    await this.#suspects.holdOthers(this.#stopping);
    const mayRun = await job.confirmAlone().catch(this.#failed);
    await (mayRun ? this.#start(job) : this.#settle(job));
    this.#suspect = undefined;
    this.#suspects.release();
  }

  /** Resolves when the lease is settled. */
  async #start(job: Job): Promise<void> {
    const { runtime } = this.#context;
    const beganAt = runtime.monotonicNow();
    const handling = job.run();
    this.#waiting.delete(job);
    const run = { beganAt, handling };
    this.#running.add(run);
    await handling;
    const settling = this.#settle(job);
    // The next handler may read what this one has written, or must not begin because of its hold.
    if (job.hold) await this.#holdBack(job, settling);
    else if (this.#options.max === 1 || job.hasConditions) await settling;
    this.#lookAhead.noteJob(runtime.monotonicNow() - beganAt, job.results.messages);
    this.#running.delete(run);
    this.#advanceSoon();
    await settling;
  }

  /** Until the nodes know of a hold, they may still grant what it covers. */
  async #holdBack(holder: Job, settling: Promise<void>): Promise<void> {
    this.#holders.add(holder);
    this.#advanceSoon();
    await settling;
    this.#holders.delete(holder);
  }
  #isHeldBack({ lease }: Job): boolean {
    for (const holder of this.#holders)
      if (holder.hold === 'group' || holder.lease.tenant === lease.tenant) return true;
    return false;
  }

  #giveBack(job: Job): void {
    this.#waiting.delete(job);
    void this.#settle(job);
  }

  async #settle(job: Job): Promise<void> {
    await job.settle().catch(this.#failed);
    this.#held.delete(job);
    this.#advanceSoon();
  }
}
