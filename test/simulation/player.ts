/**
 * Runs a seed, either in this process or in a worker. The result is the same.
 *
 * A worker is the same script, started with one argument. It receives one seed at a time, and exits with its parent.
 *
 * The seeds that were run form a contiguous range, however many workers share them, so `--from` and `--seeds` can repeat them.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import type { LibraryFaultName } from './library/plan.ts';
import type { LibraryResult } from './library/result.ts';
import { runLibrary } from './library/run.ts';
import { type Result, type RunOptions, runAndRead } from './run.ts';

/** With `library`, the seed is one of the library's simulation, which has faults of its own. */
export type SeedOptions = RunOptions & { readonly library?: { readonly faults?: readonly LibraryFaultName[] } };

export const runSeed = async (options: SeedOptions): Promise<Result | LibraryResult> =>
  options.library
    ? runLibrary({ seed: options.seed, story: options.story ?? 0, ...options.library })
    : runAndRead(options);

export interface TimedResult {
  readonly result: Result | LibraryResult;
  /** The CPU time of the run. Unlike wall time, it does not depend on other load on the machine. */
  readonly coreMs: number;
}
export type SeedRunner = (options: SeedOptions) => Promise<TimedResult>;

const cpuMs = (): number => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
};

export const runInProcess: SeedRunner = async (options) => {
  await setImmediate(); // Yield, so that Ctrl-C is handled.
  const before = cpuMs();
  const result = await runSeed(options);
  return { result, coreMs: cpuMs() - before };
};

const jobArgument = 'job';
export const isJob = (): boolean => process.send !== undefined && process.argv[2] === jobArgument;

/**
 * Starts a worker. `script` must call `serveParent` if `isJob` returns true.
 *
 * The worker's process is replaced when it has grown beyond `maxBytes`. A simulated kill leaves connections open, and Node never
 * frees their HTTP parsers, which keep the whole run in memory.
 */
export function startWorker(script: string, maxBytes = 1024 ** 3): SeedRunner {
  let job: ChildProcess | undefined;
  process.once('exit', () => job?.kill());
  return async (options) => {
    // Advanced serialization supports Map.
    job ??= fork(script, [jobArgument], { serialization: 'advanced' }).once('exit', exitWithWorker);
    job.send(options);
    const [{ residentBytes, ...played }] = await once(job, 'message');
    if (residentBytes > maxBytes) {
      job.off('exit', exitWithWorker).kill();
      await once(job, 'exit');
      job = undefined;
    }
    return played as TimedResult;
  };
}

function exitWithWorker(code: number | null, signal: string | null): never {
  process.stderr.write(`a worker process exited unexpectedly (${signal ?? `exit code ${code}`})\n`);
  process.exit(1);
}

export function serveParent(): void {
  process.on('SIGINT', () => {}); // A terminal signals the whole process group. Only the parent reacts.
  process.on('message', async (options: SeedOptions) => {
    const played = { ...(await runInProcess(options)), residentBytes: process.memoryUsage.rss() };
    process.send?.(played, undefined, undefined, () => {}); // Ignore the error if the parent has exited.
  });
}

/** Distributes the seeds round-robin: with N workers, worker i runs seeds i, i + N, i + 2N and so on. */
export async function distributeSeeds<P>(
  players: readonly P[],
  seeds: number,
  goesOn: () => boolean,
  play: (player: P, n: number) => Promise<void>,
): Promise<void> {
  let begun = 0;
  const playShare = async (player: P, first: number): Promise<void> => {
    // When time is up, a slow worker still runs the seeds that the others have passed, so that the range has no holes.
    for (let n = first; n < seeds && (n < begun || goesOn()); n += players.length) {
      begun = Math.max(begun, n + 1);
      await play(player, n);
    }
  };
  await Promise.all(players.map(playShare));
}
