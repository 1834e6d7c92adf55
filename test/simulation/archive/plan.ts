/** What a seed chooses for a run with an archive, and everything that can go wrong with its bucket. */
import type { ArchiveSizes } from '../../../protocol/archive/sizes.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import type { BucketFaults } from '../../support/simulatedBucket.ts';
import type { PlanOptions } from '../plan.ts';

/** The values that each fault may take while it lasts. */
export const bucketFaults = {
  isDown: [true],
  slowMs: [50, 400, 1500],
  msPerKiB: [20, 100],
  failing: [0.1, 0.5],
  losing: [0.1, 0.5],
  late: [0.1, 0.5, 1],
} satisfies { readonly [Name in keyof BucketFaults]?: readonly BucketFaults[Name][] };
export type BucketFaultName = keyof typeof bucketFaults;

export interface ArchivePlan {
  readonly sizes: ArchiveSizes;
  readonly faults: readonly BucketFaultName[];
  /** The mean time between faults of the bucket. */
  readonly faultEveryMs: number;
  /** Whether an operator limits the archive's retention. */
  readonly expires: boolean;
  /** The shortest retention is ten seconds, so chunks expire amid faults only in a longer run. */
  readonly minSafetyMs: number;
  /** Whether the nodes start without ARCHIVE_URL, and gain or lose it when they restart. */
  readonly rollsOut: boolean;
}

/** A run with a given list of faults has an archive only on request. */
export function drawArchive(random: SeededRandom, options: PlanOptions, trims: boolean): ArchivePlan | null {
  const isDrawn = random.chance(1 / 3) && trims && !options.faults;
  if (!(options.archive ?? isDrawn)) return null;
  const expires = random.chance(0.3);
  return {
    sizes: {
      chunkBytes: random.pick([4, 16, 64]) * 1024,
      deltasPerChunk: random.pick([2, 8, 1000]),
      deltaEveryMs: random.pick([100, 200, 1000]),
      blockBytes: random.pick([512, 2048, 16 * 1024]),
      cacheBytes: random.pick([8, 256, 4096]) * 1024,
    },
    faults: (Object.keys(bucketFaults) as BucketFaultName[]).filter(() => random.chance(0.5)),
    faultEveryMs: random.pick([1000, 4000]),
    expires,
    minSafetyMs: expires ? 25_000 : 0,
    rollsOut: random.chance(0.15),
  };
}
