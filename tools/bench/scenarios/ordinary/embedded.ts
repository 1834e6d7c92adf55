/**
 * Measures what an idle `openLog` costs. It has a worker, and is measured for a minute after a minute without work, because V8 first
 * needs a while to shrink its heaps. Wake-ups are the voluntary context switches of all threads.
 *
 * Last, takeover.ts kills the owner of a shared folder that has 20,000 finished jobs, while one job runs.
 */
import { type Cluster, eachAlone, recordAlone, type Scenario } from '../../engine/compare.ts';
import { type Bench, pause } from '../../engine/stage.ts';
import { cpuMs, wakeUps } from '../../engine/usage.ts';
import { openLogSide, startApplication } from './contests.ts';
import { takeovers } from './takeover.ts';

async function whileIdle(stage: Bench & Cluster, hasWorkflow: boolean): Promise<void> {
  const seconds = stage.wanted.isQuick ? 2 : 60;
  const id = hasWorkflow ? 'embedded idle workflow' : 'embedded idle';
  const text = hasWorkflow ? 'idle, with a workflow and a schedule too' : 'idle, with a worker';
  const { pid, ask, end } = await startApplication(stage);
  try {
    await ask({ count: 1, hasWorkflow });
    await pause(1000 * seconds);
    const before = { cpuMs: cpuMs(pid), wakeUps: wakeUps(pid) };
    await pause(1000 * seconds);
    recordAlone(
      stage,
      { id: `${id} cpu`, words: `${text}: CPU time`, unit: 'ms' },
      (cpuMs(pid) - before.cpuMs) / seconds,
    );
    recordAlone(
      stage,
      { id: `${id} wake-ups`, words: `${text}: wake-ups`, unit: '/s' },
      (wakeUps(pid) - before.wakeUps) / seconds,
    );
  } finally {
    await end();
  }
}

export const embedded: Scenario = {
  name: 'embedded',
  words: 'openLog: what an idle log costs, and how long the takeover of a shared folder takes',
  minutes: 5,
  sides: [openLogSide],
  contests: () => [
    eachAlone('an idle log', (stage) => whileIdle(stage, false)),
    eachAlone('an idle log with a workflow', (stage) => whileIdle(stage, true)),
    eachAlone('killing the owner of a shared folder', takeovers),
  ],
};
