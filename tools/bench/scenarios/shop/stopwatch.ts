/** Measures the time of a stretch of work, and the CPU time that the client and the servers spend on it. */
import { words } from '../../engine/stage.ts';
import { cpuMs, familyCpuMs } from '../../engine/usage.ts';
import type { Running } from '../../systems/systems.ts';

export interface Spent {
  readonly ms: number;
  /** The CPU time of this process, which is the client, and then that of each node. */
  readonly cpuMs: readonly number[];
}

/** Starts measuring, and returns the function that reads what has been spent since. */
export function stopwatch(running: Running): () => Spent {
  const pids = running.processes().map(({ pid }) => pid);
  const cpuMsOf = running.hasChildren ? (pid: number) => familyCpuMs([pid]) : cpuMs;
  const read = (): number[] => {
    const { user, system } = process.cpuUsage();
    return [(user + system) / 1000, ...pids.map(cpuMsOf)];
  };
  const before = read();
  const beganAt = performance.now();
  return () => ({ ms: performance.now() - beganAt, cpuMs: read().map((now, i) => now - before[i]!) });
}

/** The CPU time of the client and all nodes together. */
export const totalCpuMs = (spent: Spent): number => spent.cpuMs.reduce((sum, ms) => sum + ms, 0);

/** Describes the CPU time for each of `count` orders or jobs. The busiest node comes first, and is normally the leader. */
export function cpuWords(all: readonly Spent[], count: number, noun = 'order'): string {
  const perItem = (i: number): number => (1000 * all.reduce((sum, spent) => sum + spent.cpuMs[i]!, 0)) / count;
  const [client = 0, ...nodes] = all[0]!.cpuMs.map((_, i) => perItem(i));
  const sorted = nodes.sort((a, b) => b - a).map(words);
  return `CPU µs per ${noun}: client ${words(client)}, nodes ${sorted.join(' / ')}`;
}
