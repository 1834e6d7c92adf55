/** The way into the workers. `consume()`, queues and workflows each describe their work with a `WorkPlan`. */

import type { LogError } from '../common/errors.ts';
import { shareClass } from '../copies.ts';
import type { Stop } from '../runtime/waiting.ts';
import type { EncodedAppend, StreamSource } from '../streams/calls.ts';
import type { Reservation, Taker } from '../streams/shortcuts.ts';
import type { Append, Consumer, Delivery, WorkerOptions } from '../types.ts';

/** Workers for one or more groups, which start and stop together. */
export interface WorkPlan {
  /** What reports call them, such as `queue mails`. */
  readonly title: string;
  /** Whether the application has named the group itself, instead of a queue or a workflow. */
  readonly isPlainGroup?: boolean;
  /** Puts an error of the nodes into a queue's words. Only a queue has this. */
  reword?(error: LogError): LogError;
  readonly groups: readonly GroupWork[];
  /** The test kit shows the errors of handlers itself. And its node ends with the client, so no lease needs to be released. */
  readonly isInTestKit?: boolean;
  readonly host?: LeaseHost | undefined;
}

/** The host of an embedded node follows the leases of its workers, so that it can keep or end them without a renewal (R105). */
export interface LeaseHost {
  /** The name under which a worker claims. */
  nameOf(worker: string): string;
  /** A write asks for a lease (R98). Call the returned function when the write has ended, and its lease has been `taken`. */
  expect(): () => void;
  /** It is called before any of their handlers begins. */
  taken(receipts: readonly string[], handlerMs: number): void;
  /** Unless the lease `hasEnded` in the log, the worker has given it up, and it must run out. */
  settled(receipt: string, hasEnded: boolean): void;
}

export interface GroupWork {
  readonly group: string;
  readonly options: WorkerOptions;
  /** Each lease has one message. Unlike a worker with `max: 1`, this one claims ahead. */
  readonly isSingle?: boolean;
  /** The handler knows steps, so it may get jobs that have stored some. */
  readonly knowsSteps?: boolean;
  readonly batching?: Batching | undefined;
  /** Whether two handlers for this stream must not run at once (R88). Default: true. */
  keepsOrder?(stream: string): boolean;
  /**
   * Only a queue has this. It resolves when the queue is ready, and must not reject. The worker waits for it before its first claim, and
   * after a lease that the nodes have not marked as a job's. So `handle` gets only leases with a `job`.
   */
  readonly untilReady?: (workerSet: WorkerSet) => Promise<void>;
  /** If a node of the previous release would accept the group and never give it work, the worker fails there with this error. */
  readonly oldNodeError?: () => Error;
  /** This is called once the group exists. */
  onPut?(): void;
  /** The worker is in this set for as long as it claims, so that writes of the same process can take leases for it. */
  readonly takers?: Set<Taker>;
  /** The result is checked, because it may come straight from the application. A valid one is `Handled`, a boolean or nothing. */
  handle(delivery: Delivery<unknown>, lease: LeaseControl): unknown;
  /** Finds out why the worker has lost this job's lease. Only a queue has this. */
  findCauseOfLoss?(job: LeasedJob): Promise<string>;
}

/** A handler that gathers its jobs into batches. */
export interface Batching {
  /** The slots that running batches take beyond those of their jobs. */
  readonly blockedSlots: number;
  /** How much longer this lease waits for its batch to fill. The test kit lets that time pass with `skip`. */
  waitMsOf(lease: LeaseControl): number;
  skip(ms: number): void;
}

/** The running workers of a plan. */
export interface WorkerSet {
  /** Aborts when they begin to stop. */
  readonly signal: AbortSignal;
  warn(text: string): void;
  /** Stops all of them with this error, unless they are stopping already. */
  fail(error: unknown): void;
}

/** What the nodes say about the message of a job in an active queue. ../wireChecks.ts checks it against the declaration. */
export interface LeasedJob {
  readonly id: string;
  /** The id of its record, if that differs. */
  readonly record?: string;
  /** It is missing if it is the message's time. */
  readonly added_at?: string;
  readonly due?: string;
  readonly has_steps?: true;
  readonly claimed_at?: string;
}

/**
 * Where a released stream goes. It keeps its place in the queue, goes to the back, or cools down for so many milliseconds. A job can also
 * be parked until its stream of steps has so many messages.
 */
export type Return = 'place' | 'back' | number | { readonly park: number };

/** The response to a renewal with appends. `count` is the number of messages in the first stream, unless the write was a repeat. */
export interface StoredAppends {
  readonly offsets: readonly string[];
  readonly count?: number;
}

export type Handled = readonly Append[] | Settling | Completion | Restart;
export const isValidResult = (result: unknown): result is Handled | boolean | null | undefined =>
  result == null ||
  Array.isArray(result) ||
  result instanceof Settling ||
  result instanceof Completion ||
  result instanceof Restart ||
  typeof result === 'boolean';

