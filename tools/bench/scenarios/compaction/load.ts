/** The clusters and the loads of the scenario `compaction`. They use the library, with default settings. */
import { connect, type Log, type Queue } from '../../../../client/node.ts';
import { untilTrue } from '../../../harness/waiting.ts';
import { type Bench, pause, times } from '../../engine/stage.ts';
import { allocatedIn } from '../../engine/usage.ts';
import { type OwnRunning, startOurs } from '../../systems/ours.ts';

export interface Rig {
  readonly running: OwnRunning;
  readonly log: Log<string>;
  /** Its jobs are deleted as soon as they have finished. */
  readonly queue: Queue<string, void>;
}

export const jobBytes = 1000;
const jobsPerCall = 100;
const maxOpenJobs = 2000;
const cleanupMs = 120_000;

export const queueIn = (log: Log<string>): Rig['queue'] => log.queue('jobs', { keepFinished: { seconds: 0 } });

/** Runs `use` on a new cluster. */
export async function withRig<T>(
  { folder }: Bench,
  { nodes, compaction = true }: { readonly nodes: number; readonly compaction?: boolean },
  use: (rig: Rig) => Promise<T>,
): Promise<T> {
  const running = await startOurs(folder, { nodes, env: compaction ? {} : { COMPACTION: '0' } });
  const log = connect(running.cluster.nodes.map(({ port }) => `http://127.0.0.1:${port}`));
  try {
    return await use({ running, log, queue: queueIn(log) });
  } finally {
    await log.close({ timeoutMs: 0 });
    await running.stop();
  }
}

/** Writes this much to a hundred kept streams below `prefix`. */
export async function writeStreams({ log }: Rig, prefix: string, bytes: number): Promise<void> {
  const values = times(10).map(() => 'x'.repeat(1000));
  for (let written = 0; written < bytes; written += 500_000) {
    const first = (written / 10_000) % 100;
    await log.appendAll(times(50).map((i) => ({ stream: `${prefix}${first + i}`, values, keep: true })));
  }
}

/** Adds and runs jobs at full speed until `isEnough`, and resolves with their number once all have finished. */
export async function passJobs({ queue }: Rig, bytes: number, isEnough: (added: number) => boolean): Promise<number> {
  const values = times(jobsPerCall).map(() => 'x'.repeat(bytes));
  let added = 0;
  let done = 0;
  const worker = queue.work(() => {}, { concurrency: 500, onDone: () => done++ });
  const produce = async (): Promise<void> => {
    while (!isEnough(added)) {
      if (added - done >= maxOpenJobs) await pause(2);
      else {
        added += jobsPerCall;
        await queue.addAll(values);
      }
    }
  };
  try {
    await Promise.all(times(4).map(produce));
    await untilTrue('the last jobs', () => done >= added, cleanupMs);
  } finally {
    await worker.stop();
  }
  return added;
}

export const untilCleanedUp = (queue: Rig['queue']): Promise<void> =>
  untilTrue('the cleanup', async () => Object.values(await queue.counts()).every((count) => count === 0), cleanupMs);

/** The disk space of the largest data folder, including what is preallocated. */
export const folderBytesOf = async ({ running }: Rig): Promise<number> =>
  Math.max(...(await Promise.all(running.folders.map(allocatedIn))));

/** Each node's value of a metric without labels. */
export function metricOf({ running }: Rig, name: string): Promise<number[]> {
  const read = running.cluster.nodes.map(async (node) => {
    const { body } = await node.call('/metrics', { headers: { Accept: 'text/plain' } });
    return Number(new RegExp(`^${name} (.+)$`, 'm').exec(`${body}`)?.[1]);
  });
  return Promise.all(read);
}
