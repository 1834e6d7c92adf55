import { assign, fromPromise, setup } from 'xstate';
import { type Task, taskOf } from '../../../client/xstate.ts';

/** Runs one task with the input, and ends with its output. `stop` leaves the task early. */
export const withTask = (run: (task: Task, input: number) => Promise<unknown>) =>
  setup({
    types: { input: {} as number, context: {} as { value: unknown }, events: {} as { type: 'stop' } },
    actors: { task: fromPromise<unknown, number>((args) => run(taskOf(args), args.input)) },
  }).createMachine({
    context: ({ input }) => ({ value: input }),
    initial: 'busy',
    states: {
      busy: {
        invoke: {
          src: 'task',
          input: ({ context }) => context.value as number,
          onDone: { target: 'done', actions: assign({ value: ({ event }) => event.output }) },
        },
        on: { stop: 'done' },
      },
      done: { type: 'final' },
    },
    output: ({ context }) => context.value,
  });
