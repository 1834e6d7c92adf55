/**
 * Lets the writes of this process take leases for a worker, which saves a claim (R98). A write first reserves a place in the worker,
 * and ends that reservation with or without a lease.
 *
 * If a caller has made the write, the worker gets that lease only after the current turn of the event loop. So the code that awaits the write
 * runs before the handler, however many promises lie in between. Nobody awaits the worker's own writes, so their leases need not wait.
 */
import { sliceMs } from '../common/limits.ts';
import type { Reservation, Taker } from '../streams/shortcuts.ts';
import type { Lease } from '../wire.ts';
import type { Held, LeaseContext, LeaseReceiver } from './context.ts';
import type { Load, LookAhead } from './lookAhead.ts';

export interface ReservationsOwner extends LeaseReceiver, Omit<Load, 'asked'> {
  /** Whether a new lease could not begin soon, even in a free slot. */
  readonly isHeldUp: boolean;
}

export class Reservations implements Taker {
  readonly #owner: ReservationsOwner;
  readonly #context: LeaseContext;
  readonly #lookAhead: LookAhead;
  #asked = 0;
  /** The number of reservations that take over the slot of no other lease. */
  #askedBeyond = 0;

  constructor(owner: ReservationsOwner, context: LeaseContext, lookAhead: LookAhead) {
    this.#owner = owner;
    this.#context = context;
    this.#lookAhead = lookAhead;
  }

  /** The number of leases that the writes in flight ask for. */
  get asked(): number {
    return this.#asked;
  }

  reserve(): Reservation | undefined {
    const reservation = this.#reserveBeyond();
    if (!reservation) return undefined;
    const { end } = reservation;
    return Object.assign(reservation, {
      end: () => (reservation.lease ? this.#context.runtime.afterTurn(end) : end()),
    });
  }

  /** The first lease that follows another takes over its slot. Once their chain has had its time slice, its next lease goes to a claim. */
  reserveAfter({ claim, settlement }: Held): Reservation | undefined {
    const chainBeganAt = claim.taking?.chainBeganAt ?? claim.receivedAt;
    if (this.#context.runtime.monotonicNow() >= chainBeganAt + sliceMs) return undefined;
    return settlement.reservations.length > 0 ? this.#reserveBeyond() : this.#reserve(0, chainBeganAt);
  }

  #reserveBeyond(): Reservation | undefined {
    const unfinished = this.#owner.unfinished + this.#askedBeyond;
    return this.#lookAhead.mayTake({ unfinished, held: this.#owner.held }) ? this.#reserve(1, undefined) : undefined;
  }

  /** With `chainBeganAt`, the lease may be taken out of turn. */
  #reserve(beyond: 0 | 1, chainBeganAt: number | undefined): Reservation | undefined {
    const { runtime, work, host, stopping } = this.#context;
    if (stopping.aborted || this.#owner.isHeldUp) return undefined;
    const sentAt = runtime.monotonicNow();
    const { worker = '' } = work.options;
    const noteEnd = host?.expect();
    const reservation: Reservation = {
      terms: { group: work.group, worker, ...(chainBeganAt !== undefined && { out_of_turn: true }) },
      end: () => {
        const { lease, onSettled } = reservation;
        const now = runtime.monotonicNow();
        this.#asked--;
        this.#askedBeyond -= beyond;
        if (lease) this.#owner.receive(lease as Lease, now - sentAt, { chainBeganAt: chainBeganAt ?? now, onSettled });
        noteEnd?.();
        this.#owner.advanceSoon();
      },
    };
    this.#asked++;
    this.#askedBeyond += beyond;
    return reservation;
  }
}
