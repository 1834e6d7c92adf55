/** Counts the handlers that begin under one lease, for a group that has a rate (R84). */
import type { Lease, LeasedMessage } from '../wire.ts';
import type { LeaseContext } from './context.ts';

export class Starts {
  readonly #lease: Lease;
  readonly #rateMs: number;
  readonly #context: LeaseContext;
  #count = 0;
  /** The newest handler. Its time is infinite until it has begun. */
  #newest = { isLast: false, isDelayed: false, at: 0 };
  /** When to tell the group that the lease's last handler has begun. */
  #reportAt = Infinity;

  constructor(lease: Lease, rateMs: number, context: LeaseContext) {
    this.#lease = lease;
    this.#rateMs = rateMs;
    this.#context = context;
  }

  /** How long ago the newest handler began. */
  get msAgo(): number {
    return Math.max(0, Math.floor(this.#context.runtime.monotonicNow() - this.#newest.at));
  }

  /** Call it before a handler. */
  expect(message: LeasedMessage): void {
    this.#newest = { isLast: message === this.#lease.messages.at(-1), isDelayed: false, at: Infinity };
  }
  /** Call it after the handler has been called, so that the time is not before anything that the handler takes for its start. */
  noteUnlessDelayed(): void {
    if (!this.#newest.isDelayed) this.#note();
  }
  /** The handler's real work starts when the result is called. */
  delay(): () => void {
    this.#newest.isDelayed = true;
    return () => this.#note();
  }
  #note(): void {
    const newest = this.#newest;
    this.#count++;
    newest.at = this.#context.runtime.monotonicNow();
    if (newest.isLast) this.#reportAt = newest.at + this.#rateMs / 2;
  }

  /** Reports the start of a slow handler. Without this, the rate would only wait for the acknowledgement. */
  check(now: number): void {
    if (now < this.#reportAt) return;
    this.#reportAt = Infinity;
    this.#report().catch(() => {});
  }
  /** The nodes count only the settled messages against a rate. If further handlers have begun, they must count the whole lease. */
  reportBeyond(settled: number): Promise<unknown> | undefined {
    return this.#count > settled ? this.#report() : undefined;
  }
  #report(): Promise<unknown> {
    return this.#context.calls.reportStart(this.#lease, this.msAgo);
  }
}
