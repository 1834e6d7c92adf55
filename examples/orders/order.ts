/** The life of an order, as an ordinary XState machine. It knows nothing about the log. */
import { assign, fromPromise, setup } from 'xstate';

export type Order = { id: string; card: string; tries: number };
const task = fromPromise<void, Order>(() => Promise.reject(new Error('the worker must provide this task')));

export const orderMachine = setup({
  types: {} as { input: { id: string }; context: Order; events: { type: 'pay'; card: string } | { type: 'cancel' } },
  actors: { charge: task, ship: task },
}).createMachine({
  context: ({ input }) => ({ id: input.id, card: '', tries: 0 }),
  output: ({ event }) => event.output,
  initial: 'unpaid',
  states: {
    unpaid: {
      after: { [30 * 60_000]: 'cancelled' }, // Only an unpaid order can be cancelled, so that never interrupts a charge.
      on: {
        pay: { target: 'charging', actions: assign({ card: ({ event }) => event.card, tries: 0 }) },
        cancel: 'cancelled',
      },
    },
    charging: {
      entry: assign({ tries: ({ context }) => context.tries + 1 }),
      invoke: { src: 'charge', input: ({ context }) => context, onDone: 'shipping', onError: 'declined' },
    },
    declined: { always: { guard: ({ context }) => context.tries >= 3, target: 'unpaid' }, after: { 1000: 'charging' } },
    shipping: { invoke: { src: 'ship', input: ({ context }) => context, onDone: 'shipped' } },
    shipped: { type: 'final', output: 'shipped' },
    cancelled: { type: 'final', output: 'cancelled' },
  },
});
