/** One lease at a worker: runs the handler for each message, and then settles the lease with the results. */

import { cutWaitWarning, isRetryLater, LogError } from '../errors.ts';
import { sliceMs } from '../limits.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { type Signal, within } from '../runtime/waiting.ts';
import type { Lease, LeasedMessage } from '../wire.ts';
import type { Callbacks } from './callbacks.ts';
import { deliveryOf } from './delivery.ts';
import type { FailureFields, GroupCalls } from './groupCalls.ts';
import type { GroupWork, LeaseControl, LeasedJob, Observer } from './plan.ts';
import { readable, storedErrorOf } from './reasons.ts';
import { refusalOf } from './refusals.ts';
import { Renewals } from './renewals.ts';
import type { Reporter } from './reporter.ts';
import { type Failure, Settlement } from './settlement.ts';
import { needsShare } from './shares.ts';
import type { Yielding } from './yielding.ts';

/** An outcome waits at most this long for the handler's last progress, which matters less. */
const earlierWriteMs = 2_000;

/** What a lease needs from its worker. */
export interface LeaseContext {
  readonly runtime: Runtime;
  readonly calls: GroupCalls;
  readonly work: GroupWork;
  readonly handlerMs: number;
  readonly stopping: Signal;
  readonly closing: AbortSignal;
  readonly yielding: Yielding;
  readonly reporter: Reporter;
  readonly callbacks: Callbacks;
  /** Waits before an acknowledgement is repeated. */
  pause(): Promise<void>;
}

/** A supervised lease has this number of `crashes` once its message has crashed a worker while it ran alone (R87). */
const crashedAlone = 5;

export class HeldLease implements LeaseControl {
  readonly lease: Lease;
  readonly receivedAt: number;
  readonly renewals: Renewals;
  /** If the lease is given back, its stream keeps its place in the queue, goes to the back, or rests for so many milliseconds. */
  returnsTo: 'place' | 'back' | number = 'place';
  readonly #context: LeaseContext;
  readonly #settlement: Settlement;
  #observer: Observer | undefined;
  #earlierWrite: Promise<unknown> | undefined;
  #reported: Failure | undefined;
  #sliceEndsAt: number;
  #isHandling = false;
  /** When the handler that is running times out. */
  #deadline = Infinity;
  /** When the newest handler began, and when to tell that to a group that has a rate. */
  #startedAt = 0;
  #reportStartAt = Infinity;
  #startsLater = false;
  /** How many handlers have begun. It is counted only for a group that has a rate. */
  #starts = 0;
  /** Why the run was cut short. */
  #end: Error | undefined;
  /** Why the lease cannot be settled any more. */
  #loss: Error | undefined;
  #isClosing = false;
  /** It is made only if a handler asks for its signal, because that takes longer than many handlers do. */
  #cancel: AbortController | undefined;
  /** When to stop waiting for a handler that has been told to stop. */
  #leaveAt = Infinity;
  #endRun: (() => void) | undefined;
  /** When the handler's slot is free at the latest, and what frees it before that. */
  #slotEndsAt = Infinity;
  #freeSlot: (() => void) | undefined;

  constructor(lease: Lease, context: LeaseContext) {
    const { runtime, calls } = context;
    this.lease = lease;
    this.#context = context;
    this.receivedAt = runtime.monotonicNow();
    this.#sliceEndsAt = this.receivedAt + sliceMs;
    this.renewals = new Renewals(lease, calls, this.receivedAt);
    this.#settlement = new Settlement(calls.triesOf(lease) !== 0);
  }

  get signal(): AbortSignal {
    this.#cancel ??= new AbortController();
    if (this.#end) this.#cancel.abort(this.#end);
    return this.#cancel.signal;
  }
  /** The number of messages that have succeeded. */
  get handled(): number {
    return this.#settlement.results.messages;
  }
  /** Whether the next handler may read what this one has written, and must wait for that. */
  get hasConditions(): boolean {
    return this.#settlement.hasConditions;
  }
  /** The group or the tenant that the handler has asked to hold back. */
  get hold(): FailureFields['hold'] {
    return this.#settlement.failure?.fields.hold;
  }
  get #stream(): string {
    return this.lease.messages[0]?.stream ?? '';
  }

  // --------------------------------------------------------------------------------------------- what handlers can do

