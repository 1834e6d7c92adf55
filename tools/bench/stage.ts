/** What all scenarios share: their view of a system, and helpers for measuring a load. */
import { spawnSync } from 'node:child_process';
import type { SampleStore } from './book.ts';
import type { BenchOptions } from './commandLine.ts';
import type { EngineJob, LoadStats } from './engine.ts';
import { LoadProcess } from './load.ts';
import type { Delivered } from './loadProcess.ts';
import type { Load, Running, System, WritePath } from './systems.ts';

/** One scenario's view of one system. */
export interface Stage {
  readonly system: System;
  readonly running: Running;
  readonly wanted: BenchOptions;
  readonly book: SampleStore;
  /** An empty folder for anything that is measured alongside the system. */
  readonly folder: string;
  say(line: string): void;
}
export type Run = (stage: Stage) => Promise<void>;
interface Described {
  readonly name: string;
  readonly words: string;
  /** A long scenario runs only if it is selected by name. */
  readonly isLong?: boolean;
  /** Why the scenario cannot run on this system, or null if it can. */
  unfit(system: System): string | null;
}
/** A scenario has one run or several. Each run gets a freshly started system in an empty folder. */
export type Scenario = Described &
  ({ readonly run: Run } | { readonly runsOf: (wanted: BenchOptions) => readonly Run[] });

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

export const textBytes = 100;

/** Flushes the page cache, so that writeback of one system's data does not slow down the next system. */
export const settleDisk = (): void => void spawnSync('sync');

const settleMs = 300;
/** The pause between one message's arrival and sending the next, so that each message finds the system idle. */
export const restMs = 2;

/** Warms up a load, then measures it for `ms`. */
export async function measured(
  { system, wanted, say }: Stage,
  way: WritePath,
  job: EngineJob,
  ms = wanted.seconds * 1000,
): Promise<LoadStats> {
  const load = await LoadProcess.start(system.name, way.name, job);
  try {
    await pause(Math.min(1_000, ms / 2));
    await load.mark();
    await pause(ms);
    const seen = await load.look();
    const troubles = [
      ...Object.entries(seen.refused).map(([why, count]) => `${count} refused (${why})`),
      ...(seen.lost > 0 ? [`${seen.lost} lost`] : []),
    ];
    if (troubles.length > 0) say(`    ${way.name}: ${troubles.join(', ')}`);
    return seen;
  } finally {
    await load.end();
    // The system is still working on requests that were in flight, which would slow down the next measurement.
    await pause(settleMs);
  }
}

/** Measures the delivery of one message at a time, from a client at the leader to a reader waiting at another node. */
export async function delivered(
  { system, running }: Stage,
  way: WritePath,
  { ms, pauseMs }: { readonly ms: number; readonly pauseMs: number },
): Promise<Delivered> {
  const { leader, others } = await running.endpoints();
  const load = new LoadProcess();
  const job = { writeAt: leader, readAt: others[0] ?? leader, bytes: textBytes, ms, pauseMs };
  return await load.deliver(system.name, way.name, job).finally(() => load.end());
}

/** Every compared system is warmed up with this load. A few clients make the most commits, which gets that code optimized soonest. */
export const warmUpLoad: Load = { clients: 9, window: 1, batch: 1 };

export async function warmUp(stage: Stage, way: WritePath): Promise<void> {
  const { leader } = await stage.running.endpoints();
  const job = { ...warmUpLoad, at: [leader], bytes: textBytes };
  await measured(stage, way, job, 2 * stage.wanted.warmMs);
}

/**
 * Warms the nodes up, as if they had been running for a while. A freshly started node that idles between messages takes a third
 * longer for each one, because V8 only optimizes code that runs often.
 */
export async function warmed(stage: Stage, way: WritePath): Promise<void> {
  await warmUp(stage, way);
  await delivered(stage, way, { ms: 2 * stage.wanted.warmMs, pauseMs: 0 });
}

export const perSecond = ({ acknowledged, ms }: LoadStats): number => (acknowledged * 1000) / ms;

export const words = (value: number): string => Math.round(value).toLocaleString('en-US');
export const times = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i);
