/**
 * The response to one claim, or the lease that a write has taken, for as long as the worker holds any of its leases. They were granted
 * together, so they share one deadline. Most claims are settled long before that, and none of their leases is ever renewed.
 *
 *   fresh --a third of the lease time passes--> renewing
 *     '--------------- the last lease is settled ---'--> settled
 *
 * Invariant: a claim is settled exactly when it has no leases left.
 */
import type { Lease } from '../wire.ts';
import type { LeaseClaim, LeaseContext, Taking } from './context.ts';
import { HeldLease } from './heldLease.ts';
import { invariant, moved, type Transitions } from './states.ts';

type State = 'fresh' | 'renewing' | 'settled';
const transitions: Transitions<State> = { fresh: ['renewing', 'settled'], renewing: ['settled'], settled: [] };

export class Claim implements LeaseClaim {
  readonly receivedAt: number;
  readonly leaseMs: number;
  readonly taking: Taking | undefined;
  /** The leases that have not been settled, in the order in which they were granted. */
  readonly leases = new Set<HeldLease>();
  readonly #onSettled: (claim: Claim) => void;
  #state: State = 'fresh';
  #hurriedAt: number;

  constructor(first: Lease, context: LeaseContext, onSettled: (claim: Claim) => void, taking?: Taking) {
    this.taking = taking;
    this.#onSettled = onSettled;
    this.receivedAt = context.runtime.monotonicNow();
    this.leaseMs = first.lease_ms;
    this.#hurriedAt = this.receivedAt;
    const leases = [first, ...(first.more ?? [])];
    for (const lease of leases) this.leases.add(new HeldLease(lease, this, context));
    context.host?.taken(
      leases.map(({ receipt }) => receipt),
      context.handlerMs,
    );
  }

  /** Begins to renew the remaining leases once that is due. */
  check(now: number): void {
    if (this.#state !== 'fresh' || now < this.receivedAt + this.leaseMs / 3) return;
    this.#state = moved(transitions, this.#state, 'renewing');
    for (const held of this.leases) held.keepRenewing();
  }

  /** While handlers block the event loop, no timer fires and no response is read. So these renewals wait for neither. */
  hurry(now: number): void {
    if (now < this.#hurriedAt + this.leaseMs / 6) return;
    this.#hurriedAt = now;
    for (const held of this.leases) held.renewOnce();
  }

  remove(held: HeldLease): void {
    invariant(held.state === 'settled' && this.leases.delete(held), 'a claim lost a lease that it still needs');
    if (this.leases.size > 0) return;
    this.#state = moved(transitions, this.#state, 'settled');
    this.#onSettled(this);
  }
}
