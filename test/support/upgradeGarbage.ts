/** The deleted jobs that an old release leaves in its log, and whose space an upgrade must free. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Log } from '../../client/node.ts';
import { printNote } from './realCluster.ts';
import { until, untilTrue } from './waiting.ts';

const mib = 1024 * 1024;
const jobsPerMib = 16;

/** Runs jobs whose values take this much space, and waits until the queue's cleanup has deleted all but one. */
export async function leaveGarbage(oldLog: Pick<Log, 'queue'>, garbageMib: number): Promise<void> {
  const queue = oldLog.queue<string>('exports', { keepFinished: { count: 1 } });
  const worker = queue.work(() => {}, { concurrency: jobsPerMib });
  const values = Array.from({ length: jobsPerMib }, () => 'x'.repeat(mib / jobsPerMib));
  for (let i = 0; i < garbageMib; i++) await queue.addAll(values);
  const isCleaned = async (): Promise<true | undefined> => {
    const { waiting, running, done } = await queue.counts();
    return (waiting + running === 0 && done === 1) || undefined;
  };
  await until('the cleanup of the exports', isCleaned, 180_000, 250);
  await worker.stop();
}

/** The space that all files of a folder take on the disk, including those that its node keeps for reuse. */
export function folderMib(dir: string): number {
  const blocks = readdirSync(dir).map((name) => statSync(join(dir, name), { throwIfNoEntry: false })?.blocks ?? 0);
  return (512 * blocks.reduce((sum, count) => sum + count, 0)) / mib;
}

/** Waits until the whole folder takes less than half the space that the garbage alone has taken. */
export async function shrinks(dir: string, garbageMib: number): Promise<void> {
  const beforeMib = folderMib(dir);
  const beganAt = performance.now();
  const sizes = (): string => `${dir} has gone from ${beforeMib.toFixed(1)} to ${folderMib(dir).toFixed(1)} MiB`;
  await untilTrue('the old log to shrink', () => folderMib(dir) < garbageMib / 2, 180_000).catch((error: Error) => {
    throw new Error(`${error.message}: ${sizes()}`);
  });
  printNote(`${sizes()} in ${Math.round((performance.now() - beganAt) / 1000)} s`);
}