/** What a handler can learn about its lease, and do with it. */
export interface LeaseControl {
  /** Aborts together with the delivery's signal, which takes much longer to make. */
  readonly interruption: Stop;
  /** Reserves a place for a lease that the results are to take. The first is this lease's own. The worker ends the reservation. */
  reserveNext(): Reservation | undefined;
  readonly job: LeasedJob | undefined;
  /** If the last run crashed its worker and is to blame, the least number of crashes that the message has been through. Otherwise 0. */
  readonly provenCrashes: number;
  /** Whether the last run crashed its worker while nothing else ran. */
  readonly hasCrashedAlone: boolean;
  /** Whether the message may be what crashes its workers, and so runs beside few others or none. */
  readonly isSuspect: boolean;
  /** Whether the lease counts against a rate, or a limit on concurrency. */
  readonly isLimited: boolean;
  isFirst(delivery: Delivery<unknown>): boolean;
  /** Call this at once in a handler whose real work starts later. The group's rate counts the start from the call of the result (R84). */
  delayStart(): () => void;
  /** `handlerMs` is for the application's code. The library clears the deadline while it reads from the log, so that an outage is no timeout. */
  clearDeadline(): void;
  restartDeadline(): void;
  /** Resolves with whether the lease still holds. If not, the run has ended. */
  confirm(): Promise<boolean>;
  /** Asks the nodes whether the lease still holds. Unlike `confirm`, it leaves the run alone, and also works after that. */
  isHeld(): Promise<boolean>;
  /** Gives the lease up without settling it, and aborts the signal with this reason. */
  lose(reason: Error): void;
  /** Ends the run without using a try. Whatever the handler returns is dropped. Default: the stream goes to the back. */
  release(to?: Return): void;
  /** Says whether the application's handler has got the job. If not, a release gives it its unique key back (R124). */
  setBegun(hasBegun: boolean): void;
  /** Whether the run has parked its job, or lets it rest again for a failure of an earlier run. */
  readonly isWaiting: boolean;
  /** Whether the worker has begun to stop. */
  readonly isStopping: boolean;
  /** Writes the appends if the lease holds. Resolves with undefined if the run is interrupted first. */
  storeSteps(appends: readonly EncodedAppend[]): Promise<StoredAppends | undefined>;
  /** The same for entries of the job's output, which are JSON. */
  storeOutput(entries: readonly string[]): Promise<{ readonly truncated: boolean } | undefined>;
  /** Call it when a stored step has reset the job's failures (R158). */
  resetFailures(): void;
  /** False in a group with `tries: 0`, which never gives up on a message by itself. */
  readonly limitsTries: boolean;
  readonly stepSettings: StepSettings;
  /** Estimates the cluster's time, which back-offs and deadlines of steps refer to. It is never ahead. */
  clusterNow(): number;
  /** While the handler runs, this is called many times a second with the monotonic clock. */
  onCheck: ((now: number) => void) | undefined;
  /** This is called when the run gives up its slot. */
  onSlotFreed: (() => void) | undefined;
  /** Notifies the application of a step's failed try, after which the step will be tried again. */
  reportTry(step: string, number: number, thrown: unknown): void;
  /** Says that the error which the handler is about to throw is that of a step. */
  blameStep(step: BlamedStep): void;
  /** Stops waiting for a handler that has ignored its signal. The test kit calls this instead of letting `leaseMs` pass. */
  leaveHandler(): void;
  /** Keeps the worker's slot for a step's function that goes on, until the returned function is called or `leaseMs` has passed. */
  keepSlot(): () => void;
  /** This is for a lease with one message. */
  observe(observer: Observer): void;
  /** Lets a write of the handler go before its outcome, without keeping its slot. The promise must not reject. */
  settleAfter(write: Promise<unknown>): void;
  /** Warns the application's author about a problem with this message. */
  warn(text: string, cause?: unknown): void;
}

/** The defaults for the options of a step. They are the queue's and the worker's. */
export interface StepSettings {
  readonly tries: number;
  readonly backoffMs: number;
  readonly maxBackoffMs: number;
  readonly handlerMs: number;
  /** How long the job waits for a function that has timed out or lost a race (R88). */
  readonly overrunMs: number;
}

export interface BlamedStep {
  /** Goes before the message of the error. */
  readonly prefix: string;
  /** The job rests this long for a try that has been reported already, and uses none of its own. A hold does not have this. */
  readonly restMs?: number;
  /** The try has failed in an earlier run, so it is among the job's attempts already. */
  readonly isKnown?: boolean;
}

/** Receives the end of a try, once the nodes have stored that. A try that is released, or holds its group, has no end. */
export interface Observer {
  readonly done?: (() => unknown) | undefined;
  /** If this is given, the worker does not report the failure itself. */
  readonly failed?: ((error: unknown, isLast: boolean, step?: string) => unknown) | undefined;
}

export interface SettlingHooks {
  /** Gets the new tail of each stream. By then, the reservations of the results have their leases. */
  written?(offsets: readonly string[]): void;
  /** Returns other results, if the node refuses these. So the message does not fail, and the handler need not run again. */
  refused(refusal: LogError): Handled;
}

/** Results, with what happens when they are written. No other message of the lease may have results. */
export class Settling {
  readonly appends: readonly Append[];
  readonly hooks: SettlingHooks;

  constructor(appends: readonly Append[], hooks: SettlingHooks) {
    this.appends = appends;
    this.hooks = hooks;
  }
}
shareClass(Settling, 'Settling'); // A workflow may come from another copy of the library than its client.

/** The success of a leased job. The nodes store its result, in one write with the appends. */
export class Completion {
  readonly result: unknown;
  readonly appends: readonly Append[];

  constructor(result: unknown, appends: readonly Append[]) {
    this.result = result;
    this.appends = appends;
  }
}

/** Begins a leased job anew. The handler has seen `count` messages of its steps, but not the events of the `unread` waits. */
export class Restart {
  readonly fields: { readonly value: unknown; readonly count: number; readonly unread: readonly string[] };

  constructor(fields: Restart['fields']) {
    this.fields = fields;
  }
}
shareClass(Restart, 'Restart'); // Steps may come from another copy of the library than their client.

export type StartWorkers = (source: StreamSource, plan: WorkPlan) => Consumer;

export interface WorkerSource extends StreamSource {
  /** Throws if the client is closed, or has no workers. */
  startWorkers(plan: WorkPlan): Consumer;
}
