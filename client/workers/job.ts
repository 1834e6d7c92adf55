/** One lease at a worker: runs the handler for each message, and then settles the lease with the results. */

import { LogError } from '../errors.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { Signal } from '../runtime/waiting.ts';
import { envelopeOf } from '../streams/reader.ts';
import type { Delivery, Handler } from '../types.ts';
import type { FailureFields, GroupCalls, Lease } from './groupCalls.ts';
import { reasonOf } from './reasons.ts';
import { Results } from './results.ts';

/** What a job needs from its consumer. */
export interface JobContext {
  readonly runtime: Runtime;
  readonly calls: GroupCalls;
  readonly handle: Handler<never>;
  readonly handlerMs: number;
  readonly stopping: Signal;
  readonly closing: AbortSignal;
  /** Returns a promise if the handlers have kept the event loop for long, so that renewals get their turn. */
  yieldIfDue(): Promise<void> | undefined;
  /** Waits before an acknowledgement is repeated. */
  pause(): Promise<void>;
  report(error: Error): void;
}

/** An acknowledgement that is refused with one of these would succeed once an operator has made room. */
const noRoomCodes = /^(STREAM_LIMIT|STREAM_FULL|TIMER_LIMIT)/;
/** With these, the results themselves are wrong, or too large for a proxy. No other refusal is the fault of a message. */
const isAboutResults = ({ code, message }: LogError): boolean =>
  /^(STREAM_(?!LIMIT|FULL)|OFFSET_|PARAMETER_|MALFORMED_|NOT_UTF8)|_TOO_LARGE/.test(code) ||
  message.startsWith('HTTP 413');

export class Job {
  readonly lease: Lease;
  readonly receivedAt: number;
  readonly results = new Results();
  readonly #context: JobContext;
  /** The receipts of the last message whose results count, and of the one that the handler has now. */
  #handled: string;
  #current: string;
  #failure: FailureFields | undefined;
  #deadline = Infinity;
  #renewAt: number;
  /** Why the job was cut short. */
  #end: Error | undefined;
  /** It is made only if a handler asks for its signal, because that takes longer than many handlers do. */
  #cancel: AbortController | undefined;
  #renewals: AbortController | undefined;
  #leaveHandler: (() => void) | undefined;

  constructor(lease: Lease, context: JobContext) {
    this.lease = lease;
    this.#context = context;
    this.receivedAt = context.runtime.monotonicNow();
    this.#handled = this.#current = lease.receipt;
    this.#renewAt = this.receivedAt + context.calls.leaseMsOf(lease) / 3;
  }

  get signal(): AbortSignal {
    this.#cancel ??= new AbortController();
    if (this.#end) this.#cancel.abort(this.#end);
    return this.#cancel.signal;
  }

  /** Renews the lease and times the handler out, when either is due. */
  check(now: number): void {
    if (now >= this.#deadline && !this.#end) {
      const late = new LogError('TIMEOUT', `the handler took more than ${this.#context.handlerMs} ms`);
      this.#fail(late);
      this.abort(late);
    }
    if (now < this.#renewAt) return;
    this.#renewAt = Infinity;
    this.#renewals = new AbortController();
    this.#context.calls.keepRenewing(this.lease, this.#renewals.signal).catch((error) => this.abort(error));
  }

  /** A handler that ignores its signal is left behind. */
  abort(reason: Error): void {
    this.#end ??= reason;
    this.#cancel?.abort(this.#end);
    this.#leaveHandler?.();
  }

  /** Resolves when the messages are handled, one has failed, or the job is aborted. */
  run(): Promise<void> {
    return new Promise((resolve) => {
      this.#leaveHandler = resolve;
      this.#handleAll().then(resolve);
    });
  }

  async #handleAll(): Promise<void> {
    const { handle, handlerMs, stopping, closing, yieldIfDue } = this.#context;
    const { messages, receipt } = this.lease;
    try {
      for (const message of messages) {
        await yieldIfDue();
        if (stopping.aborted || this.#end) break;
        this.#current = message.receipt;
        this.#deadline = this.#context.runtime.monotonicNow() + handlerMs;
        const appends = (await handle(deliveryOf(message, this))) ?? [];
        this.#deadline = Infinity;
        if (this.#end) break;
        if (!Array.isArray(appends)) throw new TypeError('a handler must return a list of appends, or nothing');
        if (this.results.add(appends)) this.#handled = message.receipt;
        else if (this.#handled === receipt) throw new Error('the results do not fit in one write');
        else break;
      }
    } catch (error) {
      // Closing the client makes a handler's own calls fail, and that is not the message's fault.
      if (!this.#end && (!closing.aborted || Object(error).code !== 'CLOSED')) this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#deadline = Infinity;
    // The names also identify the errors of another copy of this library.
    const { name, afterMs } = Object(error);
    const reason = reasonOf(error);
    this.#failure = {
      error: reason,
      retry_after_ms: name === 'RetryLater' ? afterMs : undefined,
      permanent: name === 'PermanentFailure' || undefined,
    };
    this.#handled = this.#current;
    this.#context.report(new Error(`a message of ${this.#stream} failed: ${reason}`, { cause: error }));
  }
  get #stream(): string | undefined {
    return this.lease.messages[0]?.stream;
  }

  /** Sends `ack` or `fail`. If the job has not run, that gives its messages back. */
  async settle(): Promise<void> {
    const { calls, stopping, report, pause } = this.#context;
    try {
      if (this.#end && this.#failure === undefined) throw this.#end;
      for (;;) {
        try {
          return void (await calls.settle(this.#handled, this.results.joined(), this.#failure));
        } catch (thrown) {
          const error = thrown as LogError;
          if (!noRoomCodes.test(error.code) || stopping.aborted) return await this.#settleRefused(error);
          report(new Error(`the results of ${this.#stream} wait for room: ${error.message}`, { cause: error }));
          await pause();
        }
      }
    } finally {
      this.#renewals?.abort(null);
    }
  }

  async #settleRefused(error: LogError): Promise<void> {
    const { calls, report } = this.#context;
    if (/^(LEASE_LOST|KEY_EXPIRED|TIMEOUT)/.test(error.code)) throw error;
    // Any of the messages may have caused the refusal. The next leases hold one each, which finds the culprit (R55).
    await calls.settle(this.lease.receipt, [], isAboutResults(error) ? { error: reasonOf(error) } : undefined);
    if (!isAboutResults(error)) throw error;
    report(error);
  }
}

function deliveryOf(message: Lease['messages'][number], job: Job): Delivery<never> {
  const { lease, failures, replayed = false } = job.lease;
  return {
    ...envelopeOf<never>(message),
    lease,
    failures,
    replayed,
    get signal() {
      return job.signal;
    },
  };
}
