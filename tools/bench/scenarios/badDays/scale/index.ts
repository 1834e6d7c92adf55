/**
 * The days whose cost depends on the number of jobs. Each is a scenario of its own, with new clusters.
 *
 * They add and run jobs in other ways than `queue` does, so their ratios to BullMQ differ. The worker is a separate process with a
 * concurrency of 100, and a new queue is timed from its first job until none is unfinished. Each system keeps finished jobs as it does by
 * default, so BullMQ removes none. CPU time is that of the client and all nodes. `jobs-deaths`, `jobs-retry` and `jobs-cancel` have an aged log.
 */
import type { Scenario } from '../../../engine/compare.ts';
import { comparedReleaseNodes, oursWith } from '../../../systems/ours.ts';
import { loneRedis } from '../../../systems/peers/redis.ts';
import { age } from '../../shop/ageing.ts';
import { comparedRelease } from '../libraries.ts';
import { contestOf, type ScaledDay } from './day.ts';
import { deaths } from './deaths.ts';
import { lookups } from './lookups.ts';
import { cancelling, retrying } from './manyJobs.ts';
import { collectingEnv, memory } from './memory.ts';
import { results } from './results.ts';

export const scaledDays: readonly ScaledDay[] = [deaths, retrying, cancelling, results, lookups, memory];

function scenarioOf(day: ScaledDay): Scenario {
  const options = day === memory ? { nodes: 1, env: collectingEnv } : {};
  const past = day.isAged ? { prepare: age } : {};
  return {
    name: day.name,
    words: `${day.words}, beside BullMQ`,
    minutes: day.minutes,
    ...(day.parts && { rows: day.parts }),
    sides: [
      { name: 'ours', system: oursWith(options), ...past },
      { name: comparedRelease, system: comparedReleaseNodes(options), ...past },
      { name: 'bullmq', system: loneRedis },
    ],
    contests: () => [contestOf(day)],
  };
}

export const scaledScenarios: readonly Scenario[] = scaledDays.map(scenarioOf);
