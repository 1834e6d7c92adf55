/**
 * A producer waits for the result of every job that it has added, or of none. BullMQ uses `waitUntilFinished`, with all events kept.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { pause } from '../../../engine/stage.ts';
import type { ScaledDay } from './day.ts';
import { expectCount, fill } from './turn.ts';

/** How long the last results may take after the last job. */
const patienceMs = 120_000;

export const results: ScaledDay<'alone' | 'awaited'> = {
  name: 'jobs-results',
  words: 'a worker whose jobs each have a waiting call of result()',
  sizes: [5_000, 50_000],
  minutes: 3,
  rows: {
    alone: { words: 'work while nobody waits', unit: 'jobs/s' },
    awaited: { words: 'work while all results are awaited', unit: 'jobs/s' },
  },
  begin: (turn) => async (jobs) => {
    const plain = await turn.open();
    await fill(plain, jobs);
    await pause(turn.settleMs);
    const alone = (1000 * jobs) / (await turn.workOff(plain, jobs)).ms;

    const queue = await turn.open({ awaitedJobs: jobs });
    const producer = await turn.open(queue.settings);
    let count = 0;
    const calls = Promise.all((await fill(producer, jobs)).map((id) => producer.result(id).then(() => count++)));
    calls.catch(() => {}); // It is awaited below.
    await producer.counts();
    await pause(turn.settleMs);
    const awaited = (1000 * jobs) / (await turn.workOff(queue, jobs)).ms;
    await Promise.race([calls, sleep(patienceMs, undefined, { ref: false })]);
    expectCount('results', count, jobs);
    return { alone, awaited };
  },
};
