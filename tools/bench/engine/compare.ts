/**
 * Compares systems on equal terms. All clusters run at once, and only one is under load at a time.
 *
 * - Every side has a cluster and a load generator of its own, and gets the same warm-up.
 * - The sides take turns (A B C, C B A, …), so a change in the machine's speed affects all of them. For the same reason, a ratio
 *   is the median of the ratios within each round of turns.
 * - After each turn the system finishes its requests and the page cache is flushed, so the next one does not pay for them.
 *
 * A comparison is a list of sides and a list of contests. To add a row, write a Contest (contests.ts has examples) that passes its
 * samples to `record`, and name it in a preset (presets.ts).
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { OpenShop } from '../scenarios/shop/shop.ts';
import type { Endpoint, Load, Running, System } from '../systems/systems.ts';
import { type Aim, median, type Row } from './book.ts';
import type { BenchOptions, Described } from './commandLine.ts';
import { LoadProcess } from './load.ts';
import { VerdictBuilder } from './own.ts';
import { type Bench, inTurns, pause, perSecond, settleDisk, settleMs, textBytes, warmUpLoad } from './stage.ts';
import { figureWords } from './table.ts';

export interface Side {
  /** The column in the results. */
  readonly name: string;
  readonly system: System;
  /** The write path for the warm-up and for single messages. */
  readonly way: string;
  /** Replaces `more` in the endpoints that the load generator gets. */
  readonly more?: Readonly<Record<string, string>>;
  /** The load generator leaves it alone, because its contests have a warm-up of their own. */
  readonly skipsWarmUp?: boolean;
  /** How it runs the shop application. Default: as this log does. */
  readonly openShop?: OpenShop;
  /** Runs before the warm-up. */
  prepare?(leader: Endpoint, bench: Bench): Promise<void>;
  /** Counts the stored messages, and throws if their contents are wrong. The contest `readBack` judges such a side. */
  count?(leader: Endpoint): Promise<number>;
}

export interface Cluster extends Side {
  readonly running: Running;
  /** One process serves all rows, so that it is as warm as the cluster. */
  readonly generator: LoadProcess;
  /** The totals of all loads so far: the acknowledged messages, and the reasons why others were not. */
  readonly writes: { acknowledged: number; readonly errors: Set<string> };
}

/** Measures one row, or several that come from the same turns. */
export interface Contest {
  readonly words: string;
  run(bench: Bench, clusters: readonly Cluster[]): Promise<void>;
}

/** Measures several systems side by side. */
export interface Comparison extends Described {
  sides(wanted: BenchOptions): readonly Side[];
  contests(wanted: BenchOptions): readonly Contest[];
}

/** A cluster with the load that it gets in one row. */
export interface Entrant extends Cluster {
  readonly load: Load;
  readonly bytes?: number;
  readonly isAtFollower?: boolean;
}

/** The first side's sample divided by this side's, in each round of turns. */
const ratiosTo = (samples: readonly (readonly number[])[], side: number): number[] =>
  samples[0]!.map((first, turn) => first / samples[side]![turn]!);

type Pair = readonly [side: string, divisor: string];
export type Limit = Pick<Aim, 'least' | 'most'>;

/** The limit on a ratio to the last release: this build must keep 0.95 of its speed. */
export const keepsPace = (best: Row['best']): Limit => (best === 'high' ? { least: 0.95 } : { most: 1.05 });

/** The id under which `judgeRatio` saves a ratio. */
export const aimIdOf = (row: string, [side, divisor]: Pair): string => `${row}: ${side} ÷ ${divisor}`;

/** Judges the median ratio between two sides in a saved row, if both took part. */
export function judgeRatio({ book, scenario }: Bench, id: string, [side, divisor]: Pair, limit: Limit): void {
  const { rows, figures } = book.measured();
  const samples = [side, divisor].flatMap((name) =>
    figures.filter(({ row, system }) => row === id && system === name).map((figure) => figure.samples),
  );
  if (samples.length < 2) return;
  // Two counts of 0 are equal.
  const ratio = median(ratiosTo(samples, 1).map((each) => (Number.isNaN(each) ? 1 : each)));
  const { words } = rows.find((row) => row.id === id)!;
  const target = limit.least === undefined ? `at most ${limit.most}` : `at least ${limit.least}`;
  const judge = new VerdictBuilder();
  const line = `${words}: ${side} ÷ ${divisor} = ${ratio.toFixed(2)}, target ${target}`;
  judge.aim(aimIdOf(id, [side, divisor]), ratio, limit, line);
  book.verdicts.push(judge.verdict(scenario, side));
}

/** Judges rows that the earlier contests have measured. */
export const judging = (ids: readonly string[], pair: Pair, limit: Limit): Contest => ({
  words: 'judging the ratios',
  run: async (bench) => {
    for (const id of ids) judgeRatio(bench, id, pair, limit);
  },
});

