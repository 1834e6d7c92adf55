/**
 * Compares waking an instance that has a long history with waking one that has a short one. A client sends an event to the instance, and then
 * a new worker starts its task.
 *
 * Every measurement has a new client with a machine of its own, so nothing about the instance is in its memory. The time includes
 * connecting. All clients are in this process, whose code is already optimized.
 */
import { assign, fromPromise, setup } from 'xstate';
import { connect } from '../../../../client/node.ts';
import { type Workflows, workflows } from '../../../../client/xstate.ts';
import { until, untilTrue } from '../../../harness/waiting.ts';
import { rowMaker } from '../../engine/book.ts';
import { type Cluster, type Comparison, recordWithRatios } from '../../engine/compare.ts';
import { type Bench, inTurns, words } from '../../engine/stage.ts';
import { ours } from '../../systems/ours.ts';
import type { Endpoint } from '../../systems/systems.ts';
import { metric } from './metric.ts';

const scenario = 'workflows-wake';
const row = rowMaker(scenario, `${scenario} `);
const shortEvents = 10;
const warmUpRounds = 3;
const workerLimitMs = 120_000;

/** It counts its `count` events, and runs a task with that count after each `report`. */
const counter = (task: (count: number) => void) =>
  setup({
    types: { context: {} as { count: number }, events: {} as { type: 'count' } | { type: 'report' } },
    actors: { task: fromPromise<void, number>(async ({ input }) => task(input)) },
  }).createMachine({
    context: { count: 0 },
    initial: 'idle',
    states: {
      idle: { on: { count: { actions: assign({ count: ({ context }) => context.count + 1 }) }, report: 'reporting' } },
      reporting: { invoke: { src: 'task', input: ({ context }) => context.count, onDone: 'idle' } },
    },
  });
type Counters = Workflows<ReturnType<typeof counter>>;

interface Instance {
  readonly id: string;
  readonly events: number;
}
interface Wake {
  readonly sendMs: number;
  readonly taskMs: number;
}

async function withNewClient<T>(
  { host, port }: Endpoint,
  use: (counters: Counters) => Promise<T>,
  task: (count: number) => void = () => {},
): Promise<T> {
  const log = connect(`http://${host}:${port}`);
  try {
    return await use(workflows(log, 'counters', counter(task), { version: 'v1' }));
  } finally {
    await log.close();
  }
}

/** A worker must leave no work behind, or the next measurement would pay for it. */
function workIsDone(leader: Endpoint): Promise<void> {
  const isDone = async (): Promise<boolean> => (await metric(leader, /^dlog_group_lag\{/)) === 0;
  return untilTrue('the worker to catch up', isDone, workerLimitMs);
}

/** One new client sends an event while no worker runs. Then another starts a worker, which begins the event's task. */
async function wake(leader: Endpoint, { id, events }: Instance): Promise<Wake> {
  const check = (who: string, count: number): void => {
    if (count !== events) throw new Error(`${who} saw ${count} events of the instance ${id} instead of ${events}`);
  };
  const sendMs = await withNewClient(leader, async (counters) => {
    const beganAt = performance.now();
    const { context } = await counters.send(id, { type: 'report' });
    check('the sender', context.count);
    return performance.now() - beganAt;
  });
  let task: { readonly count: number; readonly beganAt: number } | undefined;
  const noteTask = (count: number): void => {
    task ??= { count, beganAt: performance.now() };
  };
  const work = async (counters: Counters): Promise<number> => {
    const workerBeganAt = performance.now();
    counters.work();
    const { count, beganAt } = await until('the task to begin', () => task, workerLimitMs);
    check('the task', count);
    await workIsDone(leader);
    return beganAt - workerBeganAt;
  };
  return { sendMs, taskMs: await withNewClient(leader, work, noteTask) };
}

/** Starts an instance and sends it its events. A first wake lets a worker catch up with them, so that no measured one has a backlog. */
async function create(leader: Endpoint, id: string, events: number): Promise<Instance> {
  await withNewClient(leader, async (counters) => {
    await counters.start(id);
    const replica = await counters.open(id);
    for (let sent = 0; sent < events; sent++) await replica.send({ type: 'count' });
    replica.close();
  });
  await wake(leader, { id, events });
  return { id, events };
}

async function wakeLongAndShort(bench: Bench, [cluster]: readonly Cluster[]): Promise<void> {
  const { events = 10_000, runs } = bench.wanted;
  const { leader } = await cluster!.running.endpoints();
  bench.say(`    sending ${words(events)} events to an instance`);
  const long = await create(leader, 'long', events);
  let shortCount = 0;
  const sides = [
    { name: 'long', instance: async () => long },
    // Each wake adds two events, so a short instance is measured only once.
    { name: 'short', instance: () => create(leader, `short${++shortCount}`, shortEvents) },
  ];
  const turn = async ({ instance }: (typeof sides)[number]): Promise<Wake> => wake(leader, await instance());
  await inTurns(sides, warmUpRounds, turn);
  const turns = await inTurns(sides, runs, turn);
  const samples = (key: keyof Wake): number[][] => turns.map((own) => own.map((one) => one[key]));
  const sizes = `after ${words(events)} events and after ${shortEvents}`;
  recordWithRatios(bench, row('send', `a new client's send, ${sizes}`, 'ms'), sides, samples('sendMs'));
  recordWithRatios(bench, row('task', `a new worker begins a task, ${sizes}`, 'ms'), sides, samples('taskMs'));
}

export const workflowsWake: Comparison = {
  name: scenario,
  words: 'a new client and a new worker wake a workflow instance of 10,000 events, beside one of 10',
  isLong: true,
  sides: () => [{ name: ours.name, system: ours, way: '', skipsWarmUp: true }],
  contests: () => [{ words: 'waking an instance', run: wakeLongAndShort }],
};
