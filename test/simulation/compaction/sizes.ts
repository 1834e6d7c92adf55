/** Thresholds of compaction that are so low that a short run rewrites its files many times. */
import type { StreamSizes } from '../../../database/schema/limits.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';

export const drawCompactionSizes = (random: SeededRandom): Partial<StreamSizes> => ({
  checkpointGapBytes: random.pick([4, 8, 24]) * 1024,
  quietGarbageBytes: random.pick([4, 16]) * 1024,
  quietMs: random.pick([300, 1000]),
  // With the smallest size, each compacted batch holds little more than one original.
  compactedBatchBytes: random.pick([1, 1000, 4000]),
  fileOverheadBytes: random.pick([256, 1024]),
  // Most runs soon give up on a follower, so that it has to catch up from compacted batches.
  followerPatienceMs: random.pick([100, 100, 1000, 5000]),
});
