/** The machine of the workflow `parcels`. Its input decides which way an instance goes. */
import { assign, enqueueActions, fromPromise, setup } from 'xstate';
import { RetryLater } from '../../../../client/common/handlerErrors.ts';
import { taskOf } from '../../../../client/xstate.ts';
import type { AppProcess } from '../machine.ts';

export const workflowName = 'parcels';
export const queueName = 'labels';

/**
 * How many tasks each kind of parcel has. They run one after another, except that those of a `wide` one begin together, and are too many
 * for one write. Those of a `long` one outlast several time slices. The last task of a `failing` one throws, which fails its instance.
 */
export const taskCounts = { plain: 3, long: 25, failing: 2, wide: 99 };
export type Kind = keyof typeof taskCounts;

export interface Parcel {
  readonly kind: Kind;
  /** The number of outcomes that the machine has taken. */
  readonly done: number;
  /** The number of events from other programs. */
  readonly notes: number;
}

export function parcelMachine({ host, random }: AppProcess) {
  const task = fromPromise<void, Parcel>(async (actor) => {
    const { kind, done } = actor.input;
    await host.sleep(kind === 'long' ? 100 : random.pick([0, 0, 2, 20]));
    if (taskOf(actor).retries === 0 && kind === 'plain' && random.chance(0.05)) throw new RetryLater({ afterMs: 100 });
    if (kind === 'failing' && done === taskCounts.failing - 1) throw new Error('the parcel is torn');
  });
  const parcels = setup({
    types: { input: {} as Kind, context: {} as Parcel, events: {} as { type: 'note' | 'xstate.done.actor.part' } },
    actors: { task },
    actions: {
      countOutcome: assign({ done: ({ context }) => context.done + 1 }),
      countNote: assign({ notes: ({ context }) => context.notes + 1 }),
    },
    guards: {
      isDone: ({ context }) => context.done === taskCounts[context.kind],
      isWide: ({ context }) => context.kind === 'wide',
    },
  });
  return parcels.createMachine({
    context: ({ input }) => ({ kind: input, done: 0, notes: 0 }),
    initial: 'choosing',
    on: { note: { actions: 'countNote' } },
    states: {
      choosing: {
        always: [{ guard: 'isDone', target: 'over' }, { guard: 'isWide', target: 'sideBySide' }, 'inTurn'],
      },
      inTurn: {
        invoke: {
          src: 'task',
          input: ({ context }) => context,
          onDone: { target: 'choosing', actions: 'countOutcome' },
        },
      },
      sideBySide: {
        entry: enqueueActions(({ context, enqueue }) => {
          for (let i = 0; i < taskCounts.wide; i++) enqueue.spawnChild('task', { id: `part${i}`, input: context });
        }),
        on: { 'xstate.done.actor.*': { actions: 'countOutcome' } },
        always: { guard: 'isDone', target: 'over' },
      },
      over: { type: 'final' },
    },
    output: ({ context }) => context.done,
  });
}
