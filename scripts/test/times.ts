/**
 * How long each test file took in an earlier run, for the schedule. The times are in the repository, so a fresh clone has them, and
 * the same files share a process on every machine with as many cores. Outdated times only make a run a little longer.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import type { Estimate } from './schedule.ts';
import { type Depth, tierOf } from './tiers.ts';

/** Seconds by path. */
export type Times = Readonly<Record<string, number>>;

const file = new URL('times.json', import.meta.url);
/** Shorter times are not saved. */
const minSeconds = 0.5;

const savedTimes = (): Partial<Record<Depth, Times>> => JSON.parse(readFileSync(file, 'utf8'));

/** A quick file without a saved time is probably short. Any other is new, and should not be the last to start. */
export function estimateAt(depth: Depth): Estimate {
  const saved = savedTimes();
  const times = saved[depth] ?? saved.ci;
  return (path) => times?.[path] ?? (tierOf(path) === 'quick' ? 0.1 : 20);
}

export function saveTimes(depth: Depth, times: Times): void {
  const paths = Object.keys(times).filter((path) => path.startsWith('test/') && (times[path] ?? 0) >= minSeconds);
  const kept = Object.fromEntries(paths.sort().map((path) => [path, times[path]]));
  writeFileSync(file, `${JSON.stringify({ ...savedTimes(), [depth]: kept }, null, 2)}\n`);
}
