/** A world is what runs to expose a bug, and again as the control: either a random simulation or a scripted scenario. */
import type { Broken } from '../../support/invariants.ts';
import * as archiveStories from '../archive/stories.ts';
import * as compactionStories from '../compaction/stories.ts';
import type { FaultName } from '../faults.ts';
import { leasesThroughFailovers, slowDisk, unsteadyNode, wrongClock } from '../fitness/stories.ts';
import { smallControlledRun, smallGroupRun } from '../groups/smallRun.ts';
import { runSimulation } from '../run.ts';
import { deposedReads, lateAppends, longTail, rottenVoter, toldAhead } from './deposed.ts';
import { figure8, keyAgain, keyOfGone, lateAcks } from './directed.ts';
import { foundDisk } from './foundDisk.ts';
import type { SeededBug } from './table.ts';
import { beginsAnew, copiesStreams, endsAtStart, fullDisks, keptForAWhile, leadsAnew } from './trimmed.ts';

const scripts = {
  ...archiveStories,
  ...compactionStories,
  beginsAnew,
  clockAhead: (seed: number) => wrongClock({ seed }, 7_200_000, 'step'),
  copiesStreams,
  crashLoop: (seed: number) => unsteadyNode({ seed }, 150_000),
  deposedReads,
  endsAtStart,
  figure8,
  foundDisk,
  fullDisks,
  keptForAWhile,
  keyAgain,
  keyOfGone,
  lateAcks,
  lateAppends,
  leadsAnew,
  longTail,
  manyFailovers: (seed: number) => leasesThroughFailovers({ seed, size: 5 }, 9000),
  rottenVoter,
  slowLeader: (seed: number) => slowDisk({ seed }, 700),
  toldAhead,
};
export type ScriptName = keyof typeof scripts;
/** A random simulation with the faults that each seed chooses ('all') or with the listed ones, or the name of a scenario. */
export type World = 'all' | readonly FaultName[] | ScriptName;
export const isStory = (world: World): world is ScriptName => typeof world === 'string' && world !== 'all';

/** Short runs with three nodes, so that more seeds can be tried. */
const small = { nodes: 3, safetyMs: 6000, autoVote: false, archive: false };

/** Keeps only the first line of a violation. The rest is a stack trace. */
const headline = (violation: string): string => violation.replace(/\n.*/s, '').slice(0, 200);
const describe = ({ invariant, words }: Broken): string => headline(`${invariant}: ${words}`);

/** Runs the bug's world with this seed, and returns the violations. A random simulation ends once one matches `wanted`. */
export async function play(
  { world, streams, groups }: SeededBug,
  seed: number,
  wanted?: RegExp,
): Promise<readonly string[]> {
  if (isStory(world)) return (await scripts[world](seed)).map(headline);
  const options = world === 'all' ? small : { ...small, faults: world, faultEveryMs: 300 };
  const stopsAt = (broken: Broken): boolean => wanted?.test(describe(broken)) ?? false;
  const smallRun = groups && (groups === 'controlled' ? smallControlledRun : smallGroupRun);
  return runSimulation({ seed, streams, groups: false, stopsAt, ...options, ...smallRun }).broken.map(describe);
}
