/** The days whose cost depends on the number of jobs. Each is a scenario of its own, with new clusters. */
import type { Comparison, Side } from '../../comparison/compare.ts';
import { ours, startOurs } from '../../ours.ts';
import { loneRedis } from '../../peers/redis.ts';
import type { System } from '../../systems.ts';
import { comparedRelease } from '../libraries.ts';
import { contestOf, type ScaledDay } from './day.ts';
import { deaths } from './deaths.ts';
import { collectingEnv, goodDay, memory } from './goodDay.ts';
import { lookups } from './lookups.ts';
import { cancelling, retrying } from './manyJobs.ts';
import { results } from './results.ts';

export const scaledDays: readonly ScaledDay[] = [deaths, retrying, cancelling, results, lookups, goodDay, memory];

const sideOf = (name: string, system: System): Side => ({ name, system, way: 'none', skipsWarmUp: true });

function comparisonOf(day: ScaledDay): Comparison {
  const options = day === memory ? { nodes: 1, env: collectingEnv } : {};
  const hasRelease = day === memory || day === goodDay;
  const own = sideOf('ours', { ...ours, start: (folder) => startOurs(folder, options) });
  const released = sideOf(comparedRelease, {
    ...ours,
    start: async (folder) => ({
      ...(await startOurs(folder, { ...options, release: comparedRelease })),
      version: comparedRelease,
    }),
  });
  return {
    name: day.name,
    words: `${day.words}, beside ${hasRelease ? `${comparedRelease} and ` : ''}BullMQ`,
    isLong: true,
    sides: ({ systems }) => [
      own,
      ...(hasRelease ? [released] : []),
      ...(systems.includes('redis') ? [sideOf('bullmq', loneRedis)] : []),
    ],
    contests: () => [contestOf(day)],
  };
}

export const scaledComparisons: readonly Comparison[] = scaledDays.map(comparisonOf);
