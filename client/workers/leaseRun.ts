/**
 * Calls the handler for each message of a lease, and keeps what it returns in the lease's settlement.
 *
 *   between <--> handling --interrupt--> stopping --its time is up--> leftBehind
 *      |                                    |                             |
 *      '--> ended <---- the handler ends ---'-----------------------------'
 *
 * JavaScript cannot end a running function. So an interrupted handler first gets time to heed its signal, and is then left behind: the
 * run is *over* and the lease can be settled, but the handler keeps its slot for up to one lease time.
 *
 * Invariants: one handler runs at a time, and none begins after an interruption. What an interrupted one returns or throws is dropped.
 */

import { errorCode } from '../../protocol/unknown.ts';
import { LogError } from '../common/errors.ts';
import { sliceMs } from '../common/limits.ts';
import { StopWithSignal, within } from '../runtime/waiting.ts';
import type { EncodedAppend } from '../streams/calls.ts';
import type { Reservation } from '../streams/shortcuts.ts';
import type { GroupSettingsJson, Lease, LeasedMessage } from '../wire.ts';
import type { Held } from './context.ts';
import { deliveryOf } from './delivery.ts';
import { type OwnResults, writesTo } from './ownResults.ts';
import type { BlamedStep, LeaseControl, LeasedJob, Observer, Return, StepSettings, StoredAppends } from './plan.ts';
import { readable } from './reasons.ts';
import { needsShare } from './shares.ts';
import { Starts } from './starts.ts';
import { moved, type Transitions } from './states.ts';
import { reportCrashes, reportFailure, reportTryOfStep, subjectOf } from './tryReports.ts';

/** A lease has this number of `crashes` once its message has crashed a worker while it ran alone (R87). */
const crashedAlone = 5;

type State =
  | { readonly name: 'between' | 'ended' }
  | { readonly name: 'handling'; deadline: number }
  | { readonly name: 'stopping'; readonly leaveAt: number; readonly slotEndsAt: number }
  | { readonly name: 'leftBehind'; slotEndsAt: number; freeSlot?: () => void };

const transitions: Transitions<State['name']> = {
  between: ['handling', 'ended'],
  handling: ['between', 'stopping'],
  stopping: ['stopping', 'leftBehind', 'ended'],
  leftBehind: ['ended'],
  ended: [],
};
const between: State = { name: 'between' };
const ended: State = { name: 'ended' };
const nothing = (): void => {};

export class LeaseRun implements LeaseControl {
  readonly beganAt: number;
  /** Resolves when the messages are handled, one has failed, the time slice is used up, or the handler is left behind. */
  readonly over: Promise<void>;
  /** Only a group that has a rate counts the starts of handlers. */
  readonly starts: Starts | undefined;
  onCheck: ((now: number) => void) | undefined;
  onSlotFreed: (() => void) | undefined;
  readonly #held: Held;
  readonly #resolveOver: () => void;
  #state = between;
  /** Why the run was cut short. That can also happen after it is over, and still aborts the signal. */
  #interruption: { readonly reason: Error; byClose: boolean } | undefined;
  /** It is made only if a handler asks for it. */
  #stop: StopWithSignal | undefined;
  /** The message whose handler has not returned yet. */
  #current: LeasedMessage | undefined;
  /** The streams and prefixes that handlers have read, and that have not been compared with the results yet. */
  #reads: Set<string> | undefined;
  /** Resolves when no dropped function of a step needs the slot any more. */
  #slotKept: Promise<unknown> | undefined;

  /** The first handler is called after the current function has returned. */
  constructor(held: Held) {
    const { lease, context } = held;
    let resolveOver = nothing;
    this.over = new Promise((resolve) => {
      resolveOver = resolve;
    });
    this.#resolveOver = resolveOver;
    this.#held = held;
    this.beganAt = context.runtime.monotonicNow();
    this.starts = lease.rate_ms ? new Starts(lease, lease.rate_ms, context) : undefined;
    void this.#handleAll();
  }

