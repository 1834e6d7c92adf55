/**
 * Holds a worker's leases from their arrival until they are settled, and says when each of its parts acts.
 *
 *   claimer.ts -------.
 *                      >--> receive --> triage.ts --> slots.ts --> settle: ack or fail, with all results
 *   reservations.ts --'                     '---- released unstarted ----^
 *
 * Invariant: only `#advance` starts leases and sends claims. Every change schedules it as a microtask.
 * A caller's write or another worker can cause such a change, so whatever they set off first enters this worker's async context.
 */

import type { LogError } from '../common/errors.ts';
import type { Nodes } from '../connection/nodes.ts';
import { TurnoverSet } from '../runtime/turnoverSet.ts';
import { repeat } from '../runtime/waiting.ts';
import type { Lease } from '../wire.ts';
import { Blocking } from './blocking.ts';
import { Claim } from './claim.ts';
import { Claimer, type ClaimerOwner } from './claimer.ts';
import type { LeaseContext, SchedulerListener, Taking } from './context.ts';
import type { HeldLease } from './heldLease.ts';
import { LookAhead } from './lookAhead.ts';
import { Reservations, type ReservationsOwner } from './reservations.ts';
import { Slots, type SlotsOwner } from './slots.ts';
import { type Neighbour, Suspects } from './suspects.ts';
import { Triage, type TriageOwner } from './triage.ts';

/** One timer checks the deadlines of all claims and runs. */
const checkEveryMs = 25;

export class Scheduler implements Neighbour, ClaimerOwner, ReservationsOwner, TriageOwner, SlotsOwner {
  readonly listener: SchedulerListener;
  readonly reservations: Reservations;
  readonly #context: LeaseContext;
  readonly #nodes: Nodes;
  readonly #suspects: Suspects;
  readonly #lookAhead: LookAhead;
  readonly #blocking = new Blocking();
  readonly #claimer: Claimer;
  readonly #triage: Triage;
  readonly #slots: Slots;

  /** The claims with leases that have not been settled. */
  readonly #claims = new TurnoverSet<Claim>();
  #held = 0;
  #isDue = false;
  #waitsForQueue = false;
  #stopChecking: (() => void) | undefined;
  #ended: (() => void) | undefined;

