/** The program of one shop: a queue, and a workflow that reserves an order, waits, and ships it. */
import { randomUUID } from 'node:crypto';
import { assign, fromPromise, setup } from 'xstate';
import { connect } from '../../../client/node.ts';
import { workflows } from '../../../client/xstate.ts';
import { libraryOf } from '../../../tools/harness/releases.ts';
import { pause } from '../../support/waiting.ts';
import type { ShopSettings, WorkRun } from './records.ts';

type Step = Pick<WorkRun, 'id' | 'kind' | 'dueAt'>;
type Perform = (step: Step) => Promise<string>;

interface Input {
  readonly id: string;
  readonly delayMs: number;
}

function orderMachine(perform: Perform) {
  const task = fromPromise(async ({ input }: { input: Step }) => ({
    token: await perform(input),
    endedAt: Date.now(),
  }));
  const base = setup({
    types: { input: {} as Input, context: {} as Input & { tokens: string[]; dueAt: number }, output: {} as string[] },
    actors: { task },
    delays: { delay: ({ context }) => context.delayMs },
  });
  const step = (kind: 'reserve' | 'ship', target: string) =>
    base.createStateConfig({
      invoke: {
        src: 'task',
        input: ({ context: { id, dueAt } }) => ({ id, kind, ...(kind === 'ship' && { dueAt }) }),
        onDone: {
          target,
          actions: assign(({ context, event: { output } }) => ({
            tokens: [...context.tokens, output.token],
            dueAt: output.endedAt + context.delayMs,
          })),
        },
      },
    });
  return base.createMachine({
    context: ({ input }) => ({ ...input, tokens: [], dueAt: 0 }),
    initial: 'reserving',
    states: {
      reserving: step('reserve', 'waiting'),
      waiting: { after: { delay: 'shipping' } },
      shipping: step('ship', 'shipped'),
      shipped: { type: 'final' },
    },
    output: ({ context }) => context.tokens,
  });
}

/** Connects to the cluster. After `work`, this connection runs the shop's jobs and tasks, and reports each run as it begins. */
export async function openShop(settings: ShopSettings, report: (run: WorkRun) => void = () => {}) {
  const { shop, urls, release, leaseMs, workMs } = settings;
  const library = release === undefined ? { connect, workflows } : await libraryOf(release);
  const perform: Perform = async (step) => {
    const token = randomUUID();
    report({ ...step, shop, token, at: Date.now() });
    if (workMs > 0) await pause(workMs);
    return token;
  };
  const log = library.connect([...urls], { notice: () => {} });
  const queue = log.queue<{ dueAt?: number }, string>(shop);
  const flows = library.workflows(log, `${shop}-orders`, orderMachine(perform), { version: 'v1' });
  const work = (): Promise<unknown> => {
    const jobs = queue.work(
      ({ id, value, due }) => perform({ id, kind: due ? 'schedule' : 'job', dueAt: due?.getTime() ?? value.dueAt }),
      { leaseMs },
    );
    return Promise.all([jobs.done, flows.work({ leaseMs }).done]);
  };
  return { log, queue, flows, work };
}

export type Shop = Awaited<ReturnType<typeof openShop>>;
