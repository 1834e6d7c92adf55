/** What all scenarios share: their view of a system, and helpers for measuring a load. */
import { spawnSync } from 'node:child_process';
import type { Load, Running, System } from '../systems/systems.ts';
import type { SampleStore } from './book.ts';
import type { EngineJob, LoadStats } from './engine.ts';
import { LoadProcess } from './load.ts';

/** How a scenario is measured. */
export interface BenchOptions {
  /** How many times each result is measured. */
  readonly runs: number;
  /** The duration of each measurement. */
  readonly seconds: number;
  readonly warmMs: number;
  /** Selects the smallest sizes that still produce every row. */
  readonly isQuick: boolean;
  /** Selects parts of the scenarios that name their rows. Default: all. */
  readonly rows?: readonly string[] | undefined;
}

/** What a scenario is given. */
export interface Bench {
  /** The scenario's name. */
  readonly scenario: string;
  readonly wanted: BenchOptions;
  readonly book: SampleStore;
  /** A temporary folder on the disk that is measured. */
  readonly folder: string;
  say(line: string): void;
}
/** One scenario's view of one system. */
export interface Stage extends Bench {
  readonly system: System;
  readonly running: Running;
}

/** Reports a failure, which ends nothing but makes the exit code 1. */
export function fail({ scenario, book, say }: Bench, system: string, words: string): void {
  book.failures.push({ scenario, system, words });
  say(`    failed (${system}): ${words}`);
}

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Resumes its caller in a callback of its own, as a web server does with each request. Otherwise all the callers that one response
 * wakes would go on in the same tick, and a library could join their calls in a way that real programs do not allow.
 */
export const ownTick = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export const wantsRow = ({ rows }: BenchOptions, row: string): boolean => rows?.includes(row) ?? true;

export const textBytes = 100;

/** Flushes the page cache, so that writeback of one system's data does not slow down the next system. */
export const settleDisk = (): void => void spawnSync('sync');

/** How long a system gets to finish the requests in flight, which would slow down the next measurement. */
export const settleMs = 300;
/** The pause between one message's arrival and sending the next, so that each message finds the system idle. */
export const restMs = 2;

/** Warms up a load, then measures it for `ms`. */
export async function measured(
  { system, wanted, say }: Stage,
  way: string,
  job: EngineJob,
  ms = wanted.seconds * 1000,
): Promise<LoadStats> {
  const load = await LoadProcess.start(system.name, way, job);
  try {
    await pause(Math.min(1_000, ms / 2));
    await load.mark();
    await pause(ms);
    const seen = await load.look();
    const troubles = [
      ...Object.entries(seen.refused).map(([why, count]) => `${count} refused (${why})`),
      ...(seen.lost > 0 ? [`${seen.lost} lost`] : []),
    ];
    if (troubles.length > 0) say(`    ${way}: ${troubles.join(', ')}`);
    return seen;
  } finally {
    await load.end();
    await pause(settleMs);
  }
}

/** Every compared system is warmed up with this load. A few clients make the most commits, which gets that code optimized soonest. */
export const warmUpLoad: Load = { clients: 9, window: 1, batch: 1 };

/** Runs the sides in alternating order (A B, B A, …), and returns each side's result in each round. */
export async function inTurns<One, Result>(
  all: readonly One[],
  rounds: number,
  turn: (one: One) => Promise<Result>,
): Promise<Result[][]> {
  const sides = all.map((one) => ({ one, found: [] as Result[] }));
  for (const round of times(rounds))
    for (const { one, found } of round % 2 === 0 ? sides : sides.toReversed()) found.push(await turn(one));
  return sides.map(({ found }) => found);
}

export const perSecond = ({ acknowledged, ms }: LoadStats): number => (acknowledged * 1000) / ms;

export const words = (value: number): string => Math.round(value).toLocaleString('en-US');
export const times = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i);
