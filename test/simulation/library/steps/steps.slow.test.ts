/** Generated handlers with steps, on simulated links and in virtual time. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { newestFormat } from '../../../../protocol/formats/logFormats.ts';
import { heavy, seeds } from '../../../support/seeds.ts';
import type { LibraryFaultName } from '../plan.ts';
import type { Counts } from '../promises.ts';
import type { LibraryResult } from '../result.ts';
import { runLibrary } from '../run.ts';

const Steps = suite('the world of steps');

const run = (seed: number, faults: readonly LibraryFaultName[]): Promise<LibraryResult> =>
  runLibrary({ seed, faults, adjust: (plan) => ({ ...plan, faultyMs: 6000, faultEveryMs: 1500, workers: 2 }) });

/** Each run must break no promise, and the runs together must have met all that `reached` counts. */
const holds = (faults: readonly LibraryFaultName[], reached: readonly (keyof Counts)[]) => async (): Promise<void> => {
  const missing = new Set<keyof Counts>(['stepsStored', 'stepParks', 'stepEvents', 'stepChildren', ...reached]);
  for (const seed of seeds(10)) {
    const { broken, counts } = await run(seed, ['steps', ...faults]);
    assert.equal(broken, [], `seed ${seed}`);
    for (const name of missing) if (counts[name] > 0) missing.delete(name);
  }
  assert.equal([...missing], []);
};

Steps(
  'handlers get what is stored while workers crash, answers are lost and the code changes',
  holds(
    ['crashingJobs', 'batchAnswerLost', 'deploy', 'oldWorkers', 'upgrade'],
    ['stepRepeats', 'stepRaces', 'stepAttachments', 'stepOldRuns', 'hookedRuns'],
  ),
);
heavy(Steps)(
  'parents and children are cancelled and replayed while leaders fail',
  holds(
    ['stepCancels', 'stepReplays', 'nodeKill'],
    ['stepOrphansCancelled', 'stepSiblingsCancelled', 'stepReplays', 'stepFailuresStored'],
  ),
);
heavy(Steps)(
  'jobs go on after a restore',
  holds(
    ['restore', 'stepCancels', 'stepReplays', 'stepLimits'],
    ['stepsExhausted', 'stepRestarts', 'stepJobsRestored', 'stepOrphansCancelled'],
  ),
);
heavy(Steps)(
  'each step gets its tries under limits and pauses',
  holds(
    ['stepLimits', 'queuePauses', 'stepReplays'],
    ['stepsExhausted', 'stepTimeouts', 'stepScheduledJobs', 'stepEventsCarried', 'stepEventsUnread'],
  ),
);
heavy(Steps)(
  'followers get what the tries have emitted while workers crash and leaders fail',
  holds(
    ['stepOutput', 'crashingJobs', 'pause', 'nodeKill', 'stepReplays'],
    ['outputValues', 'outputRelayed', 'outputResets', 'outputFollowed', 'outputEnds'],
  ),
);
heavy(Steps)('onCancelled is called once a family has stopped', async () => {
  const { broken, counts } = await runLibrary({
    seed: 1,
    faults: ['steps', 'stepCancels'],
    adjust: (plan) => ({ ...plan, faultyMs: 6000, workers: 2, format: newestFormat, hasOnCancelled: true }),
  });
  assert.equal([broken, counts.stepCancelsReported > 0], [[], true]);
});
heavy(Steps)(
  'plain handlers emit too, and output outlasts a restore',
  holds(['stepOutput', 'plainWorker', 'pause', 'restore'], ['stepPlainRuns', 'outputResets', 'outputFollowed']),
);
heavy(Steps)('steps outlast compaction', holds(['compaction', 'nodeKill', 'batchFailover'], ['rewrites']));
heavy(Steps)('a worker without steps gets only jobs without', holds(['plainWorker', 'pause'], ['stepPlainRuns']));

heavy(Steps)('a run with a restore replays exactly', async () => {
  const faults = ['restore', 'nodeKill', 'crashingJobs'] as const;
  const [first, again] = [await run(1, faults), await run(1, faults)];
  assert.equal([first.broken, again], [[], first]);
});

Steps.run();
