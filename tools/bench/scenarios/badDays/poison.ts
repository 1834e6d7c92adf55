/**
 * One of 5,000 jobs kills every process that runs it, after half a second. A supervisor starts a new worker within half a second.
 */
import { times } from '../../engine/stage.ts';
import { type BadDay, timeOf } from './badDay.ts';
import { now } from './messages.ts';
import { unfinished } from './runs.ts';
import { askEveryMs } from './scene.ts';

/** Ten tries take ten leases, and the back-offs between them take as long as another 17. */
const limitInLeases = 32;

export const poison: BadDay<'dead' | 'caught' | 'runs' | 'healthy' | 'total'> = {
  id: 'poison',
  words: 'a poison job',
  rows: {
    dead: { words: 'healthy jobs that died', unit: '' },
    caught: { words: 'poison jobs that died', unit: '' },
    runs: { words: 'runs of the poison job', unit: '' },
    healthy: { words: 'until the last healthy job is done', unit: 's' },
    total: { words: 'until all jobs are done or dead', unit: 's' },
  },
  jobs: ({ jobsWithPoison }) => jobsWithPoison,
  async run(scene) {
    const { sizes, runs, queue } = scene;
    // It comes early, so that most healthy jobs are still to be done while the system looks for it.
    const poisonous = Math.floor(sizes.jobsWithPoison / 10);
    let worker = await scene.startWorker({ poisonous });
    await scene.expect('the first job', () => runs.length > 0);
    const beganAt = runs[0]!.startedAt;
    const supervise = async (): Promise<boolean> => {
      if (worker.hasExited) worker = await scene.startWorker({ poisonous });
      return queue.isFinished();
    };
    const isFinished = await scene.waitFor(supervise, limitInLeases * sizes.leaseMs, askEveryMs);
    const endAt = now();
    const dead = await queue.dead();
    const healthy = times(sizes.jobsWithPoison).filter((job) => job !== poisonous);
    const areHealthyOver = unfinished(runs, healthy, dead).length === 0;
    const lastDoneAt = runs.findLast(({ isDone }) => isDone)?.endedAt ?? beganAt;
    return {
      dead: dead.filter((job) => job !== poisonous).length,
      caught: Number(dead.includes(poisonous)),
      runs: runs.filter(({ job }) => job === poisonous).length,
      healthy: timeOf(((areHealthyOver ? lastDoneAt : endAt) - beganAt) / 1000, areHealthyOver),
      total: timeOf((endAt - beganAt) / 1000, isFinished),
    };
  },
};
