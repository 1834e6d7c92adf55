/**
 * Tells an opening's thread which leases the application's workers hold (holdings.ts). A claim costs one message, which is sent before
 * any of its handlers can block. The news that a lease has ended in the log is never urgent, so it goes with the next message.
 */
import { holderName } from '../../actors/protocol/groups/holders.ts';
import type { LeaseHost, Runtime } from '../../client/host.ts';
import type { LeaseReport } from './holdings.ts';

/** After this time with a new node, the answers of the old one have been read, and the writes that took leases there have been repeated. */
const catchUpMs = 500;

export class LeaseReports implements LeaseHost {
  readonly #opening: string;
  readonly #runtime: Runtime;
  readonly #send: (report: LeaseReport) => void;
  #settled: string[] = [];
  #cancelCatchUp: (() => void) | undefined;

  constructor(opening: string, runtime: Runtime, send: (report: LeaseReport) => void) {
    this.#opening = opening;
    this.#runtime = runtime;
    this.#send = send;
  }

  nameOf(worker: string): string {
    return holderName(this.#opening, worker);
  }
  taken(receipts: readonly string[], handlerMs: number): void {
    this.#report({ taken: { receipts, handlerMs } });
  }
  settled(receipt: string, hasEnded: boolean): void {
    this.#settled.push(receipt);
    if (!hasEnded) this.#report({});
  }

  /** Call it when the node has moved to the opening with this id. */
  noteMove(owner: string): void {
    const runtime = this.#runtime;
    // A timer runs before the event loop reads what has arrived while it was blocked.
    const confirm = (): void => runtime.afterTurn(() => this.#report({ caughtUpWith: owner }));
    this.#cancelCatchUp?.();
    this.#cancelCatchUp = runtime.setTimer(catchUpMs, confirm, true);
  }

  #report(news: Omit<LeaseReport, 'settled'>): void {
    this.#send({ ...news, settled: this.#settled });
    this.#settled = [];
  }
}
