/**
 * An operator retries or cancels all jobs of a queue. Alone, that shows what the call costs. Beside another queue that is at work, it
 * shows how a system shares its time: this log pauses between the steps of the call, whereas Redis makes the other queue wait.
 *
 * The jobs are added with `addAll`. One call then cancels them, or retries them after they have died. BullMQ uses `addBulk`, `retryJobs` and
 * `drain`, which keeps no outcome. The other queue keeps running ten jobs. Its rate is compared with the 2 s before the call, so a ratio far
 * above 1 means that it was slow then.
 */
import { pause } from '../../../engine/stage.ts';
import type { Figures, ScaledDay } from './day.ts';
import { expectCount, fill, msOf, type OpenQueue, type Turn, untilRun } from './turn.ts';
import type { Tally } from './worker.ts';

const circulatingJobs = 10;

interface Timing {
  readonly beganAt: number;
  readonly ms: number;
  /** The other queue's rate during the call, divided by its rate just before. */
  readonly share: number;
}

const rateBetween = (from: Tally, to: Tally): number => (to.runs - from.runs) / (to.at - from.at);

async function besideAnotherQueue(turn: Turn, call: () => Promise<unknown>): Promise<Timing> {
  const other = await turn.open();
  await fill(other, circulatingJobs);
  const worker = await turn.startWorker(other, 'addAnother');
  await untilRun(worker, 2 * circulatingJobs);
  await pause(turn.settleMs);
  const settled = await worker.ask('count');
  await pause(turn.settleMs);
  await untilRun(worker, settled.runs + 1);
  const before = await worker.ask('count');
  const ms = await msOf(call);
  const after = await worker.ask('count');
  await worker.close();
  return { beganAt: before.at, ms, share: rateBetween(before, after) / rateBetween(settled, before) };
}

type Row = 'act alone' | 'cpu' | 'act' | 'share';

const rowsOf = (acting: string): ScaledDay<Row>['rows'] => ({
  'act alone': { words: `alone: ${acting} them`, unit: 'ms' },
  cpu: { words: `alone: CPU time for ${acting}`, unit: 'ms' },
  act: { words: `beside a queue: ${acting} them`, unit: 'ms' },
  share: { words: `that queue's rate while ${acting} ÷ before`, unit: '×' },
});

/** A day that measures each of its two parts in a queue of its own. */
function aloneAndBeside<Id extends string>(
  parts: Record<'alone' | 'beside', (turn: Turn, queue: OpenQueue, jobs: number) => Promise<Figures<Id>>>,
): Pick<ScaledDay<Id>, 'parts' | 'isAged' | 'begin'> {
  return {
    parts: Object.keys(parts),
    isAged: true,
    begin: (turn) => async (jobs) => {
      const figures: Figures<Id> = {};
      for (const [name, measure] of Object.entries(parts))
        if (turn.wants(name)) Object.assign(figures, await measure(turn, await turn.open(), jobs));
      return figures;
    },
  };
}

async function letDie(turn: Turn, queue: OpenQueue, jobs: number): Promise<void> {
  await turn.workOff(queue, jobs, 'throw');
  await expectCounts(queue, { waiting: 0, dead: jobs });
}

async function expectCounts(queue: OpenQueue, expected: { waiting: number; dead: number }): Promise<void> {
  const { waiting, dead } = await queue.counts();
  expectCount('waiting jobs', waiting, expected.waiting);
  expectCount('dead jobs', dead, expected.dead);
}

type RetryRow = Row | 'first' | 'work';

export const retrying: ScaledDay<RetryRow> = {
  name: 'jobs-retry',
  words: 'retrying all dead jobs of a queue, alone and beside another queue',
  sizes: [10_000],
  minutes: 3,
  rows: {
    ...rowsOf('retrying'),
    first: { words: 'until the first runs again', unit: 'ms' },
    work: { words: 'running them afterwards', unit: 'ms' },
  },
  ...aloneAndBeside<RetryRow>({
    async alone(turn, queue, jobs) {
      await fill(queue, jobs);
      await letDie(turn, queue, jobs);
      await pause(turn.settleMs);
      const acting = await turn.costOf(queue.retryDead);
      await expectCounts(queue, { waiting: jobs, dead: 0 });
      // Only 100,000 replays can wait in a cluster, so these must not be left to the next measurement.
      await turn.workOff(queue, jobs);
      return { 'act alone': acting.ms, cpu: acting.cpuMs };
    },
    async beside(turn, queue, jobs) {
      await fill(queue, jobs);
      await letDie(turn, queue, jobs);
      // No job may finish while they are retried, because that would be timed too.
      const worker = await turn.startWorker(queue, 'awaitRelease');
      const acting = await besideAnotherQueue(turn, queue.retryDead);
      await worker.ask('release');
      const work = await msOf(() => untilRun(worker, jobs, queue.isFinished));
      const { firstAt } = await worker.ask('close');
      await expectCounts(queue, { waiting: 0, dead: 0 });
      return { act: acting.ms, share: acting.share, first: firstAt - acting.beganAt, work };
    },
  }),
};

export const cancelling: ScaledDay<Row> = {
  name: 'jobs-cancel',
  words: 'cancelling all waiting jobs of a queue, alone and beside another queue',
  sizes: [100_000],
  minutes: 4,
  rows: rowsOf('cancelling'),
  ...aloneAndBeside<Row>({
    async alone(turn, queue, jobs) {
      await fill(queue, jobs);
      await expectCounts(queue, { waiting: jobs, dead: 0 });
      await pause(turn.settleMs);
      const acting = await turn.costOf(queue.cancelWaiting);
      await expectCounts(queue, { waiting: 0, dead: 0 });
      return { 'act alone': acting.ms, cpu: acting.cpuMs };
    },
    async beside(turn, queue, jobs) {
      await fill(queue, jobs);
      await expectCounts(queue, { waiting: jobs, dead: 0 });
      const acting = await besideAnotherQueue(turn, queue.cancelWaiting);
      await expectCounts(queue, { waiting: 0, dead: 0 });
      return { act: acting.ms, share: acting.share };
    },
  }),
};
