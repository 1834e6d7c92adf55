/** Sends a worker's claims, and passes on the leases that they bring. lookAhead.ts decides how many to ask for. */
import type { LogError } from '../common/errors.ts';
import type { Blocking } from './blocking.ts';
import type { LeaseContext, LeaseReceiver, SchedulerListener } from './context.ts';
import type { Load, LookAhead } from './lookAhead.ts';

export interface ClaimerOwner extends LeaseReceiver {
  readonly listener: SchedulerListener;
}

export class Claimer {
  readonly #owner: ClaimerOwner;
  readonly #context: LeaseContext;
  readonly #lookAhead: LookAhead;
  readonly #blocking: Blocking;
  #asked = 0;
  #owesClaims = false;

  constructor(owner: ClaimerOwner, context: LeaseContext, lookAhead: LookAhead, blocking: Blocking) {
    this.#owner = owner;
    this.#context = context;
    this.#lookAhead = lookAhead;
    this.#blocking = blocking;
  }

  /** The number of leases that the claims in flight ask for. */
  get asked(): number {
    return this.#asked;
  }
  /** Whether claims were put off because the event loop was blocked. */
  get owesClaims(): boolean {
    return this.#owesClaims;
  }

  /** Puts claims off while the event loop is blocked, because the leases of a response that nobody reads would run out. */
  checkBlocking(held: number): void {
    this.#owesClaims = held > 0 && this.#blocking.isBlocked(this.#context.runtime.monotonicNow());
  }

  /** Sends the claims that a worker with this load needs, unless they are put off. */
  claimFor(load: Load): void {
    if (this.#owesClaims) return;
    for (const count of this.#lookAhead.claimsFor(load)) void this.#claim(count);
  }

  async #claim(leases: number): Promise<void> {
    const { runtime, calls, work, ownResults } = this.#context;
    const { worker = '', concurrency: slots = 1 } = work.options;
    const max = work.isSingle || ownResults?.areRead ? 1 : this.#lookAhead.leaseMessages;
    const sentAt = runtime.monotonicNow();
    this.#asked += leases;
    try {
      const first = await calls.claim({ worker, max, leases, slots, knowsSteps: work.knowsSteps });
      if (!first) return;
      // The response to the write that has added this work may have arrived with it, and its caller goes first.
      await new Promise<void>(runtime.afterTurn);
      this.#lookAhead.noteResponse(first);
      const ageMs = Math.min(runtime.monotonicNow() - sentAt, this.#blocking.unreadMs(runtime.monotonicNow()));
      this.#owner.receive(first, ageMs);
    } catch (error) {
      this.#owner.listener.failed(error as LogError);
    } finally {
      this.#asked -= leases;
      this.#owner.advanceSoon();
    }
  }
}
