/**
 * The calls about one job or one page, as the backlog grows. Each call is made 100 times, and a page has 100 jobs. BullMQ uses `getJobState`,
 * `getJobCounts`, `getJobs` and `remove`.
 */
import { median } from '../../../engine/book.ts';
import { pause, times } from '../../../engine/stage.ts';
import { type JobQueue, pageLength } from '../library.ts';
import type { ScaledDay } from './day.ts';
import { expectCount, fill, msOf } from './turn.ts';

const fewJobs = 1_000;
const samples = 100;
const warmUpRounds = 5;

/** Each gets the id of a waiting job, and resolves with whether the answer was right. `cancel` uses the job up, so it comes last. */
const calls: Readonly<Record<string, (queue: JobQueue, id: string) => Promise<boolean>>> = {
  status: async (queue, id) => (await queue.state(id)) === 'waiting',
  counts: async (queue) => (await queue.counts()).waiting > 0,
  'a page of waiting jobs': async (queue) => (await queue.page('waiting')) === pageLength,
  'a page of done jobs': async (queue) => (await queue.page('done')) === pageLength,
  cancel: (queue, id) => queue.cancel(id),
};

/** The median of each call's cost, over jobs from all parts of the backlog. New jobs replace the cancelled ones in `ids`. */
async function costsOf(queue: JobQueue, ids: string[]): Promise<Record<string, number>> {
  const places = times(samples).map((i) => Math.floor((i * ids.length) / samples));
  const medians: Record<string, number> = {};
  for (const [name, call] of Object.entries(calls)) {
    const costs: number[] = [];
    let rightCount = 0;
    for (const place of places) costs.push(await msOf(async () => (await call(queue, ids[place]!)) && rightCount++));
    expectCount(`right answers to ${name}`, rightCount, samples);
    medians[name] = median(costs);
  }
  for (const [i, id] of (await fill(queue, samples)).entries()) ids[places[i]!] = id;
  return medians;
}

export const lookups: ScaledDay = {
  name: 'jobs-lookups',
  words: 'status, cancel, counts and a page of jobs, with a large backlog',
  sizes: [100_000, 1_000_000],
  minutes: 2,
  isCumulative: true,
  rows: Object.fromEntries(Object.keys(calls).map((name) => [name, { words: name, unit: 'ms' }])),
  async begin(turn) {
    const queue = await turn.open();
    // A listing must find these few among all the waiting ones.
    await fill(queue, pageLength);
    await turn.workOff(queue, pageLength);
    let ids = await fill(queue, fewJobs);
    for (const _ of times(warmUpRounds)) await costsOf(queue, ids);

    let count = 0;
    return async (jobs) => {
      ids = ids.concat(await fill(queue, jobs - count));
      count = jobs;
      await pause(2 * turn.settleMs);
      return costsOf(queue, ids);
    };
  },
};
