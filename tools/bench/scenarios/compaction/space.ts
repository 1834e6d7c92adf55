/** The rows of `compaction` that measure disk space. Only the values of messages count as live data, which makes the limits stricter. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { openLog } from '../../../../server/index.ts';
import { median } from '../../engine/book.ts';
import { ownTick, pause, times, words } from '../../engine/stage.ts';
import { allocatedIn } from '../../engine/usage.ts';
import { judge, mib, type Part, record } from './aims.ts';
import { folderBytesOf, jobBytes, passJobs, queueIn, type Rig, untilCleanedUp, withRig } from './load.ts';

const slackMiB = 64;
const underLoadMiB = 256;
/** Two starts of the same folder differ by about this factor. */
const startNoise = 1.2;

const settleMsOf = ({ wanted }: Part): number => (wanted.isQuick ? 15_000 : 60_000);

export async function judgeSettled(part: Part, rig: Rig, liveBytes: number): Promise<void> {
  await untilCleanedUp(rig.queue);
  await pause(settleMsOf(part));
  const text = `folder ${settleMsOf(part) / 1000} s after the last deletion, with ${words(liveBytes / 1e6)} MB live`;
  const value = (await folderBytesOf(rig)) / mib;
  judge(part, { id: `settled ${liveBytes}`, text, unit: 'MiB', value }, { most: (2 * liveBytes) / mib + slackMiB });
}

export const level = (part: Part): Promise<void> =>
  withRig(part, part, async (rig) => {
    const minutes = part.wanted.minutes ?? 20;
    const endAt = performance.now() + minutes * 60_000;
    const isOver = (): boolean => performance.now() >= endAt;
    const sizes: number[] = [];
    const watch = async (): Promise<void> => {
      for (; !isOver(); await pause(250)) sizes.push((await folderBytesOf(rig)) / mib);
    };
    const [jobs] = await Promise.all([passJobs(rig, jobBytes, isOver), watch()]);
    record(part, { id: 'level jobs', text: `jobs of 1 KB in ${minutes} minutes`, unit: '', value: jobs });
    const peak = { id: 'peak', text: 'largest folder under full load', unit: 'MiB', value: Math.max(...sizes) };
    judge(part, peak, { most: slackMiB + underLoadMiB });
    // In the first quarter, the folder is still growing to its usual size.
    const quarter = (n: number): number => median(sizes.slice(((n - 1) * sizes.length) / 4, (n * sizes.length) / 4));
    const text = 'growth of the folder from the second quarter to the last';
    judge(part, { id: 'growth', text, unit: 'MiB', value: quarter(4) - quarter(2) }, { most: slackMiB });
    await judgeSettled(part, rig, 0);
  });

export async function quiet(part: Part): Promise<void> {
  const { jobs = part.wanted.isQuick ? 2000 : 100_000, minutes = 15 } = part.wanted;
  const dir = join(part.folder, 'log');
  const log = await openLog({ dir });
  try {
    const queue = queueIn(log);
    queue.work(() => {});
    let added = 0;
    const produce = async (): Promise<void> => {
      for (; added++ < jobs; await ownTick()) await queue.add('x'.repeat(100));
    };
    await Promise.all(times(4).map(produce));
    await untilCleanedUp(queue);
    await pause(minutes * 60_000);
    const text = `openLog after ${words(jobs)} single jobs and ${minutes} quiet minutes`;
    judge(part, { id: 'quiet', text, unit: 'MiB', value: (await allocatedIn(dir)) / mib }, { most: 16 });
  } finally {
    await log.close();
  }
}

export const files = (part: Part): Promise<void> =>
  withRig(part, part, async (rig) => {
    const { running } = rig;
    const many = part.wanted.messages ?? (part.wanted.isQuick ? 100_000 : 10_000_000);
    const few = Math.round(0.03 * many);
    const startMsAfter = async (jobs: number): Promise<number> => {
      await passJobs(rig, 100, (added) => added >= jobs);
      await untilCleanedUp(rig.queue);
      await pause(settleMsOf(part));
      const starts: number[] = [];
      for (const _ of times(part.wanted.runs)) starts.push(await running.reopen!());
      return median(starts);
    };
    const early = await startMsAfter(few);
    record(part, { id: 'early start', text: `start after ${words(few)} jobs`, unit: 'ms', value: early });
    const late = await startMsAfter(many - few);
    const text = `start after ${words(many)} jobs`;
    judge(part, { id: 'late start', text, unit: 'ms', value: late }, { most: startNoise * early });
    const value = Math.max(...running.folders.map((folder) => readdirSync(folder, { recursive: true }).length));
    judge(part, { id: 'files', text: `files after ${words(many)} jobs`, unit: '', value }, { most: 49 });
  });
