/**
 * Compares systems on equal terms. All clusters run at once, and only one is under load at a time.
 *
 * - Every side has a cluster and a load generator of its own, and gets the same warm-up.
 * - The sides take turns (A B C, C B A, …), so a change in the machine's speed affects all of them. For the same reason, a ratio
 *   is the median of the ratios within each round of turns.
 * - After each turn the system finishes its requests and the page cache is flushed, so the next one does not pay for them.
 *
 * A scenario is a list of sides and a list of contests. To add a row, write a Contest that passes its samples to `record`, and name the
 * row in a table (publish/tables.ts).
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { OpenShop } from '../scenarios/shop/shop.ts';
import type { Endpoint, Load, Running, System } from '../systems/systems.ts';
import { median, type Row } from './book.ts';
import { LoadProcess } from './load.ts';
import {
  type Bench,
  type BenchOptions,
  fail,
  inTurns,
  pause,
  perSecond,
  settleDisk,
  settleMs,
  textBytes,
  warmUpLoad,
} from './stage.ts';
import { figureWords } from './table.ts';

export interface Side {
  /** The column in the results. */
  readonly name: string;
  readonly system: System;
  /** The write path with which the load generator warms it up, and writes single messages. Other sides warm up in their contests. */
  readonly way?: string;
  /** Replaces `more` in the endpoints that the load generator gets. */
  readonly more?: Readonly<Record<string, string>>;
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

export interface Scenario {
  readonly name: string;
  readonly words: string;
  /** Its duration on a quiet machine with two cores. */
  readonly minutes: number;
  /** The settings of the published figures. Default: 3 runs of 3 seconds. */
  readonly runs?: number;
  readonly seconds?: number;
  /** The names by which `--rows` selects its parts. */
  readonly rows?: readonly string[];
  readonly sides: readonly Side[];
  /** Its sides would disturb each other, so each runs all contests before the next one starts. */
  readonly isSerial?: boolean;
  contests(wanted: BenchOptions): readonly Contest[];
}

/** A contest that measures one cluster after the other. */
export const eachAlone = (words: string, measure: (stage: Bench & Cluster) => Promise<void>): Contest => ({
  words,
  async run(bench, clusters) {
    for (const cluster of clusters) await measure({ ...bench, ...cluster });
  },
});

/** A cluster with the load that it gets in one row. */
export interface Entrant extends Cluster {
  readonly load: Load;
  readonly bytes?: number;
  readonly isAtFollower?: boolean;
}

/** The first side's sample divided by this side's, in each round of turns. */
const ratiosTo = (samples: readonly (readonly number[])[], side: number): number[] =>
  samples[0]!.map((first, turn) => first / samples[side]![turn]!);

/**
 * Saves and prints each side's samples, one from each turn. The ratios of the first side to each other one are saved too, in a row
 * whose id ends in `ratio`, and in the column of their divisor.
 */
export function record(
  { book, say }: Bench,
  row: Row,
  sides: readonly { readonly name: string }[],
  samples: readonly (readonly number[])[],
): void {
  const ratioRow = { id: `${row.id} ratio`, words: `${row.words}: ${sides[0]?.name} ÷ this`, unit: '×' };
  for (const [i, { name }] of sides.entries()) {
    const own = samples[i]!;
    for (const sample of own) book.add(row, name, sample);
    const ratios = i === 0 ? [] : ratiosTo(samples, i).filter(Number.isFinite);
    for (const ratio of ratios) book.add(ratioRow, name, ratio);
    const versus = ratios.length > 0 ? `; ${sides[0]!.name} ÷ ${name} = ${median(ratios).toFixed(2)}` : '';
    say(`    ${row.words}: ${name} ${figureWords(median(own), row.unit)} ${row.unit}${versus}`);
  }
}

/** Saves and prints a figure of a side that is measured alone. */
export const recordAlone = (stage: Bench & Side, row: Row, ...samples: number[]): void =>
  record(stage, row, [stage], [samples]);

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
      await generator.begin(system.name, way!, { ...load, at: [at], bytes, patienceMs: 120_000 });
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
  const { book, wanted, say } = bench;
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
    if (side.way)
      await ratesOf(bench, [{ ...cluster, load: warmUpLoad }], { turns: 0, ms: 0, warmMs: 2 * wanted.warmMs });
    warm.push(cluster);
  };
  try {
    for (const side of sides) {
      const missing = side.system.missing();
      if (missing !== null) say(`    not compared with ${side.name}: ${missing}`);
      else
        await start(side, join(bench.folder, side.name)).catch(({ message }: Error) => fail(bench, side.name, message));
    }
    if (warm.length === 0) return;
    const names = warm.map(({ name }) => name).join(', ');
    for (const { words, run } of contests)
      await run(bench, warm).catch(({ message }: Error) => fail(bench, names, `${words}: ${message}`));
  } finally {
    for (const { generator } of started) await generator.end();
    for (const { running } of started) await running.stop();
  }
}
