/**
 * Rolling deploys in a row. The queue has one job for each slot, and the new worker starts before the old one closes, so a free
 * slot awaits every job that is stopped. Until the last deploy, the jobs end only when their signal aborts.
 *
 * There are ten deploys, and in each the old worker calls `close({ timeoutMs: 1000 })` on its 100 jobs.
 */
import { pause, times } from '../../engine/stage.ts';
import { type BadDay, timeOf } from './badDay.ts';
import { now } from './messages.ts';
import { longestInterruptionMs, triesLost } from './runs.ts';
import { askEveryMs } from './scene.ts';

export const deploys: BadDay<'lost' | 'dead' | 'gap'> = {
  id: 'deploys',
  words: 'deploys',
  rows: {
    lost: { words: 'tries lost', unit: '' },
    dead: { words: 'jobs that died', unit: '' },
    gap: { words: 'longest wait of a stopped job', unit: 'ms' },
  },
  jobs: ({ concurrency }) => concurrency,
  async run(scene) {
    const { sizes, runs, queue, settings } = scene;
    const endless = times(sizes.concurrency);
    let worker = await scene.startWorker({ endless });
    await scene.expect('the first job', () => runs.length > 0);
    for (let left = sizes.deploys; left > 0; left--) {
      const old = worker;
      // This is long enough for jobs that come back only when their leases run out.
      await scene.waitFor(() => old.running.size === endless.length, 1.5 * sizes.leaseMs);
      // Starting a process takes much CPU time. Without a pause, one start would delay the jobs of the previous deploy.
      await pause(sizes.settleMs);
      worker = await scene.startWorker(left > 1 ? { endless } : {});
      old.close(sizes.closeMs);
      await scene.expect('a worker to close', () => old.hasExited);
    }
    const isFinished = await scene.waitFor(queue.isFinished, 5 * sizes.leaseMs, askEveryMs);
    const dead = await queue.dead();
    return {
      lost: triesLost(runs, dead, settings.tries),
      dead: dead.length,
      gap: timeOf(longestInterruptionMs(runs, dead, now()), isFinished),
    };
  },
};
