/** The lag of each group over time. Nodes do not record it, so it covers only the time in which the page was open. Pure. */
import type { GroupSummary } from '../../client/types.ts';
import { keptSeconds } from '../overview/sparkline.ts';

export type Sample = { readonly wallMs: number; readonly lags: ReadonlyMap<string, number> };

const keptMs = 600_000;
/** A sample stands for this long. The chart draws a gap after the same time. */
const validMs = 3000;

export const withSample = (samples: readonly Sample[], groups: readonly GroupSummary[], wallMs: number): Sample[] => [
  ...samples.filter((sample) => sample.wallMs > wallMs - keptMs && sample.wallMs < wallMs),
  { wallMs, lags: new Map(groups.map(({ group, lag }) => [group, lag])) },
];

/** Pads a short history with an empty sample, so that its chart spans a minute. */
export function withMinute(samples: readonly Sample[]): readonly Sample[] {
  const wallMs = (samples.at(-1)?.wallMs ?? 0) - keptSeconds * 1000;
  return (samples[0]?.wallMs ?? 0) > wallMs ? [{ wallMs, lags: new Map() }, ...samples] : samples;
}

/** The sample that was valid in each second of the last minute, if there was one. */
export function lastMinuteOf(samples: readonly Sample[]): (Sample | undefined)[] {
  return Array.from({ length: keptSeconds }, (_, i) => {
    const atMs = (samples.at(-1)?.wallMs ?? 0) - (keptSeconds - 1 - i) * 1000;
    return samples.findLast(({ wallMs }) => wallMs <= atMs && wallMs >= atMs - validMs);
  });
}
