/** Keeps one lease from running out. */
import type { Runtime } from '../runtime/runtime.ts';
import { Stop } from '../runtime/waiting.ts';
import type { Lease } from '../wire.ts';
import type { GroupCalls } from './groupCalls.ts';

export class Renewals {
  readonly #lease: Lease;
  readonly #calls: GroupCalls;
  readonly #leaseMs: number;
  /** When the lease arrived, or when the newest renewal that has succeeded was sent. */
  #confirmedAt: number;
  #hurriedAt: number;
  #isRenewing = false;
  #stop: Stop | undefined;

  constructor(lease: Lease, calls: GroupCalls, receivedAt: number) {
    this.#lease = lease;
    this.#calls = calls;
    this.#leaseMs = calls.leaseMsOf(lease);
    this.#confirmedAt = receivedAt;
    this.#hurriedAt = receivedAt;
  }

  /** Begins to renew once that is due. `refused` is called if a renewal is. */
  check(now: number, refused: (error: Error) => void): void {
    if (this.#isRenewing || now < this.#confirmedAt + this.#leaseMs / 3) return;
    this.#isRenewing = true;
    this.#stop ??= new Stop();
    const renewed = (sentAt: number): void => {
      this.#confirmedAt = sentAt;
    };
    this.#calls.keepRenewing(this.#lease, this.#stop, undefined, renewed).catch(refused);
  }

  /** While handlers block the event loop, no timer fires and no answer is read. So this renewal waits for neither. */
  hurry(now: number): void {
    if (now < this.#hurriedAt + this.#leaseMs / 6) return;
    this.#hurriedAt = now;
    this.#stop ??= new Stop();
    // If the lease is lost, the next regular call finds that out.
    this.#calls.renew(this.#lease, this.#stop).catch(() => {});
  }

  /** Whether a lease that is lost has probably run out. Otherwise its work was cancelled or deleted. */
  areOverdue({ monotonicNow }: Runtime): boolean {
    return monotonicNow() > this.#confirmedAt + 0.8 * this.#leaseMs;
  }

  stop(): void {
    this.#stop?.abort();
  }
}
