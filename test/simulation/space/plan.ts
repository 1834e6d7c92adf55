/** What a seed decides before its run begins. */
import type { StreamSizes } from '../../../database/schema/limits.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import { garbageKinds, type Kind, keptKinds } from '../../support/space/application.ts';

export const segmentBytes = 256 * 1024;
/** As on real nodes, an entry is small compared with a segment. */
export const maxEntryBytes = segmentBytes / 32;

export interface Plan {
  /** The size of each node's disk, in bytes. */
  readonly disks: readonly number[];
  readonly kept: readonly Kind[];
  readonly garbage: readonly Kind[];
  /** The share of the smallest disk that the kept data should take. */
  readonly keptShare: number;
  /** Where the garbage lies in the log, seen from the kept data. */
  readonly garbageLies: 'before' | 'between' | 'behind';
  /** The number of long-lived streams. */
  readonly streams: number;
  readonly maxItemBytes: number;
  /** Whether the application stops at the first full disk, although the other nodes may still accept writes. */
  readonly stopsEarly: boolean;
  /** Whether it tries to write while the operator is at work. */
  readonly keepsTrying: boolean;
  /** Whether the operator tries `trim` before setting a limit. */
  readonly trimsFirst: boolean;
  /** How often nodes crash during the recovery. */
  readonly crashes: number;
  /** Replaces some of the world's sizes. */
  readonly streamSizes?: Partial<StreamSizes>;
}

export function drawPlan(random: SeededRandom): Plan {
  const someOf = (kinds: readonly Kind[]): Kind[] => random.shuffle(kinds).slice(0, random.pick([1, 2, 3, 7]));
  const smallest = random.between(12, random.pick([16, 16, 32])) * segmentBytes;
  const factors = random.pick([[1], [1], [1, 1, 1], [1, 1, 1], [1, 1, 2], [1, 1.2, 1.5]]);
  return {
    disks: random.shuffle(factors).map((factor) => Math.round(factor * smallest)),
    kept: someOf(keptKinds),
    garbage: someOf(garbageKinds),
    keptShare: random.pick([0.005, 0.05, 0.15, 0.3, 0.45, 0.6, 0.95]),
    garbageLies: random.pick(['before', 'between', 'between', 'behind'] as const),
    streams: random.pick([1, 3, 40]),
    maxItemBytes: random.pick([0.3, 0.9, 0.9, 0.9]) * maxEntryBytes,
    stopsEarly: random.chance(0.3),
    keepsTrying: random.chance(0.5),
    trimsFirst: random.chance(0.3),
    crashes: random.pick([0, 1, 3, 6]),
  };
}
