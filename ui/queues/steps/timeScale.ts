/**
 * Places steps on a timeline. A function takes milliseconds and a wait may take weeks, so each long stretch in which no step begins or
 * ends is shortened. Order and overlap stay true, and the functions keep their proportions. Pure.
 */
import type { Step } from '../../../database/schema/stepEntries.ts';

export type Timed = Pick<Step, 'kind' | 'beganAt' | 'endedAt'>;

/** Both are in percent of the timeline. */
export interface Extent {
  readonly x: number;
  readonly width: number;
}

export interface TimeScale {
  readonly from: number;
  readonly to: number;
  /** One for each step, in the same order. */
  readonly bars: readonly Extent[];
  readonly shortened: readonly Extent[];
}

/** A step that took no time must still be visible. */
const minBarWidth = 0.8;
/** A stretch is drawn as at most twice as long as the longest function, or as this long if that is more. */
const minStretchMs = 100;

/** `steps` must not be empty. Those that have not ended reach to `now`, or further if this clock is behind the cluster's. */
export function timeScaleOf(steps: readonly Timed[], now: number): TimeScale {
  const known = steps.flatMap(({ beganAt, endedAt = beganAt }) => [beganAt, endedAt]);
  const isOpen = steps.some(({ endedAt }) => endedAt === undefined);
  const to = Math.max(...known, isOpen ? now : 0);
  const times = [...new Set([...known, to])].sort((a, b) => a - b);
  const lengths = steps.map(({ kind, beganAt, endedAt = beganAt }) => (kind === 'step' ? endedAt - beganAt : 0));
  const maxStretchMs = Math.max(minStretchMs, 2 * Math.max(...lengths));

  const positions = new Map<number, number>();
  const longStretches: [number, number][] = [];
  let total = 0;
  for (const [i, time] of times.entries()) {
    const before = times[i - 1] ?? time;
    if (time - before > maxStretchMs) longStretches.push([before, time]);
    total += Math.min(time - before, maxStretchMs);
    positions.set(time, total);
  }
  const xOf = (time: number): number => ((100 - minBarWidth) * (positions.get(time) ?? 0)) / Math.max(1, total);
  const extentOf = (begin: number, end: number): Extent => ({
    x: xOf(begin),
    width: Math.max(minBarWidth, xOf(end) - xOf(begin)),
  });
  return {
    from: Math.min(...known),
    to,
    bars: steps.map(({ beganAt, endedAt = to }) => extentOf(beganAt, endedAt)),
    shortened: longStretches.map(([begin, end]) => extentOf(begin, end)),
  };
}
