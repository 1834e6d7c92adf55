/** The application whose instances are in `test/formats/6/workflows`, as it was then, and with a logging action in each state. */
import { type AnyStateMachine, assign, fromPromise, setup } from 'xstate';

export const options = { version: 'v1' };
/** It is so long that a timer fires only if a test moves the clock. */
export const deadlineMs = 9 * 365 * 86_400_000;

/** Is called with the name of a task, the id of its instance, and what XState passes to it. */
export type Run = (task: string, id: string, args: { readonly self: object }) => unknown;

export function orderMachine(run: Run, logs = false): AnyStateMachine {
  const task = (name: string) => fromPromise<unknown, string>(async (args) => run(name, args.input, args));
  const action = (name: string) => (args: { self: object; context: { id: string } }) =>
    run(name, args.context.id, args);
  const entry = (...actions: string[]) => ({ entry: logs ? ['log', ...actions] : actions });
  const invoke = (src: string, more = {}) => ({
    src,
    input: ({ context }: { context: { id: string } }) => context.id,
    ...more,
  });
  const packed = { onDone: { actions: assign({ left: ({ context }) => context.left - 1 }) } };
  return setup({
    actors: { charge: task('charge'), pack: task('pack') },
    actions: { log: action('log'), mail: action('mail'), bill: action('bill') } as never,
  }).createMachine({
    id: 'order',
    context: ({ input }: { input: string }) => ({ id: input, left: 100 }),
    initial: 'unpaid',
    states: {
      unpaid: { ...entry(), on: { pay: 'charging', pack: 'packing' }, after: { [deadlineMs]: 'expired' } },
      charging: { ...entry(), invoke: invoke('charge', { onDone: 'paid' }) },
      packing: {
        invoke: Array.from({ length: 100 }, () => invoke('pack', packed)),
        always: { guard: ({ context }: { context: { left: number } }) => context.left === 0, target: 'paid' },
      },
      paid: { ...entry('mail', 'bill'), type: 'final', output: 'paid' },
      expired: { type: 'final', output: 'expired' },
    },
    output: ({ event }: { event: { output: string } }) => event.output,
  } as object);
}
