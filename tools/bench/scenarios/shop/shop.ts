/** The application, as each system runs it through its official library: orders are placed, and each gets one invoice. */
import type { Endpoint } from '../../systems/systems.ts';

export interface Order {
  readonly id: number;
  readonly total: number;
  readonly note: string;
}
/** An order has 100 bytes as JSON, give or take a digit. */
export const orderOf = (id: number): Order => ({ id, total: 30, note: '.'.repeat(68) });

/** One turn's orders and invoices. No two turns share any. */
export interface Books {
  /** Resolves when the order is stored. Placing its id again would change nothing. */
  place(order: Order): Promise<unknown>;
  /** Places many orders in one call, if the library has such a call. */
  placeAll?(orders: readonly Order[]): Promise<unknown>;
  /** Starts a worker that awaits `got` with each order, and then writes its invoice. */
  bill(concurrency: number, got: (order: Order) => Promise<void>): Promise<Billing>;
  /** The order ids of all stored invoices. */
  invoices(): Promise<number[]>;
  remove(): Promise<void>;
}

export interface Billing {
  /** Call it once `got` has had this many orders. It resolves when all their invoices are durable. */
  invoiced(count: number): Promise<void>;
  stop(): Promise<void>;
}

export interface Shop {
  open(name: string): Promise<Books>;
  close(): Promise<void>;
}
/** The first address is the leader's. */
export type OpenShop = (addresses: readonly [Endpoint, ...Endpoint[]]) => Promise<Shop>;

/** Counts events, and lets one caller wait for a count. */
export class Counter {
  #count = 0;
  #goal: { readonly count: number; readonly reached: () => void; readonly failed: (error: Error) => void } | undefined;
  #error: Error | undefined;

  add(): void {
    if (++this.#count === this.#goal?.count) this.#goal.reached();
  }
  /** Rejects the present wait, and all later ones. */
  readonly fail = (error: Error): void => {
    this.#error = error;
    this.#goal?.failed(error);
  };
  readonly reach = (count: number): Promise<void> =>
    new Promise((reached, failed) => {
      this.#goal = { count, reached, failed };
      if (this.#error) failed(this.#error);
      else if (this.#count >= count) reached();
    });
}

/** Calls `act` with each number below `count`, from this many callers. */
export async function inParallel(callers: number, count: number, act: (n: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const call = async (): Promise<void> => {
    while (next < count) await act(next++);
  };
  await Promise.all(Array.from({ length: callers }, call));
}