  constructor(context: LeaseContext, nodes: Nodes, listener: SchedulerListener) {
    const { concurrency = 1, max } = context.work.options;
    this.listener = listener;
    this.#context = context;
    this.#nodes = nodes;
    this.#suspects = Suspects.of(context.runtime);
    this.#lookAhead = new LookAhead(concurrency, max);
    this.#claimer = new Claimer(this, context, this.#lookAhead, this.#blocking);
    this.reservations = new Reservations(this, context, this.#lookAhead);
    this.#slots = new Slots(this, context, this.#lookAhead, concurrency);
    this.#triage = new Triage(this, context, this.#slots, concurrency);
  }

  /** Begins to work. Resolves when the worker is stopping, and neither holds nor expects a lease. */
  run(): Promise<void> {
    return new Promise((resolve) => {
      this.#ended = resolve;
      this.#advance();
    });
  }

  // --------------------------------------------------------------------------------------------------------- leases

  /** The number of leases that have not been settled. */
  get held(): number {
    return this.#held;
  }
  get unfinished(): number {
    return this.#slots.unfinished;
  }
  get isHeldUp(): boolean {
    return (
      this.#slots.isReturning ||
      this.#slots.hasPendingHolds ||
      this.#claimer.owesClaims ||
      this.#suspects.isTaken ||
      this.#waitsForQueue
    );
  }
  leases(): HeldLease[] {
    return [...this.#claims].flatMap(({ leases }) => [...leases]);
  }
  /** Returns a promise for each lease that has begun, which resolves when it is settled. */
  begun(): Promise<void>[] {
    return [...this.#slots.begun];
  }
  runs(): ReturnType<Neighbour['runs']> {
    return this.#slots.running;
  }

  receive(first: Lease, ageMs: number, taking?: Taking): void {
    this.#context.yielding.noteLoopRan();
    const claim = new Claim(first, this.#context, (settled) => this.#claims.delete(settled), taking);
    this.#claims.add(claim);
    this.#held += claim.leases.size;
    const { untilReady } = this.#context;
    // A stale lease has waited so long to be read that it may have run out.
    const isStale = ageMs > claim.leaseMs / 3;
    this.#context.inContext(() => {
      for (const held of claim.leases) {
        if (isStale) void this.settle(held);
        else if (untilReady && !held.lease.messages[0]?.job) void this.#waitForQueue(held, untilReady);
        else this.#triage.admit(held);
      }
    });
  }

  /** Releases a lease that was granted while its queue was not ready, so that it keeps its place. No claim is sent until that changes. */
  async #waitForQueue(held: HeldLease, untilReady: () => Promise<void>): Promise<void> {
    void this.settle(held);
    if (this.#waitsForQueue) return;
    this.#waitsForQueue = true;
    await untilReady();
    this.#waitsForQueue = false;
    this.advanceSoon();
  }

  async settle(held: HeldLease): Promise<void> {
    try {
      await held.settle();
    } catch (error) {
      this.listener.failed(error as LogError, held.lease);
    }
    this.#held--;
    this.#triage.noteSettled(held);
    this.advanceSoon();
  }

  noteLoss(lease: Lease | undefined): void {
    this.#lookAhead.noteLoss(lease);
  }

  // ------------------------------------------------------------------------------------------------------ advancing

  advanceSoon(): void {
    if (!this.#isDue) queueMicrotask(() => this.#context.inContext(this.#advance));
    this.#isDue = true;
  }

  /** Starts whatever may start now. */
  readonly #advance = (): void => {
    this.#isDue = false;
    if (!this.#ended) return;
    const isStopping = this.#context.stopping.aborted;
    const mayBegin = !isStopping && !this.#suspects.holdsBack(this);
    this.#slots.advance(mayBegin);
    const held = this.#held;
    const asked = this.#claimer.asked + this.reservations.asked;
    if (isStopping || held === 1) this.#triage.startSuspect();
    this.#claimer.checkBlocking(held);
    if (mayBegin && this.#triage.allowsClaims && !this.#slots.isReturning && !this.#waitsForQueue)
      this.#claimer.claimFor({ unfinished: this.#slots.unfinished, held, asked });
    this.#keepChecking(held > 0);
    // Open claims go on, and what they bring is released. Aborting one could lose its response, which would count as a crash.
    if (isStopping && held + asked === 0) this.#ended();
  };

  // ------------------------------------------------------------------------------------------ deadlines and renewals

  #keepChecking(isNeeded: boolean): void {
    const { runtime } = this.#context;
    if (isNeeded === (this.#stopChecking !== undefined)) return;
    this.#stopChecking?.();
    this.#stopChecking = isNeeded ? repeat(runtime, checkEveryMs, this.#check) : undefined;
    if (isNeeded) this.#blocking.tick(runtime.monotonicNow());
    else this.#blocking.pause(runtime.monotonicNow());
  }

  readonly #check = (): void => {
    const now = this.#context.runtime.monotonicNow();
    this.#blocking.tick(now);
    if (this.#claimer.owesClaims) this.advanceSoon();
    for (const run of this.#slots.running) run.check(now);
    for (const claim of this.#claims) claim.check(now);
    this.#slots.returnOverdue(now);
  };

  noteRunOver(now: number): void {
    // The next handler may block the event loop too, before any timer has had its turn.
    if (this.#blocking.isBlocked(now)) for (const worker of this.#suspects.workers) worker.hurryRenewals(now);
  }
  hurryRenewals(now: number): void {
    // While the event loop is blocked, a socket may seem silent only because nobody reads it.
    for (const socket of this.#nodes.sockets?.open ?? []) socket.heardAt = this.#context.runtime.now();
    for (const claim of this.#claims) this.#context.inContext(() => claim.hurry(now));
  }
}
