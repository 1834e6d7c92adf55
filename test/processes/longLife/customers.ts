/**
 * The load of the long life, and its checks. Each customer adds a job, and waits for its result and its receipts before adding the next.
 *
 * Only the receipts that are still awaited are kept in memory. So a receipt that nobody awaits is a duplicate, and one that is still
 * awaited at the end is lost.
 */

import { type Job, LogError } from '../../../client/node.ts';
import { runClient } from '../../../command/shared/closedLoop.ts';
import { pause } from '../../support/waiting.ts';
import {
  chargeNotes,
  createMail,
  isDoomed,
  type Log,
  listMails,
  mailQueue,
  orderQueue,
  type Receipt,
  receiptStream,
} from './application.ts';

/** Enough to keep the workers busy while many jobs sleep, back off, or wait for the lease of a killed worker. */
const customerCount = 500;

/** A dead order may be discarded before its steps are read. */
const isWatched = (order: number): boolean => order % 11 === 0 && !isDoomed(order);

export class Customers {
  /** The jobs that have ended. `mails` includes the children of orders, and `orders` includes the `dead` ones. */
  readonly finished = { mails: 0, orders: 0, dead: 0, reports: 0 };
  /** What to call when each receipt arrives, by its name. */
  readonly awaited = new Map<string, () => void>();
  /** For each schedule, the planned time of its last run. */
  readonly lastDueMs = new Map<string, number>();
  /** If true, four jobs in five are orders. */
  placesOrders = false;
  /** How many customers have not stopped yet. */
  active = 0;
  readonly #log: Log;
  readonly #mails: ReturnType<typeof mailQueue>;
  readonly #orders: ReturnType<typeof orderQueue>;
  readonly #report: (violation: string) => void;
  #added = 0;
  #checkedOffset: string | undefined;
  #isStopping = false;

  constructor(log: Log, report: (violation: string) => void) {
    this.#log = log;
    this.#mails = mailQueue(log);
    this.#orders = orderQueue(log);
    this.#report = report;
  }

  start(): void {
    for (let i = 0; i < customerCount; i++) void this.#runCustomer();
  }

  /** Adds no further jobs. */
  stop(): void {
    this.#isStopping = true;
  }

  /** Checks each receipt as it arrives, until the client is closed. */
  async checkReceipts(): Promise<void> {
    const receipts = this.#log.stream<Receipt>(receiptStream);
    // A stream must exist before it can be followed.
    void this.#expectReceipt('opening');
    await receipts.append([{ kind: 'done', name: 'opening' }]);
    for await (const { value, offset } of receipts.follow()) {
      this.#check(value);
      this.#checkedOffset = offset;
    }
  }

  /** The manual leaves it to the application to truncate its own streams, and to retry or discard its dead jobs. */
  async cleanUp(): Promise<void> {
    if (this.#checkedOffset) await this.#log.stream(receiptStream).truncate({ before: this.#checkedOffset });
    if (this.finished.dead > 0) await this.#orders.cancel({ state: 'dead' });
  }

  #check(receipt: Receipt): void {
    const { name } = receipt;
    if (receipt.kind === 'ran') {
      const isLater = receipt.dueMs > (this.lastDueMs.get(name) ?? 0);
      if (!isLater) this.#report(`the schedule ${name} has run again for ${receipt.dueMs}`);
      this.lastDueMs.set(name, receipt.dueMs);
      this.finished.reports++;
      return;
    }
    this.awaited.get(name)?.();
    // `onDead` may be called more than once for a death.
    if (!this.awaited.delete(name) && receipt.kind === 'done') this.#report(`${name} has one receipt too many`);
  }

  #expectReceipt(name: string): Promise<void> {
    return new Promise((resolve) => this.awaited.set(name, resolve));
  }

  #compare(id: string, actual: string, expected: string): void {
    if (actual !== expected) this.#report(`${id} has ended with "${actual}" instead of "${expected}"`);
  }

  async #runCustomer(): Promise<void> {
    this.active++;
    await runClient({ call: () => this.#runNextJob(), isDone: () => this.#isStopping });
    this.active--;
  }

  async #runNextJob(): Promise<void> {
    const number = ++this.#added;
    try {
      await (this.placesOrders && number % 5 !== 0 ? this.#placeOrder(number) : this.#sendMail(number));
    } catch (error) {
      this.#report(`a call for job ${number} has failed: ${error}`);
      await pause(1_000);
    }
  }

  async #sendMail(number: number): Promise<void> {
    const name = `mail-${number}`;
    const sent = this.#expectReceipt(name);
    const job = await this.#mails.add(createMail(name));
    this.#compare(name, await job.result(), `sent ${name}`);
    await sent;
    this.finished.mails++;
  }

  /** Follows an order to its end, and reads its steps. */
  async #watch(job: Job<string>): Promise<void> {
    let notes: unknown[] = [];
    for await (const event of job.follow()) {
      if (event.type === 'reset') notes = [];
      if (event.type === 'output') notes.push(event.value);
    }
    this.#compare(`the output of ${job.id}`, notes.join(), chargeNotes.join());
    const steps = await this.#orders.steps(job.id);
    this.#compare(`the last step of ${job.id}`, `${steps.at(-1)?.name} ${steps.at(-1)?.state}`, 'ship done');
  }

  async #placeOrder(number: number): Promise<void> {
    const id = `order-${number}`;
    const dies = isDoomed(number);
    const mails = dies ? [] : listMails(number);
    const reserved = this.#expectReceipt(`${id}/reserved`);
    const receipts = [...mails, `${id}/${dies ? 'died' : 'shipped'}`].map((name) => this.#expectReceipt(name));
    const job = await this.#orders.add({ number, address: '.'.repeat(80) }, { id });
    // The payment now races with the parking of the job.
    await reserved;
    const cents = 3 * number;
    await this.#orders.send(id, 'paid', { cents });
    if (isWatched(number)) await this.#watch(job);
    const outcome = await job.result().catch((error) => {
      if (error instanceof LogError && error.code === 'JOB_DEAD') return 'dead';
      throw error;
    });
    this.#compare(
      id,
      outcome,
      dies ? 'dead' : [`shelf-${number}`, cents, ...mails.map((name) => `sent ${name}`)].join(),
    );
    await Promise.all(receipts);
    this.finished.orders++;
    this.finished.mails += mails.length;
    if (dies) this.finished.dead++;
  }
}
