/** Machines and a shop for the tests of the Workflows pages. */
import { assign, createMachine, fromPromise, setup } from 'xstate';
import { type Log, RetryLater } from '../../client/node.ts';
import { taskOf, workflows } from '../../client/xstate.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { until } from '../support/waiting.ts';

type Order = { readonly card: string; readonly total: number };

export function anOrderMachine(bank = { isFixed: false, hangUp: () => {} }) {
  const charge = fromPromise<void, Order>(async (args) => {
    const { card } = args.input;
    if (card === 'hangs')
      await new Promise((_, reject) => {
        bank.hangUp = () => reject(new RetryLater({ afterMs: 1, reason: 'no answer' }));
      });
    if (card === 'visa-0002') throw new Error('card declined');
    if (card === 'visa-4242')
      throw new RetryLater({ afterMs: taskOf(args).retries < 2 ? 1 : 300_000, reason: 'the bank answered 503' });
  });
  const ship = fromPromise<void, Order>(async ({ input }) => {
    if (input.card === 'lost' && !bank.isFixed) throw new Error('no <b>address</b>');
  });
  const fraudCheck = createMachine({ initial: 'watching', states: { watching: {} } });
  return setup({
    types: {} as { context: Order; events: { type: 'pay'; card: string } | { type: 'cancel' } },
    actors: { reserve: fromPromise(async () => {}), charge, ship, fraudCheck },
  }).createMachine({
    context: { card: '', total: 59.9 },
    initial: 'reserving',
    states: {
      reserving: { invoke: { src: 'reserve', onDone: 'payment' } },
      payment: {
        invoke: { src: 'fraudCheck' },
        initial: 'unpaid',
        after: { 1800000: 'cancelled' },
        states: {
          unpaid: { on: { pay: { target: 'charging', actions: assign({ card: ({ event }) => event.card }) } } },
          charging: { invoke: { src: 'charge', input: ({ context }) => context, onDone: 'paid', onError: 'unpaid' } },
          paid: { type: 'final' },
        },
        onDone: 'shipping',
      },
      shipping: { invoke: { src: 'ship', input: ({ context }) => context, onDone: 'shipped' } },
      shipped: { type: 'final' },
      cancelled: { type: 'final' },
    },
  });
}

/** Has 41 states below its root: four parallel regions, each with two levels. */
export function aLargeMachine() {
  const region = (name: string) => ({
    initial: 'idle',
    states: {
      idle: { on: { [`${name}.start`]: 'working' } },
      working: {
        initial: 'fetching',
        states: {
          fetching: { on: { next: 'checking' } },
          checking: { on: { next: 'storing', again: 'fetching' } },
          storing: { on: { next: 'stored' }, after: { 3600000: 'fetching' } },
          stored: { type: 'final' as const },
        },
        on: { hold: 'held' },
        onDone: 'finished',
      },
      held: { on: { resume: 'working' } },
      finished: { type: 'final' as const },
    },
  });
  const regions = Object.fromEntries(['audio', 'video', 'captions', 'artwork'].map((name) => [name, region(name)]));
  return createMachine({
    initial: 'draft',
    states: {
      draft: { on: { submit: 'processing' } },
      processing: { type: 'parallel', states: regions, onDone: 'review', on: { abort: 'rejected' } },
      review: { on: { approve: 'published', reject: 'draft' } },
      published: { type: 'final' },
      rejected: { type: 'final' },
    },
  });
}

/** 1234 retries its second card, 1235 and 1236 have failed, 1237 hangs, and 1238 is done. */
export async function openShop(log: Log<string>) {
  const bank = { isFixed: false, hangUp: () => {} };
  const orders = workflows(log, 'orders', anOrderMachine(bank), { version: 'v1' });
  const worker = orders.work({ worker: 'worker-1' });
  const cards = { 1234: ['visa-0002', 'visa-4242'], 1235: ['lost'], 1236: ['lost'], 1237: ['hangs'], 1238: ['good'] };
  await Promise.all(
    Object.entries(cards).map(async ([id, tried]) => {
      await orders.start(id, undefined);
      for (const card of tried) {
        await until(
          'an unpaid order',
          async () => asRecord((await orders.describe(id)).state).payment === 'unpaid' || undefined,
        );
        await orders.send(id, { type: 'pay', card });
      }
    }),
  );
  await until('three tries', async () => (await orders.describe('1234')).tasks[0]?.tries === 3 || undefined);
  // A worker that stops waits for its tasks.
  const stop = (): Promise<void> => {
    const stopped = worker.stop();
    bank.hangUp();
    return stopped;
  };
  return { bank, orders, stop };
}
