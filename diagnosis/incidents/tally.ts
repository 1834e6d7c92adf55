/**
 * A latency histogram whose buckets (classes) each grow by about a fifth. The histograms of consecutive periods can be added, so
 * percentiles stay correct when slices are merged.
 */
import type { Waits } from '../../api/incidentShapes.ts';

/** A sparse histogram: bucket, count, bucket, count … Most buckets are empty. */
export type Counts = readonly number[];
export interface Tally {
  readonly done: number;
  readonly failed: number;
  readonly maxMs: number;
  readonly ended: Counts;
  /** The requests still in flight at the end of the period, by how long they had waited so far. */
  readonly waiting: Counts;
}

const none: Counts = [];
export const noTally: Tally = { done: 0, failed: 0, maxMs: 0, ended: none, waiting: none };
export const isEmpty = ({ ended, waiting }: Tally): boolean => ended.length + waiting.length === 0;

const shortestMs = 0.1;
const perDoubling = 4;
/** Enough buckets for latencies of up to an hour. */
export const bucketCount = 101;

export const bucketOf = (ms: number): number =>
  ms <= shortestMs ? 0 : Math.min(bucketCount - 1, Math.ceil(Math.log2(ms / shortestMs) * perDoubling));
/** The latency at the middle of a bucket. */
const lengthOf = (place: number): number => shortestMs * 2 ** ((place - 0.5) / perDoubling);

export function countsOf(all: ArrayLike<number>): Counts {
  const counts: number[] = [];
  for (let place = 0; place < all.length; place++) {
    const count = all[place] as number;
    if (count > 0) counts.push(place, count);
  }
  return counts.length === 0 ? none : counts.slice(); // The copy drops spare capacity: it is kept for days.
}

const sums = new Float64Array(bucketCount);
function sumOf(all: readonly Counts[]): Counts {
  const [only = [], another] = all.filter(({ length }) => length > 0);
  if (another === undefined) return only;
  sums.fill(0);
  for (const counts of all)
    for (let i = 0; i < counts.length; i += 2) {
      const place = counts[i] as number;
      sums[place] = (sums[place] as number) + (counts[i + 1] as number);
    }
  return countsOf(sums);
}

/** Adds consecutive tallies. Only the last `waiting` counts: earlier in-flight requests have since ended or are still in it. */
export function added(tallies: readonly Tally[]): Tally {
  const last = tallies.at(-1) ?? noTally;
  if (tallies.length < 2) return last;
  return {
    done: tallies.reduce((sum, { done }) => sum + done, 0),
    failed: tallies.reduce((sum, { failed }) => sum + failed, 0),
    maxMs: tallies.reduce((most, { maxMs }) => Math.max(most, maxMs), 0),
    ended: sumOf(tallies.map(({ ended }) => ended)),
    waiting: last.waiting,
  };
}

const totalOf = (counts: Counts): number => counts.reduce((sum, count, i) => sum + (i % 2 === 1 ? count : 0), 0);
/** The number of requests in the buckets above the one for `ms`. */
export const slowerThan = (ms: number, counts: Counts): number =>
  counts.reduce((sum, count, i) => sum + (i % 2 === 1 && (counts[i - 1] ?? 0) > bucketOf(ms) ? count : 0), 0);
const tenths = (ms: number): number => Math.round(ms * 10) / 10;

export function waitsOf(tally: Tally): Waits {
  const { done, failed, maxMs } = tally;
  const all = sumOf([tally.ended, tally.waiting]);
  const total = totalOf(all);
  const quantile = (share: number): number | null => {
    let left = Math.ceil(total * share);
    for (let i = 0; i < all.length; i += 2) {
      left -= all[i + 1] as number;
      if (left <= 0) return tenths(Math.min(maxMs, lengthOf(all[i] as number)));
    }
    return null;
  };
  return {
    done,
    failed,
    waiting: totalOf(tally.waiting),
    p50_ms: quantile(0.5),
    p99_ms: quantile(0.99),
    max_ms: total === 0 ? null : tenths(maxMs),
  };
}
