/**
 * Runs two clusters side by side and loads them in alternating turns of a fraction of a second: A B, B A, … A shared machine
 * changes speed from one second to the next, so the result is the median of the ratios within each pair of turns.
 */
import type { RealNode } from '../../test/support/realCluster.ts';
import { median } from './book.ts';
import type { BenchOptions } from './commandLine.ts';
import type { LoadStats } from './engine.ts';
import { LoadProcess } from './load.ts';
import { startOurs } from './ours.ts';
import { VerdictBuilder } from './own.ts';
import { pause, perSecond, type Stage, textBytes, times, words } from './stage.ts';
import type { Endpoint, Load } from './systems.ts';

export const turnMs = 300;
const settleMs = 50;

type NamedLoad = Load & { readonly name: string; readonly way: string };

export interface Comparison {
  readonly scenario: string;
  /** The names of the stage's cluster and of the other one. */
  readonly names: readonly [string, string];
  makeOther(node: RealNode): void;
  readonly at: 'leader' | 'follower';
  readonly loads: readonly NamedLoad[];
  /** The minimum throughput of the stage's cluster, as a fraction of the other one's. */
  readonly least: number;
}

async function turnOf(load: LoadProcess, ms: number): Promise<LoadStats> {
  process.kill(load.pid, 'SIGCONT');
  await pause(settleMs);
  await load.mark();
  await pause(ms);
  const seen = await load.look();
  process.kill(load.pid, 'SIGSTOP');
  return seen;
}

export interface Side {
  readonly system: string;
  readonly way: string;
  readonly at: Endpoint;
  readonly load: Load;
}

export const pairsIn = ({ runs, seconds }: BenchOptions): number => Math.ceil((runs * seconds * 1000) / turnMs);

/** Runs the sides in alternating order, and returns each side's result for each turn. */
export async function inTurns<One, Result>(
  all: readonly One[],
  pairs: number,
  turn: (one: One) => Promise<Result>,
): Promise<Result[][]> {
  const sides = all.map((one) => ({ one, found: [] as Result[] }));
  for (const pair of times(pairs))
    for (const { one, found } of pair % 2 === 0 ? sides : sides.toReversed()) found.push(await turn(one));
  return sides.map(({ found }) => found);
}

/** Like `inTurns`, measuring messages per second. */
export async function byTurns(sides: readonly Side[], pairs: number, warmMs: number): Promise<number[][]> {
  return (await statsByTurns(sides, pairs, warmMs)).map((turns) => turns.map(perSecond));
}

/** Like `byTurns`, but returns all the statistics of each turn. */
export async function statsByTurns(sides: readonly Side[], pairs: number, warmMs: number): Promise<LoadStats[][]> {
  const writers: LoadProcess[] = [];
  try {
    for (const { system, way, at, load } of sides) {
      const writer = await LoadProcess.start(system, way, { ...load, at: [at], bytes: textBytes, patienceMs: 120_000 });
      writers.push(writer);
      await turnOf(writer, warmMs);
    }
    return await inTurns(writers, pairs, (writer) => turnOf(writer, turnMs));
  } finally {
    for (const writer of writers) await writer.end();
  }
}

export async function compare(
  stage: Stage,
  { scenario, names, makeOther, at, loads, least }: Comparison,
): Promise<void> {
  const { system, running, folder, book, say, wanted } = stage;
  const other = await startOurs(folder, {}, undefined, ({ nodes }) => nodes.forEach(makeOther));
  const judge = new VerdictBuilder();
  try {
    for (const [n, load] of loads.entries()) {
      const both = [await running.endpoints(), await other.endpoints()];
      const places = both.map(({ leader, others }) => (at === 'leader' ? leader : others[0]!));
      const sides = places.map((place) => ({ system: system.name, way: load.way, at: place, load }));
      const [own = [], others = []] = await byTurns(sides, pairsIn(wanted), 3 * wanted.warmMs);
      for (const [side, rates] of [own, others].entries()) {
        const row = { id: `${scenario}-${n}-${side}`, scenario, words: `${load.name}, ${names[side]}` };
        for (const rate of rates) book.add({ ...row, unit: 'messages/s', best: 'high' }, system.name, rate);
        say(`    ${row.words}: ${words(median(rates))}/s`);
      }
      const ratio = median(own.map((rate, pair) => rate / others[pair]!));
      judge.aim(
        `${n}`,
        ratio,
        { least },
        `${load.name}: ${ratio.toFixed(2)} of ${names[1]} in ${own.length} pairs, target ${least}`,
      );
    }
  } finally {
    await other.stop();
  }
  book.verdicts.push(judge.verdict(scenario, system.name));
}
