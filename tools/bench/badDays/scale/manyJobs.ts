/** An operator retries or cancels all jobs of a queue, while another queue is in use. */
import { pause } from '../../stage.ts';
import type { ScaledDay } from './day.ts';
import { expectCount, fill, msOf, type Turn, untilRun } from './turn.ts';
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

type SharedRow = 'add' | 'act' | 'ratio' | 'share';

const rowsOf = (acting: string): ScaledDay<SharedRow>['rows'] => ({
  add: { words: 'adding them', unit: 'ms' },
  act: { words: `${acting} them`, unit: 'ms' },
  ratio: { words: `${acting} ÷ adding`, unit: '×' },
  share: { words: `another queue's rate while ${acting} ÷ before`, unit: '×', best: 'high' },
});
const figuresOf = (adding: Timing, { ms, share }: Timing): Record<SharedRow, number> => ({
  add: adding.ms,
  act: ms,
  ratio: ms / adding.ms,
  share,
});

export const retrying: ScaledDay<SharedRow | 'first' | 'work'> = {
  name: 'jobs-retry',
  words: 'retrying all dead jobs of a queue',
  jobs: 10_000,
  rows: {
    ...rowsOf('retrying'),
    first: { words: 'until the first runs again', unit: 'ms' },
    work: { words: 'running them afterwards', unit: 'ms' },
  },
  begin: (turn) => async (jobs) => {
    const queue = await turn.open();
    const adding = await besideAnotherQueue(turn, () => fill(queue, jobs));
    await turn.workOff(queue, jobs, 'throw');
    expectCount('dead jobs', (await queue.counts()).dead, jobs);
    // No job ran while they were added, so none may finish while they are retried.
    const worker = await turn.startWorker(queue, 'awaitRelease');
    const acting = await besideAnotherQueue(turn, queue.retryDead);
    await worker.ask('release');
    const work = await msOf(() => untilRun(worker, jobs, queue.isFinished));
    const { firstAt } = await worker.ask('close');
    expectCount('dead jobs after the retry', (await queue.counts()).dead, 0);
    return { ...figuresOf(adding, acting), first: firstAt - acting.beganAt, work };
  },
};

export const cancelling: ScaledDay<SharedRow> = {
  name: 'jobs-cancel',
  words: 'cancelling all waiting jobs of a queue',
  jobs: 10_000,
  rows: rowsOf('cancelling'),
  begin: (turn) => async (jobs) => {
    const queue = await turn.open();
    const adding = await besideAnotherQueue(turn, () => fill(queue, jobs));
    expectCount('waiting jobs', (await queue.counts()).waiting, jobs);
    const acting = await besideAnotherQueue(turn, queue.cancelWaiting);
    expectCount('jobs left', (await queue.counts()).waiting, 0);
    return figuresOf(adding, acting);
  },
};
