/**
 * Measures what compaction frees and what it costs, beside a cluster that has COMPACTION=0. Jobs of 1 KB are added and run at full
 * speed, and each is deleted as soon as it has finished.
 *
 * A busy log is first compacted after two gaps between checkpoints (R131), however long that takes. So a turn is not a time, but
 * the jobs of three gaps, which gives the nodes time to rewrite before it ends. The first turn is the warm-up.
 */
import { connect } from '../../../client/node.ts';
import { streamSizes } from '../../../database/schema/limits.ts';
import { untilTrue } from '../../harness/waiting.ts';
import { type Cluster, record, type Scenario } from '../engine/compare.ts';
import { type Bench, inTurns, pause, restMs, settleDisk, times } from '../engine/stage.ts';
import { allocatedIn } from '../engine/usage.ts';
import { clusterOf, ours, oursWith } from '../systems/ours.ts';
import { inParallel } from './shop/shop.ts';
import { stopwatch, totalCpuMs } from './shop/stopwatch.ts';

const jobBytes = 1_000;
const values = times(100).map(() => 'x'.repeat(jobBytes));
const maxOpenJobs = 2_000;

/** Resolves when all the jobs have finished. */
async function passJobs({ running }: Cluster, jobs: number): Promise<void> {
  const log = connect(clusterOf(running).nodes.map(({ port }) => `http://127.0.0.1:${port}`));
  const queue = log.queue<string, void>('jobs', { keepFinished: { seconds: 0 } });
  let done = 0;
  queue.work(() => {}, { concurrency: 500, onDone: () => done++ });
  const add = async (call: number): Promise<void> => {
    while (call * values.length - done >= maxOpenJobs) await pause(restMs);
    await queue.addAll(values);
  };
  try {
    await inParallel(4, jobs / values.length, add);
    await untilTrue('the last jobs', () => done >= jobs, 120_000);
  } finally {
    await log.close();
  }
}

/** The disk space of the largest data folder, including what is preallocated. */
const folderMiB = async ({ running }: Cluster): Promise<number> =>
  Math.max(...(await Promise.all(running.folders.map(allocatedIn)))) / 2 ** 20;

async function run(bench: Bench, clusters: readonly Cluster[]): Promise<void> {
  const { isQuick, runs } = bench.wanted;
  const jobs = isQuick ? 1_000 : 100 * Math.ceil((3 * streamSizes.checkpointGapBytes) / jobBytes / 100);
  for (const cluster of clusters) await passJobs(cluster, jobs);
  const turns = await inTurns(clusters, runs, async (cluster) => {
    settleDisk();
    const read = stopwatch(cluster.running);
    await passJobs(cluster, jobs);
    const spent = read();
    return { rate: (1000 * jobs) / spent.ms, cpu: (1000 * totalCpuMs(spent)) / jobs };
  });
  const save = (id: string, words: string, unit: string, samples: number[][]): void =>
    record(bench, { id: `compaction ${id}`, words, unit }, clusters, samples);
  const folders = () => Promise.all(clusters.map(async (cluster) => [await folderMiB(cluster)]));
  save(
    'rate',
    'jobs of 1 KB',
    'jobs/s',
    turns.map((own) => own.map(({ rate }) => rate)),
  );
  save(
    'cpu',
    'CPU time for a job',
    'µs',
    turns.map((own) => own.map(({ cpu }) => cpu)),
  );
  await pause(isQuick ? 1_000 : 60_000);
  save('folder', "a node's folder a minute later", 'MiB', await folders());
}

export const compaction: Scenario = {
  name: 'compaction',
  words: 'the rate of jobs, their CPU time and the size of the folder, with and without compaction',
  minutes: 3,
  sides: [
    { name: ours.name, system: ours },
    { name: 'no-compaction', system: oursWith({ env: { COMPACTION: '0' } }) },
  ],
  contests: () => [{ words: 'passing jobs', run }],
};
