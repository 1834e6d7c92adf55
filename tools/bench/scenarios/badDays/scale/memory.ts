/**
 * The memory that a server needs for a waiting job. One node's growth in heap and buffers, with its caches, is divided by the waiting jobs.
 * For Redis, it is the growth of `used_memory`.
 */
import { pause, times } from '../../../engine/stage.ts';
import type { JobQueue } from '../library.ts';
import type { ScaledDay } from './day.ts';
import { fill } from './turn.ts';

const collectEveryMs = 1_000;
const readings = 20;
const warmUpJobs = 2_000;

/** With this environment, a node collects its garbage regularly, so its lowest reading is the memory that it needs. */
export const collectingEnv: NodeJS.ProcessEnv = {
  NODE_OPTIONS: `--expose-gc --import=data:text/javascript,setInterval(gc,${collectEveryMs}).unref()`,
};

async function neededBytes(queue: JobQueue): Promise<number> {
  let lowest = Infinity;
  for (const _ of times(readings)) {
    await pause(collectEveryMs / 5);
    lowest = Math.min(lowest, await queue.memoryBytes());
  }
  return lowest;
}

export const memory: ScaledDay<'bytes'> = {
  name: 'jobs-memory',
  words: "a server's memory for a waiting job",
  sizes: [100_000, 1_000_000],
  minutes: 4,
  isCumulative: true,
  rows: { bytes: { words: 'memory for a waiting job', unit: 'bytes' } },
  async begin(turn) {
    const queue = await turn.open();
    await fill(queue, warmUpJobs);
    await turn.workOff(queue, warmUpJobs);
    const before = await neededBytes(queue);
    let count = 0;
    return async (jobs) => {
      await fill(queue, jobs - count);
      count = jobs;
      await pause(2 * turn.settleMs);
      return { bytes: ((await neededBytes(queue)) - before) / jobs };
    };
  },
};
