/** What the parts of a worker know of each other. */
import type { LogError } from '../common/errors.ts';
import type { InContext } from '../runtime/asyncContext.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { Signal } from '../runtime/waiting.ts';
import type { Reservation } from '../streams/shortcuts.ts';
import type { Lease } from '../wire.ts';
import type { Callbacks } from './callbacks.ts';
import type { Completions } from './completions.ts';
import type { GroupCalls } from './groupCalls.ts';
import type { OwnResults } from './ownResults.ts';
import type { GroupWork, LeaseHost } from './plan.ts';
import type { Reporter } from './reporter.ts';
import type { Settlement } from './settlement.ts';
import type { Yielding } from './yielding.ts';

/** What the claims, leases and runs of a worker share. */
export interface LeaseContext {
  readonly runtime: Runtime;
  /** Enters the async context in which the program has started the worker. Its handlers, callbacks and calls all run there (R120). */
  readonly inContext: InContext;
  readonly calls: GroupCalls;
  readonly completions: Completions;
  readonly work: GroupWork;
  /** Only the worker of a plain consumer group has this. */
  readonly ownResults?: OwnResults | undefined;
  readonly handlerMs: number;
  /** Aborts when the worker begins to stop. */
  readonly stopping: Signal;
  /** Aborts when the client closes. */
  readonly closing: AbortSignal;
  readonly yielding: Yielding;
  readonly reporter: Reporter;
  readonly callbacks: Callbacks;
  readonly host: LeaseHost | undefined;
  /** Reserves a place for a lease that the results of this one are to take. */
  reserveAfter(held: Held): Reservation | undefined;
  /** Waits before an acknowledgement is repeated. */
  pause(): Promise<void>;
  /** Only a queue's worker has this. It resolves when the queue is ready. */
  readonly untilReady: (() => Promise<void>) | undefined;
}

/** What a scheduler reports to its worker. */
export interface SchedulerListener {
  /** A claim has failed, or this lease could not be settled. */
  failed(error: LogError, lease?: Lease): void;
}

/** The scheduler, as the two sources of leases see it (claimer.ts, reservations.ts). */
export interface LeaseReceiver {
  /** Takes over the leases of one response. `ageMs` is how long ago they may have been granted. */
  receive(first: Lease, ageMs: number, taking?: Taking): void;
  advanceSoon(): void;
}

/** How a lease was taken (R98). */
export interface Taking {
  /** A *chain* is a series of leases, each of which the results of the previous one have taken out of turn. */
  readonly chainBeganAt: number;
  readonly onSettled: Reservation['onSettled'];
}

/** A lease's claim (claim.ts). */
export interface LeaseClaim {
  readonly receivedAt: number;
  readonly leaseMs: number;
  /** It is set if a write has taken the lease. */
  readonly taking: Taking | undefined;
  /** Call it when the lease is settled. */
  remove(held: Held): void;
}

/** A lease that the worker holds (heldLease.ts). */
export interface Held {
  readonly lease: Lease;
  readonly stream: string;
  readonly claim: LeaseClaim;
  readonly context: LeaseContext;
  readonly settlement: Settlement;
  /** Whether two handlers for its stream must not run at once. */
  readonly keepsOrder: boolean;
  /** Whether another handler in this one's place would break an order or a limit, for as long as this one runs (R88). */
  readonly mustRunByItself: boolean;
  /** Tells the node that this suspect now begins, so that a crash counts against it (R70, R87). Resolves with whether it may run. */
  confirmSuspect(): Promise<boolean>;
  /** Call it when a node has refused to renew the lease. */
  lose(reason: Error): void;
}
