/**
 * The time on which the voters' wall clocks agree (R101). Pure.
 *
 * A clock is given by its *origin*: what it showed when this node's monotonic clock was at 0. That stays the same until the clock is set.
 */
import type { NodeId } from '../epoch.ts';

export interface ClockReading {
  readonly id: NodeId;
  readonly origin: number;
  /** The round trip of the ping that brought the reading, or 0 for this node's own clock. */
  readonly roundTripMs: number;
}

/** Both origins are the same, unless the clocks disagree and nothing tells which is right. */
export interface AgreedTime {
  readonly earliest: number;
  readonly latest: number;
  /** A clock that is at most this far off counts as right. */
  readonly toleranceMs: number;
}

/** Whether the nodes that satisfy `is` are a majority of the voters. */
type Decides = (is: (id: NodeId) => boolean) => boolean;

export const clockToleranceMs = 1000;

export const isSettled = ({ earliest, latest }: AgreedTime): boolean => earliest === latest;

const toleranceOf = (a: ClockReading, b = a): number => clockToleranceMs + Math.max(a.roundTripMs, b.roundTripMs);
const settledOn = (clock: ClockReading): AgreedTime => between(clock, clock);
const between = (first: ClockReading, last: ClockReading): AgreedTime => ({
  earliest: first.origin,
  latest: last.origin,
  toleranceMs: toleranceOf(first, last),
});

/** `clocks` must not be empty. `remembered` is the origin of the last agreed time, if there was one. */
export function agreeOnTime(clocks: readonly ClockReading[], decides: Decides, remembered: number | null): AgreedTime {
  const sorted = [...clocks].sort((a, b) => a.origin - b.origin);
  const areMajority = (some: readonly ClockReading[]): boolean => decides((id) => some.some((one) => one.id === id));
  // A majority's clocks are at least as late as the first of these, and a majority's are at most as late as the last.
  const from = sorted.findLastIndex((_, i) => areMajority(sorted.slice(i)));
  const to = sorted.findIndex((_, i) => areMajority(sorted.slice(0, i + 1)));
  const hasMajority = from >= 0;
  const middle = hasMajority ? sorted.slice(from, to + 1) : sorted;
  const first = middle[0] as ClockReading;
  const last = middle.at(-1) as ClockReading;
  const doAgree = hasMajority && last.origin - first.origin <= toleranceOf(first, last);
  if (remembered === null) return doAgree ? settledOn(first) : between(first, last);

  const distanceOf = ({ origin }: ClockReading): number => Math.abs(origin - remembered);
  const nearest = middle.reduce((best, clock) => (distanceOf(clock) < distanceOf(best) ? clock : best));
  if (doAgree || distanceOf(nearest) <= toleranceOf(nearest)) return settledOn(nearest);
  // Only a majority can move the time.
  const hasMoved = hasMajority && (remembered < first.origin || remembered > last.origin);
  return hasMoved ? between(first, last) : settledOn({ ...nearest, origin: remembered });
}