  get job(): LeasedJob | undefined {
    return this.lease.messages[0]?.job;
  }
  get provenCrashes(): number {
    const { supervised, alone } = this.lease;
    // Without supervision, a message is marked after its second crash, and the lease does not say whether it ran alone (R70).
    if (!supervised) return alone ? 2 : 0;
    return this.hasCrashedAlone ? crashedAlone : 0;
  }
  get hasCrashedAlone(): boolean {
    return this.lease.crashes === crashedAlone;
  }
  isFirst({ offset }: { readonly offset: string }): boolean {
    return this.lease.messages[0]?.offset === offset;
  }
  delayStart(): () => void {
    this.#startsLater = true;
    return () => this.#noteStart(this.lease.messages[0] as LeasedMessage);
  }
  clearDeadline(): void {
    this.#deadline = Infinity;
  }
  restartDeadline(): void {
    this.#deadline = this.#context.runtime.monotonicNow() + this.#context.handlerMs;
  }
  async confirm(): Promise<boolean> {
    const holds = await this.#context.calls.renew(this.lease).catch(this.#lose);
    if (!holds) this.giveBack();
    return holds === true;
  }
  giveBack(): void {
    this.returnsTo = 'back';
    this.#interrupt(new Error('the message was given back'), 0);
  }
  leaveHandler(): void {
    this.#slotEndsAt = 0;
    this.#endRun?.();
    this.#freeSlot?.();
  }
  observe(observer: Observer): void {
    this.#observer = observer;
  }
  warn(text: string, cause?: unknown): void {
    this.#context.reporter.warn(text, this.#stream, cause);
  }

  // ------------------------------------------------------------------------------------------------------ stopping

