/**
 * The leases that an embedded instance holds. The application's thread reports each change to the instance's own thread
 * (leaseReports.ts), which keeps the sum. So it can report them to a new node while the application stands at a breakpoint. Pure.
 */
import { parseReceipt } from '../../api/receipts.ts';

/** A change, with the leases as their receipts. */
export interface LeaseReport {
  readonly taken?: { readonly receipts: readonly string[]; readonly handlerMs: number };
  readonly settled: readonly string[];
  readonly caughtUpWith?: string;
}

export class HeldLeases {
  /** For each lease's number, how long it may outlast its deadline. */
  readonly graceMsByLease: Map<number, number>;
  /** The application has read every response from the nodes that preceded the node of the instance with this id. */
  caughtUpWith: string | undefined;

  constructor(leases: readonly [number, number][] = [], caughtUpWith?: string) {
    this.graceMsByLease = new Map(leases);
    this.caughtUpWith = caughtUpWith;
  }

  apply({ taken, settled, caughtUpWith }: LeaseReport): void {
    for (const receipt of settled) this.graceMsByLease.delete(numberOf(receipt));
    // JSON has no Infinity.
    const graceMs = Math.min(taken?.handlerMs ?? 0, Number.MAX_SAFE_INTEGER);
    for (const receipt of taken?.receipts ?? []) this.graceMsByLease.set(numberOf(receipt), graceMs);
    this.caughtUpWith = caughtUpWith ?? this.caughtUpWith;
  }

  get text(): string {
    return JSON.stringify({ leases: [...this.graceMsByLease], caughtUpWith: this.caughtUpWith });
  }
  /** What cannot be read reports nothing, so those leases run out as usual. */
  static parse(text: string): HeldLeases {
    try {
      const { leases, caughtUpWith } = JSON.parse(text);
      return new HeldLeases(leases, caughtUpWith);
    } catch {
      return new HeldLeases();
    }
  }
}

const numberOf = (receipt: string): number => parseReceipt(receipt)?.lease ?? 0;
