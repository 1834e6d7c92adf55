import { type AnyStateMachine, assign, createMachine, fromPromise } from 'xstate';

/**
 * One state invokes one actor many times, without ids, and only their positions tell the invocations apart. Each has its position as its
 * output, and stores the output that it gets in its own position. So the machine's output is 0, 1, 2 and so on.
 */
export function manyInvocations(count: number, kind: 'named' | 'inline', run: () => Promise<unknown>): AnyStateMachine {
  const task = fromPromise(({ input }) => run().then(() => input));
  const invoke = Array.from({ length: count }, (_, i) => ({
    src: kind === 'named' ? 'task' : task,
    input: () => i,
    onDone: { actions: assign(({ context, event }) => ({ outputs: context.outputs.with(i, event.output) })) },
  }));
  type Args = { readonly context: { readonly outputs: readonly unknown[] } };
  const config: object = {
    context: { outputs: Array(count).fill(null) },
    initial: 'busy',
    states: {
      busy: { invoke, always: { guard: ({ context }: Args) => !context.outputs.includes(null), target: 'done' } },
      done: { type: 'final' },
    },
    output: ({ context }: Args) => context.outputs,
  };
  return createMachine(config, (kind === 'named' ? { actors: { task } } : {}) as never);
}
