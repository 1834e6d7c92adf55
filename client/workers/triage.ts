/**
 * Decides how a worker runs each new lease, by the crashes that its message has been through. Most simply wait for a slot. A suspect
 * needs a share of the slots (shares.ts), or must run alone in its process (suspects.ts). If it cannot, it is left to other workers.
 */
import type { LeaseContext } from './context.ts';
import type { HeldLease } from './heldLease.ts';
import { needsShare, Shares } from './shares.ts';
import type { Slots, SlotsOwner } from './slots.ts';
import { type Neighbour, Suspects } from './suspects.ts';

export type TriageOwner = Neighbour & Pick<SlotsOwner, 'settle'>;

export class Triage {
  readonly #owner: TriageOwner;
  readonly #context: LeaseContext;
  readonly #slots: Slots;
  readonly #shares: Shares;
  readonly #suspects: Suspects;
  /** The suspects that have a share, but that no node has confirmed. */
  readonly #unconfirmed = new Set<HeldLease>();
  /** A lease that must run alone first waits here until the others are settled. */
  #nextAlone: HeldLease | undefined;
  /** Then it is here, until it is settled. */
  #alone: HeldLease | undefined;

  constructor(owner: TriageOwner, context: LeaseContext, slots: Slots, concurrency: number) {
    this.#owner = owner;
    this.#context = context;
    this.#slots = slots;
    this.#shares = new Shares(concurrency);
    this.#suspects = Suspects.of(context.runtime);
  }

  /**
   * A worker claims nothing while a suspect is unconfirmed. That suspect's lease may have run out on its way
   * here. If it always does, its share would turn away the next suspect every time.
   */
  get allowsClaims(): boolean {
    return this.#unconfirmed.size === 0;
  }

  admit(held: HeldLease): void {
    const { lease } = held;
    // If the worker may begin nothing, the slots release the lease.
    if (this.#context.stopping.aborted || this.#suspects.holdsBack(this.#owner)) this.#slots.enqueue(held);
    else if (needsShare(lease)) this.#admitToShare(held);
    else if (!lease.alone) this.#slots.enqueue(held);
    else if (this.#suspects.isTaken) this.#leaveToOthers(held);
    else {
      this.#nextAlone = held;
      this.#suspects.take(this.#owner);
    }
  }

  /** Starts the lease that waits to run alone, if there is one. Call it when the worker holds no other lease, or is stopping. */
  startSuspect(): void {
    if (!this.#nextAlone) return;
    void this.#runAlone(this.#nextAlone);
    this.#nextAlone = undefined;
  }

  noteSettled(held: HeldLease): void {
    this.#shares.release(held.lease);
    this.#unconfirmed.delete(held);
    if (held !== this.#alone) return;
    this.#alone = undefined;
    this.#suspects.settled();
  }

  #admitToShare(held: HeldLease): void {
    if (!this.#shares.admit(held.lease, held.claim.receivedAt)) return this.#leaveToOthers(held);
    this.#unconfirmed.add(held);
    held.onConfirmed = () => {
      this.#unconfirmed.delete(held);
      this.#owner.advanceSoon();
    };
    this.#slots.enqueue(held);
  }

  async #runAlone(held: HeldLease): Promise<void> {
    await this.#suspects.holdOthers(this.#context.stopping);
    this.#alone = held;
    await ((await held.confirmSuspect()) ? this.#slots.start(held) : this.#owner.settle(held));
    this.#suspects.release();
  }

  /** Releases a suspect that cannot run now, in such a way that it does not block this worker. */
  #leaveToOthers(held: HeldLease): void {
    const { runtime } = this.#context;
    const { lease, claim, settlement } = held;
    settlement.returnsTo = this.#shares.cooldownMsFor(lease, claim.receivedAt, runtime.random());
    void this.#owner.settle(held);
  }
}
