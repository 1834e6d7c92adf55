/** Statistics over samples. Pure. An empty set gives zeros, so that a run without any success still has a result. */
import type { LeaderSpell, Spread } from './results.ts';

const rounded = (value: number): number => Math.round(value * 1000) / 1000;

const ascending = (values: readonly number[]): readonly number[] => [...values].sort((a, b) => a - b);

/** The nearest-rank percentile: the lowest sample that `share` of all samples do not exceed. `sorted` is ascending. */
const rank = (sorted: readonly number[], share: number): number =>
  sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0;

export function spreadOf(values: readonly number[]): Spread {
  const sorted = ascending(values);
  const count = sorted.length;
  const average = count === 0 ? 0 : sorted.reduce((sum, value) => sum + value, 0) / count;
  const squares = sorted.reduce((sum, value) => sum + (value - average) ** 2, 0);
  return {
    count,
    average: rounded(average),
    min: rounded(sorted[0] ?? 0),
    p50: rounded(rank(sorted, 0.5)),
    p95: rounded(rank(sorted, 0.95)),
    p99: rounded(rank(sorted, 0.99)),
    max: rounded(sorted[count - 1] ?? 0),
    stdev: rounded(count < 2 ? 0 : Math.sqrt(squares / (count - 1))),
  };
}

/** The empirical distribution function: for each value, the share of samples that are not greater. */
export function distributionOf(values: readonly number[]): readonly (readonly [value: number, share: number])[] {
  const sorted = ascending(values);
  return sorted.map((value, i) => [value, (i + 1) / sorted.length] as const);
}

export interface Gap {
  readonly fromMs: number;
  readonly ms: number;
}

/** The gap from the last moment before `at` to the first one after it. `from` and `to` stand in if there is none. */
export function gapAround(moments: readonly number[], at: number, from: number, to: number): Gap {
  const last = Math.max(from, ...moments.filter((each) => each <= at));
  const next = Math.min(to, ...moments.filter((each) => each > at));
  return { fromMs: rounded(last), ms: rounded(next - last) };
}

/** Rounds a time to a microsecond. More precision would be noise. */
export const ms = rounded;

/** These two shift times so that they count from `at`. */
export const since = <T extends { readonly atMs: number }>(at: number, all: readonly T[]): readonly T[] =>
  all.map((each) => ({ ...each, atMs: ms(each.atMs - at) }));
export const spellsSince = (at: number, spells: readonly LeaderSpell[]): readonly LeaderSpell[] =>
  spells.map((spell) => ({ ...spell, fromMs: ms(spell.fromMs - at), toMs: ms(spell.toMs - at) }));
