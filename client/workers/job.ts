/** One lease at a worker: runs the handler for each message, and then settles the lease with the results. */

import { acceptedWait, isPermanentFailure, isRetryLater, LogError } from '../errors.ts';
import { sliceMs } from '../limits.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { type Signal, Stop } from '../runtime/waiting.ts';
import { envelopeOf } from '../streams/reader.ts';
import type { Delivery, Handler } from '../types.ts';
import type { FailureFields, GroupCalls, Lease } from './groupCalls.ts';
import { jobKey, type Settling, settlingKey } from './internals.ts';
import { reasonOf } from './reasons.ts';
import { type Refusal, refusalOf } from './refusals.ts';
import { Results } from './results.ts';
import type { Yielding } from './yielding.ts';

/** What a job needs from its consumer. */
export interface JobContext {
  readonly runtime: Runtime;
  readonly calls: GroupCalls;
  readonly handle: Handler<never>;
  readonly handlerMs: number;
  readonly stopping: Signal;
  readonly closing: AbortSignal;
  readonly yielding: Yielding;
  /** Waits before an acknowledgement is repeated. */
  pause(): Promise<void>;
  report(error: Error): void;
}

export class Job {
  readonly lease: Lease;
  readonly receivedAt: number;
  /** The results of the messages that have succeeded. Those are the first of the lease. */
  results = new Results();
  /** Whether its stream keeps its place in the queue if the job is given back. */
  keepsPlace = true;
  readonly #context: JobContext;
  /** The failure of the message after those that have succeeded. */
  #failure: FailureFields | undefined;
  #cause: unknown;
  #settling: Settling | undefined;
  #sliceEndsAt: number;
  /** When the handler that is running times out. */
  #deadline = Infinity;
  #renewAt: number;
  /** When the newest handler began, and when to tell that to a group that has a rate. */
  #startedAt = 0;
  #reportStartAt = Infinity;
  #startsLater = false;
  /** How many handlers have begun. It is counted only for a group that has a rate. */
  #starts = 0;
  /** Why the job was cut short. */
  #end: Error | undefined;
  #isAborted = false;
  /** It is made only if a handler asks for its signal, because that takes longer than many handlers do. */
  #cancel: AbortController | undefined;
  #renewals: Stop | undefined;
  #leaveHandler: (() => void) | undefined;

  constructor(lease: Lease, context: JobContext) {
    this.lease = lease;
    this.#context = context;
    this.receivedAt = context.runtime.monotonicNow();
    this.#sliceEndsAt = this.receivedAt + sliceMs;
    this.#renewAt = this.receivedAt + context.calls.leaseMsOf(lease) / 3;
  }