  get isOver(): boolean {
    return this.#state.name === 'ended' || this.isLeftBehind;
  }
  get isLeftBehind(): boolean {
    return this.#state.name === 'leftBehind';
  }
  /** Whether the handler has ignored its signal when the client closed. */
  get outlastsClient(): boolean {
    return this.isLeftBehind && this.#interruption?.byClose === true;
  }

  #moveTo(next: State): void {
    const last = this.#state;
    moved(transitions, last.name, next.name);
    this.#state = next;
    if (last.name === 'leftBehind') last.freeSlot?.();
    else if (this.isOver) this.#resolveOver();
  }

  // ------------------------------------------------------------------------------------------------------- running

  async #handleAll(): Promise<void> {
    const held = this.#held;
    const { lease, settlement } = held;
    const { runtime, inContext, handlerMs, stopping, closing, yielding, ownResults } = held.context;
    if (needsShare(lease) && !(await held.confirmSuspect())) return this.#end();
    // A suspect has just been confirmed, however long it had to wait for that.
    const sliceEndsAt = (this.isSuspect ? runtime.monotonicNow() : held.claim.receivedAt) + sliceMs;
    try {
      if (lease.crashes || lease.alone) reportCrashes(held);
      for (const message of lease.messages) {
        await yielding.ifDue();
        const now = runtime.monotonicNow();
        if (stopping.aborted || this.#interruption || now >= sliceEndsAt) break;
        this.#moveTo({ name: 'handling', deadline: now + handlerMs });
        settlement.hasBegun = true;
        this.starts?.expect(message);
        const handling = inContext(() => this.#handle(message));
        this.starts?.noteUnlessDelayed();
        const returned = await handling;
        this.#current = undefined;
        if (this.#interruption) break;
        this.#moveTo(between);
        if (!settlement.keep(returned)) break;
        if (ownResults && !settlement.isEmpty && this.#mayReadResults(ownResults)) break;
      }
    } catch (thrown) {
      const error = readable(thrown);
      // Closing the client makes a handler's own calls fail, and that is not the message's fault.
      const isFailure = !this.#interruption && !(closing.aborted && errorCode(error) === 'CLOSED');
      if (isFailure) settlement.fail(error);
    }
    this.#end();
  }

  #handle(message: LeasedMessage): unknown {
    const { runtime, work, ownResults } = this.#held.context;
    const delivery = deliveryOf(message, this);
    if (!ownResults || !runtime.handlerReads) return work.handle(delivery, this);
    this.#current = message;
    const beforeRead = (name: string) => (this.#current === message ? this.#beforeRead(name, ownResults) : undefined);
    return runtime.handlerReads.run(beforeRead, () => work.handle(delivery, this));
  }

  #beforeRead(name: string, ownResults: OwnResults): Promise<unknown> | undefined {
    const { settlement, claim } = this.#held;
    this.#reads = (this.#reads ?? new Set<string>()).add(name);
    if (!writesTo(settlement.results.returned, name)) return ownResults.untilWritten(name);
    ownResults.areRead = true;
    const text = `earlier results for ${name} must be written before it is read, so this message will be delivered again`;
    const reason = new LogError('ABORTED', text);
    if (this.#state.name === 'handling') this.interrupt(reason, claim.leaseMs);
    throw reason;
  }

  /** Whether the next handler is likely to read the results so far. Where reads cannot be seen, any handler may. */
  #mayReadResults(ownResults: OwnResults): boolean {
    const { settlement, context } = this.#held;
    ownResults.areRead ||=
      !context.runtime.handlerReads ||
      [...(this.#reads ?? [])].some((name) => writesTo(settlement.results.returned, name));
    this.#reads = undefined;
    return ownResults.areRead;
  }

  /** Call it when no handler is running, and none is to begin. */
  #end(): void {
    this.#current = undefined;
    if (this.#state.name === 'handling') this.#moveTo(between);
    if (this.#state.name !== 'ended') this.#moveTo(ended);
  }

  // ------------------------------------------------------------------------------------------------------ stopping

  /** Times the handler out, leaves it behind and reports its start, when any of that is due. */
  check(now: number): void {
    const state = this.#state;
    if (state.name === 'handling' && now >= state.deadline) this.#timeOut();
    else if (state.name === 'handling') this.onCheck?.(now);
    if (state.name === 'stopping' && now >= state.leaveAt) this.#leave(state.slotEndsAt);
    if (!this.isOver) this.starts?.check(now);
  }

  #timeOut(): void {
    const held = this.#held;
    const late = new LogError('TIMEOUT', `the handler took more than ${held.context.handlerMs} ms`);
    held.settlement.fail(late);
    reportFailure(held);
    this.interrupt(late, held.mustRunByItself ? held.claim.leaseMs : 0);
  }

  /** Aborts the signal, and ends the run. A handler that ignores its signal for `waitMs` is left behind. */
  interrupt(reason: Error, waitMs: number): void {
    const { context, claim } = this.#held;
    const state = this.#state;
    this.#interruption ??= { reason, byClose: false };
    if (state.name === 'between') this.#moveTo(ended);
    else if (state.name === 'handling' || state.name === 'stopping') {
      const now = context.runtime.monotonicNow();
      const earlier = state.name === 'stopping' ? state : { leaveAt: Infinity, slotEndsAt: now + claim.leaseMs };
      const { slotEndsAt } = earlier;
      this.#moveTo({ name: 'stopping', leaveAt: Math.min(earlier.leaveAt, now + waitMs), slotEndsAt });
      if (waitMs === 0) this.#leave(slotEndsAt);
    }
    // The signal's listeners are the handler's code.
    context.inContext(() => this.#stop?.abort(this.#interruption?.reason));
  }
  /** Like `interrupt`, when the client is closing and its time is up. */
  close(reason: Error, waitMs: number): void {
    this.#interruption = { reason: this.#interruption?.reason ?? reason, byClose: true };
    this.interrupt(reason, waitMs);
  }

  #leave(slotEndsAt: number): void {
    this.#moveTo({ name: 'leftBehind', slotEndsAt });
  }

  /** If any code was left behind, this returns a promise that resolves when it ends, or a lease time after it was asked to stop. */
  overrun(): Promise<unknown> | undefined {
    const state = this.#state;
    if (state.name !== 'leftBehind') return this.#slotKept;
    const { runtime, stopping } = this.#held.context;
    const leftMs = state.slotEndsAt - runtime.monotonicNow();
    if (leftMs <= 0) return this.#slotKept;
    const freed = new Promise<void>((resolve) => {
      state.freeSlot = resolve;
    });
    return Promise.all([this.#slotKept, within(runtime, leftMs, freed, stopping)]);
  }

  // --------------------------------------------------------------------------------------------- what handlers can do

  get lease(): Lease {
    return this.#held.lease;
  }
  get interruption(): StopWithSignal {
    this.#stop ??= new StopWithSignal();
    if (this.#interruption) this.#stop.abort(this.#interruption.reason);
    return this.#stop;
  }
  get signal(): AbortSignal {
    return this.interruption.signal;
  }
  get job(): LeasedJob | undefined {
    return this.lease.messages[0]?.job;
  }
  reserveNext(): Reservation | undefined {
    const held = this.#held;
    const reservation = this.#state.name === 'handling' ? held.context.reserveAfter(held) : undefined;
    if (reservation) held.settlement.reservations = [...held.settlement.reservations, reservation];
    return reservation;
  }
  get provenCrashes(): number {
    return this.hasCrashedAlone ? crashedAlone : 0;
  }
  get hasCrashedAlone(): boolean {
    return this.lease.crashes === crashedAlone;
  }
  get isSuspect(): boolean {
    return needsShare(this.lease) || this.lease.alone === true;
  }
  get isLimited(): boolean {
    return Boolean(this.lease.limited ?? this.lease.rate_ms);
  }
  isFirst({ offset }: { readonly offset: string }): boolean {
    return this.lease.messages[0]?.offset === offset;
  }
  delayStart(): () => void {
    return this.starts?.delay() ?? nothing;
  }
  clearDeadline(): void {
    if (this.#state.name === 'handling') this.#state.deadline = Infinity;
  }
  restartDeadline(): void {
    const { runtime, handlerMs } = this.#held.context;
    if (this.#state.name === 'handling') this.#state.deadline = runtime.monotonicNow() + handlerMs;
  }
  async confirm(): Promise<boolean> {
    const held = this.#held;
    const holds = await held.context.calls.renew(held.lease).catch((error) => held.lose(error));
    if (!holds) this.release();
    return holds === true;
  }
  isHeld(): Promise<boolean> {
    const { calls, closing } = this.#held.context;
    return calls
      .renew(this.lease, closing)
      .catch((error) => (error.code === 'LEASE_LOST' ? false : Promise.reject(error)));
  }
  lose(reason: Error): void {
    this.#held.lose(reason);
  }
  release(to: Return = 'back'): void {
    this.#held.settlement.returnsTo = to;
    this.interrupt(new Error('the work was given back'), 0);
  }
  setBegun(hasBegun: boolean): void {
    this.#held.settlement.hasBegun = hasBegun;
  }
  get isWaiting(): boolean {
    const { returnsTo, step } = this.#held.settlement;
    return typeof returnsTo === 'object' || step?.isKnown === true;
  }
  get isStopping(): boolean {
    return this.#held.context.stopping.aborted;
  }
  storeSteps(appends: readonly EncodedAppend[]): Promise<StoredAppends | undefined> {
    return this.#held.context.calls.renewAndAppend(this.lease, appends, this.interruption);
  }
  storeOutput(entries: readonly string[]): Promise<{ readonly truncated: boolean } | undefined> {
    return this.#held.context.calls.emit(this.lease, entries, this.interruption);
  }
  resetFailures(): void {
    Object.assign(this.lease, { failures: 0 });
  }
  get limitsTries(): boolean {
    return Boolean(this.lease.tries);
  }
  get stepSettings(): StepSettings {
    const { context, claim, mustRunByItself } = this.#held;
    const { backoff_ms: backoffMs, max_backoff_ms: maxBackoffMs } = context.calls.settings as GroupSettingsJson;
    const overrunMs = mustRunByItself ? claim.leaseMs : 0;
    return { tries: this.lease.tries ?? 0, backoffMs, maxBackoffMs, handlerMs: context.handlerMs, overrunMs };
  }
  clusterNow(): number {
    const { claim, context } = this.#held;
    const claimedAt = this.job?.claimed_at;
    if (!claimedAt) return context.runtime.now();
    return Date.parse(claimedAt) + Math.floor(context.runtime.monotonicNow() - claim.receivedAt);
  }
  reportTry(step: string, number: number, thrown: unknown): void {
    reportTryOfStep(this.#held, step, number, thrown);
  }
  blameStep(step: BlamedStep): void {
    this.#held.settlement.step = step;
  }
  leaveHandler(): void {
    const state = this.#state;
    if (state.name === 'stopping') this.#leave(0);
    if (state.name !== 'leftBehind') return;
    state.slotEndsAt = 0;
    state.freeSlot?.();
  }
  keepSlot(): () => void {
    const { context, claim } = this.#held;
    let free = nothing;
    const freed = new Promise<void>((resolve) => {
      free = resolve;
    });
    this.#slotKept = Promise.all([this.#slotKept, within(context.runtime, claim.leaseMs, freed, context.stopping)]);
    return free;
  }
  observe(observer: Observer): void {
    this.#held.settlement.observer = observer;
  }
  settleAfter(write: Promise<unknown>): void {
    this.#held.settlement.earlierWrite = write;
  }
  warn(text: string, cause?: unknown): void {
    this.#held.context.reporter.warn(text, subjectOf(this.#held), cause);
  }
}