/** Saves and prints each side's samples, one from each turn, with the ratio of the first side to it. */
export function record(
  { book, say }: Bench,
  row: Row,
  sides: readonly { readonly name: string; readonly note?: string }[],
  samples: readonly (readonly number[])[],
): void {
  for (const [i, { name, note }] of sides.entries()) {
    const own = samples[i]!;
    for (const sample of own) book.add(row, name, sample, note);
    const ratio = median(ratiosTo(samples, i));
    const figure = `${figureWords(median(own), row.unit)} ${row.unit}${note ? ` (${note})` : ''}`;
    const versus = i > 0 && Number.isFinite(ratio) ? `; ${sides[0]!.name} ÷ ${name} = ${ratio.toFixed(2)}` : '';
    say(`    ${row.words}: ${name} ${figure}${versus}`);
  }
}

/** Like `record`, and also saves the ratios, in a row whose id ends in `ratio`. Each is in the column of its divisor. */
export function recordWithRatios(
  bench: Bench,
  row: Row,
  sides: readonly { readonly name: string }[],
  samples: readonly (readonly number[])[],
): void {
  record(bench, row, sides, samples);
  const ratioRow = { ...row, id: `${row.id} ratio`, words: `${row.words}: ${sides[0]?.name} ÷ this`, unit: '×' };
  for (const [i, { name }] of sides.entries())
    if (i > 0) for (const ratio of ratiosTo(samples, i).filter(Number.isFinite)) bench.book.add(ratioRow, name, ratio);
}

/** How long a system gets to reach its rate before a turn, and to finish its requests after it. */
const marginMs = ({ batch, window }: Load): number => (batch * window === 1 ? 50 : 150);

/** Warms each entrant up with its load for `warmMs`, and then returns its messages per second in each turn. */
export async function ratesOf(
  { say }: Bench,
  entrants: readonly Entrant[],
  { turns, ms, warmMs }: { readonly turns: number; readonly ms: number; readonly warmMs: number },
): Promise<number[][]> {
  const acknowledged = new Map<Entrant, number>();
  const turn = async (entrant: Entrant, turnMs: number): Promise<number> => {
    const { name, load, generator, writes, count } = entrant;
    generator.resume();
    await pause(marginMs(load));
    await generator.mark();
    await pause(turnMs);
    const seen = await generator.look();
    generator.suspend();
    await pause(marginMs(load));
    settleDisk();
    if (seen.lost > 0 && !count) throw new Error(`${name} left ${seen.lost} requests unanswered`);
    const errors = [...Object.keys(seen.refused), ...(seen.lost > 0 ? ['no response'] : [])];
    if (errors.length > 0) say(`    ${name}: some writes failed (${errors.join(', ')})`);
    for (const error of errors) writes.errors.add(error);
    acknowledged.set(entrant, seen.totalAcknowledged);
    return perSecond(seen);
  };
  try {
    for (const entrant of entrants) {
      const { system, running, way, more, generator, load, bytes = textBytes, isAtFollower } = entrant;
      const { leader, others } = await running.endpoints();
      const at = { ...(isAtFollower ? others[0]! : leader), ...(more && { more }) };
      await generator.begin(system.name, way, { ...load, at: [at], bytes, patienceMs: 120_000 });
      if (warmMs > 0) await turn(entrant, warmMs);
    }
    return await inTurns(entrants, turns, (entrant) => turn(entrant, ms));
  } finally {
    for (const [{ writes }, total] of acknowledged) writes.acknowledged += total;
    for (const { generator } of entrants) await generator.stop();
    await pause(settleMs); // A generator sends a last window of requests as it stops.
  }
}

/** Starts the sides, runs the contests, and stops everything. If a side or a contest fails, the others are still measured. */
export async function compare(bench: Bench, sides: readonly Side[], contests: readonly Contest[]): Promise<void> {
  const { scenario, book, wanted, say } = bench;
  const fail = (system: string, words: string): void => {
    book.failures.push({ scenario, system, words });
    say(`    failed (${system}): ${words}`);
  };
  const started: Cluster[] = [];
  const warm: Cluster[] = [];
  const start = async (side: Side, folder: string): Promise<void> => {
    mkdirSync(folder, { recursive: true });
    const running = await side.system.start(folder);
    const writes = { acknowledged: 0, errors: new Set<string>() };
    const cluster = { ...side, running, generator: new LoadProcess(), writes };
    started.push(cluster);
    book.describe(side.name, side.system, running);
    await side.prepare?.((await running.endpoints()).leader, bench);
    if (!side.skipsWarmUp)
      await ratesOf(bench, [{ ...cluster, load: warmUpLoad }], { turns: 0, ms: 0, warmMs: 2 * wanted.warmMs });
    warm.push(cluster);
  };
  try {
    for (const side of sides) {
      const missing = side.system.missing();
      if (missing !== null) say(`    not compared with ${side.name}: ${missing}`);
      else await start(side, join(bench.folder, side.name)).catch(({ message }: Error) => fail(side.name, message));
    }
    if (warm.length === 0) return;
    for (const { words, run } of contests)
      await run(bench, warm).catch(({ message }: Error) => fail('all', `${words}: ${message}`));
  } finally {
    for (const { generator } of started) await generator.end();
    for (const { running } of started) await running.stop();
  }
}