  get signal(): AbortSignal {
    this.#cancel ??= new AbortController();
    if (this.#end) this.#cancel.abort(this.#end);
    return this.#cancel.signal;
  }

  /** Whether the next handler may read what this one has written, and must wait for that. */
  get hasConditions(): boolean {
    return this.results.hasConditions && !this.#settling;
  }

  /** Renews the lease, reports its last start and times the handler out, when any of that is due. */
  check(now: number): void {
    if (now >= this.#deadline && !this.#end) {
      const late = new LogError('TIMEOUT', `the handler took more than ${this.#context.handlerMs} ms`);
      this.#fail(late);
      this.interrupt(late);
    }
    if (now >= this.#reportStartAt) {
      this.#reportStartAt = Infinity;
      // Without this, the rate would only wait for the acknowledgement.
      this.#context.calls.reportStart(this.lease, this.#startedMsAgo).catch(() => {});
    }
    if (now < this.#renewAt) return;
    this.#renewAt = Infinity;
    this.#renewals = new Stop();
    this.#context.calls.keepRenewing(this.lease, this.#renewals).catch((error) => this.abort(error));
  }

  /** Like `interrupt`, when the lease is over or there is no time left to settle it. */
  abort(reason: Error): void {
    this.#isAborted ||= !this.#end;
    this.interrupt(reason);
  }
  /** Ends the run. A handler that ignores its signal is left behind. */
  interrupt(reason: Error): void {
    this.#end ??= reason;
    this.#cancel?.abort(this.#end);
    this.#leaveHandler?.();
  }

  /** Resolves with whether the lease still holds. If not, the run has ended. */
  async confirm(): Promise<boolean> {
    const holds = await this.#context.calls.renew(this.lease).catch((error) => this.abort(error));
    if (!holds) this.giveBack();
    return holds === true;
  }
  /** Ends the run without using a try. Whatever the handler returns is dropped. */
  giveBack(): void {
    this.keepsPlace = false;
    this.interrupt(new Error('the message was given back'));
  }

  /** Tells the node that this suspect now runs alone, so that a crash counts against it (R70). Resolves with whether it may run. */
  async confirmAlone(): Promise<boolean> {
    const { runtime, calls, stopping } = this.#context;
    if (stopping.aborted || (this.lease.shared && !(await calls.confirmAlone(this.lease)))) return false;
    this.#sliceEndsAt = runtime.monotonicNow() + sliceMs;
    return true;
  }

  // -------------------------------------------------------------------------------------------------------- running

  /** Resolves when the messages are handled, one has failed, the time slice is over, or the job is aborted. */
  run(): Promise<void> {
    return new Promise((resolve) => {
      this.#leaveHandler = resolve;
      this.#handleAll().then(resolve);
    });
  }

  async #handleAll(): Promise<void> {
    const { runtime, handle, handlerMs, stopping, closing, yielding } = this.#context;
    try {
      for (const message of this.lease.messages) {
        await yielding.ifDue();
        const now = runtime.monotonicNow();
        if (stopping.aborted || this.#end || now >= this.#sliceEndsAt) break;
        this.#deadline = now + handlerMs;
        this.#startedAt = Infinity;
        const handling = handle(deliveryOf(message, this));
        if (!this.#startsLater) this.#noteStart(message);
        const returned = await handling;
        this.#deadline = Infinity;
        if (this.#end || !this.#keep(returned ?? [])) break;
      }
    } catch (error) {
      // Closing the client makes a handler's own calls fail, and that is not the message's fault.
      if (!this.#end && (!closing.aborted || Object(error).code !== 'CLOSED')) this.#fail(error);
    }
  }

  /** The time is taken after the handler has been called, so that it is not before anything that the handler takes for its start. */
  #noteStart(message: Lease['messages'][number]): void {
    const { messages, rate_ms: rateMs } = this.lease;
    if (!rateMs) return;
    this.#starts++;
    this.#startedAt = this.#context.runtime.monotonicNow();
    if (message === messages.at(-1)) this.#reportStartAt = this.#startedAt + rateMs / 2;
  }
  /** For a lease with one message, whose handler reports its own start. */
  delayStart(): () => void {
    this.#startsLater = true;
    return () => this.#noteStart(this.lease.messages[0] as Lease['messages'][number]);
  }
  get #startedMsAgo(): number {
    return Math.max(0, Math.floor(this.#context.runtime.monotonicNow() - this.#startedAt));
  }
  /** The group or the tenant that the handler has asked to hold back. */
  get hold(): FailureFields['hold'] {
    return this.#failure?.hold;
  }

  /** Returns false if the lease cannot take these results. */
  #keep(returned: unknown): boolean {
    try {
      if (!Array.isArray(returned)) throw new TypeError('a handler must return a list of appends, or nothing');
      this.#settling ??= Reflect.get(returned, settlingKey);
      if (this.results.add(returned)) return true;
      if (!new Results().add(returned)) throw new Error('the results do not fit in one write');
    } catch (error) {
      this.#fail(error, true);
    }
    return false;
  }

  /** If its results can never be written, the message would only repeat its effects, so the worker gives up on it. */
  #fail(error: unknown, isUnwritable = false): void {
    this.#deadline = Infinity;
    this.#failure = {
      error: reasonOf(error),
      retry_after_ms: isRetryLater(error) ? acceptedWait(error.afterMs) : undefined,
      hold: isRetryLater(error) ? error.hold : undefined,
      permanent: isPermanentFailure(error) || undefined,
      isUnwritable: isUnwritable && this.#context.calls.limitsTries,
    };
    this.#cause = error;
  }
  #reportFailure(): void {
    if (!this.#failure) return;
    this.#context.report(
      new Error(`a message of ${this.#stream} failed: ${this.#failure.error}`, { cause: this.#cause }),
    );
  }
  get #stream(): string | undefined {
    return this.lease.messages[0]?.stream;
  }

  // ------------------------------------------------------------------------------------------------------- settling

  /** Sends `ack` or `fail`. If the job has not run, that gives its messages back. */
  async settle(): Promise<void> {
    const { calls, stopping, report, pause } = this.#context;
    this.#reportStartAt = Infinity;
    try {
      if (this.#isAborted && this.#failure === undefined) throw this.#end;
      const ownFailure = this.#failure;
      this.#reportFailure();
      for (;;) {
        try {
          const answer = await this.#send();
          if (!this.#failure) this.#settling?.written?.(Object(answer).offsets);
          if (this.#failure !== ownFailure) this.#reportFailure();
          return;
        } catch (thrown) {
          const error = thrown as LogError;
          const refusal = refusalOf(error);
          if (refusal === 'over') throw error;
          if (refusal === 'noRoom' && !stopping.aborted) {
            report(new Error(`the results of ${this.#stream} wait for room: ${error.message}`, { cause: error }));
            await pause();
          } else if (refusal === 'noRoom' || refusal === 'other' || this.results.isEmpty) {
            await this.#reportStartsBeyond(0);
            await calls.settle(this.lease.receipt, []);
            throw error;
          } else if (!this.#fallBack(error)) this.#dropRefused(refusal, error);
        }
      }
    } finally {
      this.#renewals?.abort();
    }
  }

  /** The nodes count only the settled messages against a rate. If further handlers have begun, they must count the whole lease. */
  #reportStartsBeyond(settled: number): Promise<unknown> | undefined {
    return this.#starts > settled ? this.#context.calls.reportStart(this.lease, this.#startedMsAgo) : undefined;
  }

  async #send(): Promise<unknown> {
    const { calls } = this.#context;
    const { lease, results } = this;
    const settled = results.messages + (this.#failure ? 1 : 0);
    const reporting = this.#reportStartsBeyond(settled);
    if (reporting) await reporting;
    const last = lease.messages[settled - 1];
    if (!last) return calls.giveBack(lease, this.keepsPlace);
    return calls.settle(last.receipt, results.joined(), this.#failure, lease.rate_ms && this.#startedMsAgo);
  }

  /** Returns whether there are other results to send. */
  #fallBack(error: LogError): boolean {
    const mayBeKnown = error.code === 'OFFSET_CONFLICT' && !this.#settling?.handlesKnownStreams;
    const withoutKnown = mayBeKnown && this.results.without(error.stream ?? '');
    if (withoutKnown) {
      this.results = withoutKnown;
      return true;
    }
    const settling = this.#settling;
    if (!settling) return false;
    this.#settling = undefined;
    this.results = new Results();
    const others = settling.refused(error);
    if (others) this.#keep(others);
    return true;
  }

  /**
   * Finds the message whose results are refused, without running a handler again. The write is repeated with fewer and fewer
   * results, and with a failure of the first message that it leaves out. It succeeds only once that is the culprit.
   */
  #dropRefused(refusal: Refusal, error: LogError): void {
    const { results } = this;
    const writers = results.writers();
    const middle = writers[Math.ceil(writers.length / 2)];
    if (refusal === 'tooLarge' && middle !== undefined) {
      results.keepBefore(middle);
      this.#failure = undefined;
      return;
    }
    // A node checks a stream against the first result for it.
    const [inConflict] = refusal === 'conflict' ? results.writers(error.stream ?? '') : [];
    results.keepBefore(inConflict ?? (writers.at(-1) as number));
    this.#fail(error, refusal !== 'conflict' && error.proxyStatus === undefined);
  }
}

/** All deliveries share this getter. V8 would keep a getter of their own, and with it the whole job, until a full collection. */
const signalProperty = {
  enumerable: true,
  configurable: true,
  get(this: { readonly [jobKey]: Job }): AbortSignal {
    return this[jobKey].signal;
  },
};

function deliveryOf(message: Lease['messages'][number], job: Job): Delivery<never> {
  const { lease, failures, replayed = false, tenant } = job.lease;
  const delivery = Object.assign(
    envelopeOf<never>(message),
    { lease, failures, replayed },
    tenant !== undefined && { tenant },
  );
  Object.defineProperty(delivery, jobKey, { value: job });
  return Object.defineProperty(delivery, 'signal', signalProperty) as Delivery<never>;
}
