/**
 * The time on which the voters' wall clocks agree (R101). Pure.
 *
 * A clock is given by its *origin*: what it showed when this node's monotonic clock was at 0. That stays the same until the clock is set.
 *
 * If the known clocks leave the median open, the last agreed time decides, which each node continues on its monotonic clock. Those
 * times can differ too, as when a clock drifts, or there may be none. Then timers, schedules and stored times go by the earlier
 * clock, and only delays count from the later. If the earlier is before the log's first write, schedules and stored times use the
 * later too.
 */
import type { NodeId } from '../epoch.ts';

export interface ClockReading {
  readonly id: NodeId;
  readonly origin: number;
  /** The round trip of the ping that brought the reading, or 0 for this node's own clock. */
  readonly roundTripMs: number;
  /** The origin of the time that a peer goes by, or null if it cannot tell which clock is right. Undefined if that is unknown. */
  readonly believed?: number | null | undefined;
}

/** Both origins are the same, unless the clocks disagree and nothing tells which is right. */
export interface AgreedTime {
  readonly earliest: number;
  readonly latest: number;
  /** A clock that is at most this far off counts as right. */
  readonly toleranceMs: number;
  /** Whether a majority of the clocks shows this time. Otherwise it rests on the last time that they did. */
  readonly isConfirmed?: true;
}

/** Whether the nodes that satisfy `is` are a majority of the voters. */
export type Decides = (is: (id: NodeId) => boolean) => boolean;

export const clockToleranceMs = 1000;

export const isSettled = ({ earliest, latest }: AgreedTime): boolean => earliest === latest;

const toleranceOf = (a: ClockReading, b = a): number => clockToleranceMs + Math.max(a.roundTripMs, b.roundTripMs);
const settledOn = (clock: ClockReading): AgreedTime => between(clock, clock);
const between = (first: ClockReading, last: ClockReading): AgreedTime => ({
  earliest: first.origin,
  latest: last.origin,
  toleranceMs: toleranceOf(first, last),
});

/** `clocks` must not be empty. `remembered` is the origin of the last time that a majority confirmed, if there is one. */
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
  if (hasMajority && last.origin - first.origin <= toleranceOf(first, last))
    return { ...settledOn(first), isConfirmed: true };
  if (remembered === null) return between(first, last);

  const distanceOf = ({ origin }: ClockReading): number => Math.abs(origin - remembered);
  const nearest = middle.reduce((best, clock) => (distanceOf(clock) < distanceOf(best) ? clock : best));
  const isNear = distanceOf(nearest) <= toleranceOf(nearest);
  const continued = isNear ? nearest : { ...nearest, origin: remembered };
  // Only a majority can move the time.
  const hasMoved = !isNear && hasMajority && (remembered < first.origin || remembered > last.origin);
  // Each node continues the time on its monotonic clock. That shows a step of a wall clock, but may drift along with it.
  const isDisputed = clocks.some((clock) => disputes(clock, continued));
  return hasMoved || isDisputed ? between(first, last) : settledOn(continued);
}

const disputes = (peer: ClockReading, own: ClockReading): boolean =>
  peer.believed !== undefined &&
  (peer.believed === null || Math.abs(peer.believed - own.origin) > toleranceOf(peer, own));
