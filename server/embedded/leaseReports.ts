/**
 * Reports the leases of the application's workers to the thread of their embedded instance (heldLeases.ts). A claim costs one message,
 * which is sent before any of its handlers can block. The news that a lease has ended in the log is never urgent, so it goes with the
 * next message.
 */

import type { LeaseHost, Runtime } from '../../client/host.ts';
import { holderName } from '../../database/schema/holders.ts';
import type { LeaseReport } from './heldLeases.ts';

/** After this time with a new node, the responses of the old one have been read. */
const catchUpMs = 500;

export class LeaseReports implements LeaseHost {
  readonly #instance: string;
  readonly #runtime: Runtime;
  readonly #send: (report: LeaseReport) => void;
  #settled: string[] = [];
  /** How often the node has moved. */
  #moves = 0;
  /** The number of pending writes that ask for a lease and began after the last move, and of those that began before it. */
  #newWrites = 0;
  #oldWrites = 0;
  /** The owner of the new node, while only those old writes delay the confirmation. */
  #unconfirmed: string | undefined;

  constructor(instance: string, runtime: Runtime, send: (report: LeaseReport) => void) {
    this.#instance = instance;
    this.#runtime = runtime;
    this.#send = send;
  }

  nameOf(worker: string): string {
    return holderName(this.#instance, worker);
  }
  expect(): () => void {
    const moves = this.#moves;
    this.#newWrites++;
    return () => {
      if (moves === this.#moves) this.#newWrites--;
      else this.#oldWrites--;
      this.#confirm();
    };
  }
  taken(receipts: readonly string[], handlerMs: number): void {
    this.#report({ taken: { receipts, handlerMs } });
  }
  settled(receipt: string, hasEnded: boolean): void {
    this.#settled.push(receipt);
    if (!hasEnded) this.#report({});
  }

  /** Call it when the node has moved to the instance with this id. */
  noteMove(owner: string): void {
    const runtime = this.#runtime;
    const moves = ++this.#moves;
    const catchUp = (): void => {
      if (moves === this.#moves) this.#unconfirmed = owner;
      this.#confirm();
    };
    this.#oldWrites += this.#newWrites;
    this.#newWrites = 0;
    this.#unconfirmed = undefined;
    // A timer runs before the event loop reads what has arrived while it was blocked.
    runtime.setTimer(catchUpMs, () => runtime.afterTurn(catchUp), true);
  }

  /** The repeat of a write brings the lease that the write took at the old node, so the new one must not release it before then. */
  #confirm(): void {
    const owner = this.#unconfirmed;
    if (owner === undefined || this.#oldWrites > 0) return;
    this.#unconfirmed = undefined;
    this.#report({ caughtUpWith: owner });
  }

  #report(news: Omit<LeaseReport, 'settled'>): void {
    this.#send({ ...news, settled: this.#settled });
    this.#settled = [];
  }
}
