/** How long a process that shares a folder waits after its owner is killed: for its next call, and until it runs the owner's job. */
import { forkApplication } from '../../engine/children.ts';
import { type Cluster, recordAlone } from '../../engine/compare.ts';
import { type Bench, pause, settleMs, times } from '../../engine/stage.ts';
import type { Request } from './sharer.ts';

const callRow = { id: 'embedded takeover call', words: 'the owner is killed: until calls go on', unit: 'ms' };
const jobRow = { id: 'embedded takeover job', words: 'the owner is killed: until its job runs again', unit: 'ms' };
const script = new URL('./sharer.ts', import.meta.url);

async function waitsAfterKill(dir: string, jobs: number): Promise<readonly [callMs: number, jobMs: number]> {
  const owner = forkApplication<Request, true>(script, [dir], {});
  await owner.ask({ kind: 'fill', jobs });
  await owner.ask({ kind: 'hang' });
  const guest = forkApplication<Request, true>(script, [dir], {});
  try {
    await guest.ask({ kind: 'work' });
    await pause(settleMs);
    const killedAt = performance.now();
    await owner.end();
    await guest.ask({ kind: 'call' });
    const callMs = performance.now() - killedAt;
    await guest.ask({ kind: 'run' });
    const jobMs = performance.now() - killedAt;
    await guest.ask({ kind: 'call' }); // The job's result is stored before this.
    return [callMs, jobMs];
  } finally {
    await guest.end();
  }
}

/** Each run has a new folder, so that the owner dies with all its jobs just written. */
export async function takeovers(stage: Bench & Cluster): Promise<void> {
  const { isQuick, runs } = stage.wanted;
  for (const run of times(runs)) {
    const [callMs, jobMs] = await waitsAfterKill(`${stage.folder}/shared-${run}`, isQuick ? 200 : 20_000);
    recordAlone(stage, callRow, callMs);
    recordAlone(stage, jobRow, jobMs);
  }
}
