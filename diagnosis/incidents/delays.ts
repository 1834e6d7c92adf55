/**
 * Records the periods in which this node's clients waited longer than usual. Pure.
 *
 * Slices hold the same facts, but they get coarser with age and with the length of the requested period. A delay is never merged
 * afterwards, so it always leads to the same explanation.
 */

import type { Calls, Delay } from '../../api/incidentShapes.ts';
import type { KeptSlice } from './slices.ts';
import { slowerThan, waitsOf } from './tally.ts';
import { fewSlices, isUnusual, longMs, usualOf } from './waits.ts';

/** Similar seconds are recorded as one delay, up to this length. */
const maxDelayMs = 10_000;

/** The node's usual latency, estimated from an even sample of its slices. */
export function usualIn(slices: readonly KeptSlice[], calls: Calls): number {
  const step = Math.ceil(slices.length / fewSlices);
  return usualOf(slices.filter((_, i) => i % step === 0).map((slice) => waitsOf(slice[calls])));
}

/** The delay in a slow slice. If it continues `last`, the previous delay of these calls, it has the same `from`. */
export function delayIn(slice: KeptSlice, calls: Calls, usualMs: number, last?: Delay): Delay {
  const tally = slice[calls];
  const before = last?.to === slice.from ? last : undefined;
  const waiting = slowerThan(longMs, tally.waiting);
  const delay: Delay = {
    calls,
    from: slice.from,
    to: slice.from + slice.ms,
    max_ms: Math.round(tally.maxMs * 10) / 10,
    failed: tally.failed,
    // The calls that were already waiting in the previous slice were counted there.
    waited: Math.max(0, slowerThan(longMs, tally.ended) + waiting - (before?.waiting ?? 0)),
    waiting,
    is_usual: !isUnusual({ failed: tally.failed, max_ms: tally.maxMs }, usualMs),
  };
  if (!before || before.is_usual || delay.is_usual || delay.to - before.from > maxDelayMs) return delay;
  const max_ms = Math.max(before.max_ms, delay.max_ms);
  if (max_ms > 2 * Math.min(before.max_ms, delay.max_ms) || before.failed > 0 !== delay.failed > 0) return delay;
  const waited = (before.waited ?? 0) + (delay.waited ?? 0);
  return { ...delay, from: before.from, max_ms, failed: before.failed + delay.failed, waited };
}
