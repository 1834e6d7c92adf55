/**
 * The days whose cost depends on the number of jobs. Each is a scenario of its own, with new clusters.
 *
 * They add and run jobs in other ways than `queue` does, so their ratios to BullMQ differ. The worker is a separate process with a
 * concurrency of 100, and a new queue is timed from its first job until none is unfinished. Each system keeps finished jobs as it does by
 * default, so BullMQ removes none. CPU time is that of the client and all nodes. `jobs-deaths`, `jobs-retry` and `jobs-cancel` have an aged log.
 */
import type { Comparison, Side } from '../../../engine/compare.ts';
import { comparedReleaseNodes, ours, startOurs } from '../../../systems/ours.ts';
import { loneRedis } from '../../../systems/peers/redis.ts';
import type { System } from '../../../systems/systems.ts';
import { age } from '../../shop/ageing.ts';
import { comparedRelease } from '../libraries.ts';
import { contestOf, type ScaledDay } from './day.ts';
import { deaths } from './deaths.ts';
import { lookups } from './lookups.ts';
import { cancelling, retrying } from './manyJobs.ts';
import { collectingEnv, memory } from './memory.ts';
import { results } from './results.ts';

export const scaledDays: readonly ScaledDay[] = [deaths, retrying, cancelling, results, lookups, memory];

const sideOf = (name: string, system: System): Side => ({ name, system, way: 'none', skipsWarmUp: true });

function comparisonOf(day: ScaledDay): Comparison {
  const options = day === memory ? { nodes: 1, env: collectingEnv } : {};
  const past = day.isAged ? { prepare: age } : {};
  const sides = [
    { ...sideOf('ours', { ...ours, start: (folder) => startOurs(folder, options) }), ...past },
    { ...sideOf(comparedRelease, comparedReleaseNodes(options)), ...past },
    sideOf('bullmq', loneRedis),
  ];
  return {
    name: day.name,
    words: `${day.words}, beside ${comparedRelease} and BullMQ`,
    isLong: true,
    ...(day.parts && { rows: day.parts }),
    sides: ({ systems }) => sides.filter(({ system }) => system.name === ours.name || systems.includes(system.name)),
    contests: () => [contestOf(day)],
  };
}

export const scaledComparisons: readonly Comparison[] = scaledDays.map(comparisonOf);
