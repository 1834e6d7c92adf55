/**
 * V8 tuning for a node that has a process of its own. Flags apply to the whole process, so a node inside an application sets none.
 *
 * V8 reads each of these flags whenever it needs the value, so they can be set at run time. They only move thresholds: a flag that
 * turns on a compiler could contradict one that V8 has already acted on, such as `--jitless`.
 */
import { setFlagsFromString } from 'node:v8';

type Flags = Readonly<Record<string, number>>;
type Versions = Readonly<Record<string, string | undefined>>;

/**
 * A node has a small heap through which many buffers pass. By default, V8 then lets the heap grow by only a few megabytes and runs
 * a full mark phase several times a second, which takes a fifth of a busy cluster's CPU time.
 */
const growingHeap: Flags = { 'heap-growing-percent': 200 };

/** By default, V8 takes minutes to optimise a node's code at an ordinary rate of jobs. Later versions have no such flag. */
const earlyOptimisation: Flags = { 'interrupt-budget': 10_000 };

/** V8 prints an error for a flag that it does not know, so a version that is not listed gets none. */
const flagsByV8Version: Readonly<Record<string, Flags>> = {
  '11.3': { ...growingHeap, ...earlyOptimisation }, // Node 20
  '12.4': growingHeap, // Node 22
  '12.9': growingHeap, // Node 23
  '13.6': growingHeap, // Node 24
  '14.1': growingHeap, // Node 25
  '14.6': growingHeap, // Node 26
};

/** V8 accepts one or two dashes before a name, and underscores within it. */
const nameOf = (option: string): string => option.replace(/^--?|=.*/g, '').replaceAll('_', '-');

/** The flags to set, without those that the command line already has. Bun and Deno report a version of V8, but take no flags this way. */
export function flagsFor({ v8 = '', bun, deno }: Versions, execArgv: readonly string[]): string[] {
  if (bun !== undefined || deno !== undefined) return [];
  const given = new Set(execArgv.map(nameOf));
  return Object.entries(flagsByV8Version[v8.split('.', 2).join('.')] ?? {})
    .filter(([name]) => !given.has(name))
    .map(([name, value]) => `--${name}=${value}`);
}

export function tuneEngine(): void {
  for (const flag of flagsFor(process.versions, process.execArgv)) setFlagsFromString(flag);
}
