/** Request latencies in time slices, which are merged into longer ones as they age (downsampling). Pure. */

import type { Slice } from '../../api/incidentShapes.ts';
import { added, isEmpty, type Tally, waitsOf } from './tally.ts';

export interface KeptSlice {
  readonly from: number;
  readonly ms: number;
  readonly writes: Tally;
  readonly reads: Tally;
}

const [minuteMs, hourMs] = [60_000, 3_600_000];
export const keptMs = 7 * 24 * hourMs;
/** Slices older than `olderMs` are merged to a length of `ms`. That leaves about 12,000 slices in total. */
const lengths = [
  { olderMs: 3 * hourMs, ms: minuteMs },
  { olderMs: 10 * minuteMs, ms: 10_000 },
] as const;

function joined(slices: readonly KeptSlice[]): KeptSlice {
  const [first, last] = [slices[0] as KeptSlice, slices.at(-1) as KeptSlice];
  if (first === last) return first;
  return {
    from: first.from,
    ms: last.from + last.ms - first.from,
    writes: added(slices.map(({ writes }) => writes)),
    reads: added(slices.map(({ reads }) => reads)),
  };
}

function joinedBy(slices: readonly KeptSlice[], lengthOf: (slice: KeptSlice) => number): KeptSlice[] {
  const groups: KeptSlice[][] = [];
  for (const slice of slices) {
    const group = groups.at(-1);
    const length = lengthOf(slice);
    const isSame = group?.[0] && Math.floor(group[0].from / length) === Math.floor(slice.from / length);
    if (isSame) group.push(slice);
    else groups.push([slice]);
  }
  return groups.map(joined);
}

export const aged = (slices: readonly KeptSlice[], now: number): KeptSlice[] =>
  joinedBy(
    slices.filter(({ from }) => now - from < keptMs),
    ({ from }) => lengths.find(({ olderMs }) => now - from > olderMs)?.ms ?? 1,
  );

/** The most slices per node in one response. */
const maxShown = 600;
const shownLengths = [1000, 10_000, minuteMs, 10 * minuteMs, hourMs];

export function shownOf(slices: readonly KeptSlice[], from: number, to: number): readonly Slice[] {
  const length = shownLengths.find((ms) => (to - from) / ms <= maxShown) ?? hourMs;
  const asked = slices.filter((slice) => slice.from + slice.ms > from && slice.from < to);
  return joinedBy(asked, () => (length === 1000 ? 1 : length)).map(({ writes, reads, ...slice }) => ({
    ...slice,
    writes: waitsOf(writes),
    reads: waitsOf(reads),
  }));
}

export const isQuiet = ({ writes, reads }: KeptSlice): boolean => isEmpty(writes) && isEmpty(reads);