  /** Renews the lease, reports its last start and times the handler out, when any of that is due. */
  check(now: number): void {
    const { calls, handlerMs } = this.#context;
    if (now >= this.#deadline && !this.#end) {
      const late = new LogError('TIMEOUT', `the handler took more than ${handlerMs} ms`);
      this.#settlement.fail(late);
      this.#reportFailure();
      this.#interrupt(late, this.#mustRunByItself ? calls.leaseMsOf(this.lease) : 0);
    }
    if (now >= this.#leaveAt) this.#endRun?.();
    if (now >= this.#reportStartAt) {
      this.#reportStartAt = Infinity;
      // Without this, the rate would only wait for the acknowledgement.
      calls.reportStart(this.lease, this.#startedMsAgo).catch(() => {});
    }
    this.renewals.check(now, this.#lose);
  }

  /** Whether another handler in this one's place would break an order or a limit, for as long as this one runs (R88). */
  get #mustRunByItself(): boolean {
    const { work, calls } = this.#context;
    return calls.isLimited(this.lease) || (work.keepsOrder?.(this.#stream) ?? true);
  }

  /** The client is closing, and its time is up. The handler gets `waitMs` to heed its signal. */
  close(reason: Error, waitMs: number): void {
    this.#isClosing = true;
    this.#interrupt(reason, waitMs);
  }
  /** Like `close`, when there is no time left to settle the lease. */
  abandon(reason: Error): void {
    this.#loss ??= reason;
    this.#interrupt(reason, 0);
  }
  /** Under a limit, the lease may only have been revoked, and then it still keeps the handler's place. */
  readonly #lose = (reason: Error): void => {
    this.#loss ??= reason;
    this.#interrupt(reason, this.lease.limited ? this.#context.calls.leaseMsOf(this.lease) : 0);
  };

  /** Ends the run. A handler that ignores its signal for `waitMs` is left behind. */
  #interrupt(reason: Error, waitMs: number): void {
    const { runtime, calls } = this.#context;
    const now = runtime.monotonicNow();
    this.#end ??= reason;
    this.#cancel?.abort(this.#end);
    this.#leaveAt = Math.min(this.#leaveAt, now + waitMs);
    this.#slotEndsAt = Math.min(this.#slotEndsAt, now + calls.leaseMsOf(this.lease));
    if (waitMs === 0) this.#endRun?.();
  }

  /** If the handler was left behind, this returns a promise that resolves when it ends, or a lease time after it was told to. */
  overrun(): Promise<void> | undefined {
    const { runtime, stopping } = this.#context;
    const leftMs = this.#isHandling ? this.#slotEndsAt - runtime.monotonicNow() : 0;
    if (leftMs <= 0) return undefined;
    const freed = new Promise<void>((resolve) => {
      this.#freeSlot = resolve;
    });
    return within(runtime, leftMs, freed, stopping);
  }

  // ------------------------------------------------------------------------------------------------------- running

  /** Tells the node that this suspect now begins, so that a crash counts against it (R70, R87). Resolves with whether it may run. */
  async confirmSuspect(): Promise<boolean> {
    const { runtime, calls, stopping } = this.#context;
    // If the node refuses, the work has been withdrawn or the lease is lost. Giving it back is right either way.
    if (stopping.aborted || (this.lease.shared && !(await calls.confirmSuspect(this.lease).catch(() => false))))
      return false;
    this.#sliceEndsAt = runtime.monotonicNow() + sliceMs;
    return true;
  }

  /** Resolves when the messages are handled, one has failed, the time slice is over, or the handler is left behind. */
  run(): Promise<void> {
    return new Promise((resolve) => {
      this.#endRun = resolve;
      this.#handleAll().then(resolve);
    });
  }

  async #handleAll(): Promise<void> {
    const { runtime, work, handlerMs, stopping, closing, yielding } = this.#context;
    if (needsShare(this.lease) && !(await this.confirmSuspect())) return;
    if (this.lease.crashes || this.lease.alone) this.#reportCrashes();
    try {
      for (const message of this.lease.messages) {
        await yielding.ifDue();
        const now = runtime.monotonicNow();
        if (stopping.aborted || this.#end || now >= this.#sliceEndsAt) break;
        this.#deadline = now + handlerMs;
        this.#startedAt = Infinity;
        this.#isHandling = true;
        const handling = work.handle(deliveryOf(message, this), this);
        if (!this.#startsLater) this.#noteStart(message);
        const returned = await handling;
        this.#noteEnd();
        if (this.#end || !this.#settlement.keep(returned)) break;
      }
    } catch (thrown) {
      const error = readable(thrown);
      this.#noteEnd();
      // Closing the client makes a handler's own calls fail, and that is not the message's fault.
      if (!this.#end && (!closing.aborted || Object(error).code !== 'CLOSED')) this.#settlement.fail(error);
    }
  }

  /** The time is taken after the handler has been called, so that it is not before anything that the handler takes for its start. */
  #noteStart(message: LeasedMessage): void {
    const { messages, rate_ms: rateMs } = this.lease;
    if (!rateMs) return;
    this.#starts++;
    this.#startedAt = this.#context.runtime.monotonicNow();
    if (message === messages.at(-1)) this.#reportStartAt = this.#startedAt + rateMs / 2;
  }
  #noteEnd(): void {
    this.#isHandling = false;
    this.#deadline = Infinity;
    this.#freeSlot?.();
  }
  get #startedMsAgo(): number {
    return Math.max(0, Math.floor(this.#context.runtime.monotonicNow() - this.#startedAt));
  }

  // ----------------------------------------------------------------------------------------------------- reporting

  #reportCrashes(): void {
    const text = this.lease.alone
      ? 'runs alone, because it may be what crashes its workers. If this one crashes too, it gets the blame'
      : 'runs again, because its last lease ran out: that worker crashed, was blocked or cut off, or never received the lease';
    this.warn(text);
  }

  /** The try that has failed, counted from 1. */
  get #try(): number {
    return 1 + (this.handled === 0 ? this.lease.failures : 0);
  }
  #isLast({ fields }: Failure): boolean {
    const tries = this.#context.calls.triesOf(this.lease);
    return fields.permanent === true || fields.isUnwritable || (!fields.hold && tries > 0 && this.#try >= tries);
  }

  #reportFailure(): void {
    const { failure } = this.#settlement;
    if (!failure || failure === this.#reported) return;
    this.#reported = failure;
    const { reporter, work } = this.#context;
    const { fields, cause, hasRun } = failure;
    reporter.notice(work.group, new Error(`a message of ${this.#stream} failed: ${fields.error}`, { cause }));
    const isLast = this.#isLast(failure);
    const warning = cutWaitWarning(cause);
    if (warning && !isLast) this.warn(warning);
    const isOnPurpose = isRetryLater(cause) && cause.cause === undefined && !isLast;
    if (isOnPurpose || this.#observer?.failed) return;
    const what = hasRun ? 'was handled, but its results cannot be written. It has failed' : 'has failed';
    reporter.printFailure(
      `${what} on try ${this.#try}, and ${isLast ? 'is dead' : 'will be tried again'}`,
      this.#stream,
      cause,
    );
  }

  #tellObserver({ done, failed }: Observer, isStored: boolean): void {
    const { callbacks } = this.#context;
    const { failure } = this.#settlement;
    const report = (name: string) => (error: unknown) => this.warn(`has a callback ${name} that has thrown`, error);
    if (!failure && isStored && done && this.handled > 0) callbacks.run(done, report('onDone'));
    if (failure && !failure.fields.hold && failed)
      callbacks.run(() => failed(failure.cause, isStored && this.#isLast(failure)), report('onFailed'));
  }

  // ------------------------------------------------------------------------------------------------------ settling

  settleAfter(write: Promise<unknown>): void {
    this.#earlierWrite = write;
  }

  /** Sends `ack` or `fail`. If the lease has not run, that gives its messages back. */
  async settle(): Promise<void> {
    let isStored = false;
    let isWithdrawn = false;
    this.#reportStartAt = Infinity;
    try {
      this.#reportFailure();
      if (this.#earlierWrite)
        await within(this.#context.runtime, earlierWriteMs, this.#earlierWrite, this.#context.closing);
      if (this.#loss) throw this.#loss;
      if (this.#isClosing && this.#isHandling) await this.#leaveBehind();
      await this.#write();
      isStored = true;
      this.#reportFailure();
    } catch (error) {
      const isLost = (error as LogError).code === 'LEASE_LOST';
      isWithdrawn = isLost && !this.renewals.areOverdue(this.#context.runtime);
      if (isLost) await this.#afterLoss(isWithdrawn);
      throw error;
    } finally {
      this.renewals.stop();
      if (this.#observer && !isWithdrawn) this.#tellObserver(this.#observer, isStored);
    }
  }

  /** Ends the lease of a handler that has ignored its signal when the client closed. It always rejects. */
  async #leaveBehind(): Promise<never> {
    const { supervised, alone } = this.lease;
    // An older log format can only let the lease run out. That counts as a crash, which must not convict a suspect.
    const givesBack = !this.#mustRunByItself || (alone && !supervised);
    const writing = givesBack || supervised ? this.#write(!givesBack) : undefined;
    const details = await writing?.then(
      () => undefined,
      (cause) => ({ cause }),
    );
    throw new LogError(
      'ABORTED',
      `the client was closed, but the handler of ${this.#stream} has ignored its signal`,
      details,
    );
  }

  async #afterLoss(isWithdrawn: boolean): Promise<void> {
    const { calls, reporter } = this.#context;
    if (!isWithdrawn) {
      const advice =
        'If handlers block the event loop that long, alone or in a row, move their work to threads, or raise leaseMs';
      const text = `may run again, because this worker could not renew its lease within ${calls.leaseMsOf(this.lease)} ms`;
      reporter.print(`${text}. ${advice}`, this.#stream);
    }
    // This frees the place of a revoked lease (R88). Without it, that happens when the lease runs out.
    if (this.lease.limited && !this.#isHandling) await calls.giveBack(this.lease, 'place').catch(() => {});
  }

  async #write(lingers = false): Promise<void> {
    const { calls, stopping, pause } = this.#context;
    const settlement = this.#settlement;
    for (;;) {
      try {
        const answer = await this.#send(lingers);
        if (!settlement.failure) settlement.hooks?.written?.(Object(answer).offsets);
        return;
      } catch (thrown) {
        const error = thrown as LogError;
        const refusal = refusalOf(error);
        if (refusal === 'over') throw error;
        if (refusal === 'noRoom' && !stopping.aborted) {
          this.#reportNoRoom(error);
          await pause();
        } else if (refusal === 'noRoom' || refusal === 'other' || settlement.isEmpty) {
          await this.#reportStartsBeyond(0);
          await calls.settle(this.lease.receipt, []);
          throw error;
        } else settlement.revise(refusal, error);
      }
    }
  }
  #reportNoRoom(cause: LogError): void {
    const { reporter, work } = this.#context;
    reporter.notice(work.group, new Error(`the results of ${this.#stream} wait for room: ${cause.message}`, { cause }));
    reporter.print('has results that wait for room', this.#stream, cause);
  }

  /** The nodes count only the settled messages against a rate. If further handlers have begun, they must count the whole lease. */
  #reportStartsBeyond(settled: number): Promise<unknown> | undefined {
    return this.#starts > settled ? this.#context.calls.reportStart(this.lease, this.#startedMsAgo) : undefined;
  }

  async #send(lingers: boolean): Promise<unknown> {
    const { calls } = this.#context;
    const { lease } = this;
    const { results, failure, outcomeJson } = this.#settlement;
    const settled = results.messages + (failure && !lingers ? 1 : 0);
    const reporting = this.#reportStartsBeyond(settled);
    if (reporting) await reporting;
    const last = lease.messages[settled - 1];
    if (lingers) return calls.linger((last ?? lease).receipt, results.joined());
    if (!last) return calls.giveBack(lease, this.returnsTo);
    const fields = failure && this.#fieldsOf(failure);
    return calls.settle(last.receipt, results.joined(), fields, lease.rate_ms && this.#startedMsAgo, outcomeJson);
  }

  #fieldsOf(failure: Failure): FailureFields {
    const fields = { ...failure.fields, thrown: this.job && storedErrorOf(failure.cause) };
    // `onFailed` will hear that the job is dead, and that must hold even if the group has got more tries since.
    return this.#observer?.failed && this.#isLast(failure)
      ? { ...fields, permanent: true, retry_after_ms: undefined }
      : fields;
  }
}
