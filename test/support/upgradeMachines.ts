/** The machines of upgradeApplication.ts. */
import { assign, createMachine, fromPromise, type SnapshotFrom, setup } from 'xstate';
import type { Replica } from '../../client/node.ts';

export const counter = createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

export type Counter = Replica<SnapshotFrom<typeof counter>, { type: 'add' }>;

export const tasks = ['reserve', 'charge', 'mail'];

/** It takes an event, a timer, two promises and an action. Its output lists the outcomes that have reached it. */
export function checkoutMachine(run: (task: string, id: string, args: { readonly self: object }) => Promise<string>) {
  const task = (name: string) => fromPromise<string, string>((args) => run(name, args.input, args));
  const machine = setup({
    types: { input: {} as string, context: {} as { id: string; done: string[] }, events: {} as { type: 'pay' } },
    actors: { reserve: task('reserve'), charge: task('charge') },
    actions: {
      note: assign({ done: ({ context }, outcome: string) => [...context.done, outcome] }),
      mail: (args) => run('mail', args.context.id, args),
    },
  });
  return machine.createMachine({
    context: ({ input }) => ({ id: input, done: [] }),
    initial: 'unpaid',
    states: {
      unpaid: { on: { pay: 'reserving' } },
      reserving: {
        invoke: {
          src: 'reserve',
          input: ({ context }) => context.id,
          onDone: { target: 'waiting', actions: { type: 'note', params: ({ event }) => event.output } },
        },
      },
      waiting: { after: { 100: { target: 'charging', actions: { type: 'note', params: 'wait' } } } },
      charging: {
        invoke: {
          src: 'charge',
          input: ({ context }) => context.id,
          onDone: { target: 'paid', actions: { type: 'note', params: ({ event }) => event.output } },
        },
      },
      paid: { type: 'final', entry: 'mail' },
    },
    output: ({ context }) => context.done,
  });
}
