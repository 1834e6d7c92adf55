/**
 * The application of the long life: orders are jobs with steps, mails are plain jobs, and reports run on schedules. The queues have
 * their default settings, except for the number of orders that are kept.
 *
 * Whatever must happen exactly once attaches a receipt, which the customers check (customers.ts).
 */
import type { Append, connect } from '../../../client/node.ts';
import { type RunningStep, type StepJob, stepQueue } from '../../../client/steps/index.ts';

export type Log = ReturnType<typeof connect>;

/** Version 1 runs on an earlier release's library. Version 2 adds orders, and version 3 changes their steps. */
export type Version = 1 | 2 | 3;

export type Receipt =
  | { readonly kind: 'done'; readonly name: string }
  | { readonly kind: 'died'; readonly name: string }
  | { readonly kind: 'ran'; readonly name: string; readonly dueMs: number };

export interface Mail {
  readonly name: string;
  readonly text: string;
}
export interface Order {
  readonly number: number;
  readonly address: string;
}
interface OrderEvents {
  readonly paid: { readonly cents: number };
}

export const receiptStream = 'receipts';
export const schedules = { often: { everyMs: 1_000 }, cron: { cron: '*/5 * * * * *' } } as const;

/** What each try of an order's charge emits. */
export const chargeNotes = ['asking the bank', 'waiting for its answer'];

export const mailQueue = (log: Log) => log.queue<Mail, string>('mails');
/** Orders have their own ids, so by default they would stay for a day. Disk and memory are meant to grow until these counts are reached. */
export const keptJobs = { orders: 10_000, mails: 100_000 };
export const orderQueue = (log: Log) =>
  stepQueue<Order, string, OrderEvents>(log, 'orders', { keepFinished: { count: keptJobs.orders } });

export const createMail = (name: string): Mail => ({ name, text: '.'.repeat(80) });
/** The names of the mails that an order sends as its children. */
export const listMails = (order: number): string[] =>
  Array.from({ length: order % 3 }, (_, i) => `order-${order}/mail-${i}`);
/** The card of such an order is always declined, so its job dies. */
export const isDoomed = (order: number): boolean => order % 199 === 0;
const failsOnce = (number: number): boolean => number % 19 === 0;
const sleeps = (order: number): boolean => order % 7 === 0;

/** Each step waits for a commit. With the default of 10 handlers, that wait would limit the rate of orders long before the CPU does. */
const concurrency = 50;

const receipt = (value: Receipt): Append => ({ stream: receiptStream, values: [value] });

async function handleOrder(log: Log, version: Version, job: StepJob<Order, OrderEvents>): Promise<string> {
  const { id, value, failures, step, sleep, waitFor, callAll } = job;
  const { number } = value;
  const shelf = await step('reserve', ({ attach }) => {
    attach(receipt({ kind: 'done', name: `${id}/reserved` }));
    return `shelf-${number}`;
  });
  if (version === 3) await step('check-address', () => value.address.length > 0);
  const payment = await waitFor('payment', 'paid', { afterMs: 86_400_000 });
  const charge = ({ emit }: RunningStep): number | undefined => {
    for (const note of chargeNotes) emit(note);
    if (isDoomed(number)) throw new Error('the card is declined');
    if (failsOnce(number) && failures === 0) throw new Error('the bank is busy');
    return payment?.data.cents;
  };
  const cents = await step('charge', charge, isDoomed(number) ? { tries: 2 } : {});
  if (sleeps(number)) await sleep('pack', { afterMs: 500 });
  const sent = await callAll('notify', mailQueue(log), listMails(number).map(createMail));
  await step('ship', ({ attach }) => attach(receipt({ kind: 'done', name: `${id}/shipped` })));
  return [shelf, cents, ...sent].join();
}

/** Sets the schedules, and starts the workers of one process. */
export async function startWorkers(log: Log, version: Version): Promise<{ readonly done: Promise<unknown> }[]> {
  const reports = log.queue<string>('reports');
  for (const [name, times] of Object.entries(schedules)) await reports.schedule(name, name, times);
  const plainWorkers = [
    reports.work(({ value, due, attach }) => attach(receipt({ kind: 'ran', name: value, dueMs: Number(due) }))),
    mailQueue(log).work(({ value, failures, attach }) => {
      if (value.name.endsWith('00') && failures === 0) throw new Error('the mail server is busy');
      attach(receipt({ kind: 'done', name: value.name }));
      return `sent ${value.name}`;
    }),
  ];
  if (version === 1) return plainWorkers;
  const onDead = async ({ id }: { readonly id: string }): Promise<void> => {
    await log.stream<Receipt>(receiptStream).append([{ kind: 'died', name: `${id}/died` }]);
  };
  return [...plainWorkers, orderQueue(log).work((job) => handleOrder(log, version, job), { concurrency, onDead })];
}
