/**
 * A queue runs at full speed on three nodes with default settings, each under a memory cap. The kernel kills a node that exceeds
 * its cap, as it would in a container.
 *
 * Each node has a cgroup of 512 MiB, which includes its page cache. 64 callers add jobs while one worker runs them, and they wait whenever
 * 5,000 jobs are waiting. So the rate is that of jobs that are both added and run.
 */
import { connect } from '../../../../client/node.ts';
import { MemoryCaps, obstacleToCaps } from '../../../harness/memoryCaps.ts';
import { type Cluster, eachAlone, recordAlone, type Scenario } from '../../engine/compare.ts';
import { type Bench, pause, restMs, times, words } from '../../engine/stage.ts';
import { peakResidentMiB, residentMiB } from '../../engine/usage.ts';
import { clusterOf, elections, ours, startOurs } from '../../systems/ours.ts';
import type { Running } from '../../systems/systems.ts';
import { type Order, orderOf } from './shop.ts';

const fullMinutes = 10;
const capMiB = 512;
const callers = 64;
const maxBacklog = 5_000;

async function startCapped(folder: string): Promise<Running> {
  using starting = new DisposableStack();
  const running = await startOurs(folder, { under: starting.use(new MemoryCaps(capMiB)).under });
  const caps = starting.move();
  return { ...running, stop: () => running.stop().then(() => caps.dispose()) };
}

async function run(stage: Bench & Cluster): Promise<void> {
  const minutes = stage.wanted.isQuick ? 0.1 : fullMinutes;
  const cluster = clusterOf(stage.running);
  const electionsBefore = await elections(cluster);
  const log = connect(cluster.nodes.map(({ port }) => `http://127.0.0.1:${port}`));
  const orders = log.queue<Order, number>('orders');
  const jobs = { added: 0, run: 0 };
  let isOver = false;
  let failure: Error | undefined;
  const worker = orders.work(({ value }) => {
    jobs.run++;
    return value.total;
  });
  const keepAdding = async (): Promise<void> => {
    while (!isOver) await (jobs.added - jobs.run < maxBacklog ? orders.add(orderOf(jobs.added++)) : pause(restMs));
  };
  Promise.all([worker.done, ...times(callers).map(keepAdding)]).catch((error: Error) => {
    if (!isOver) failure = error;
  });

  const pids = (): number[] => stage.running.processes().map(({ pid }) => pid);
  const areAllUp = (): boolean => cluster.nodes.every(({ running }) => running);
  const beganAt = performance.now();
  let seconds = 0;
  let peakMiB = 0;
  while (seconds < 60 * minutes && areAllUp() && !failure) {
    peakMiB = Math.max(peakMiB, ...pids().map(peakResidentMiB));
    const memory = pids().map((pid) => words(residentMiB(pid)));
    if (seconds % 60 === 0) stage.say(`    after ${seconds} s: ${words(jobs.run)} jobs; ${memory.join(' / ')} MiB`);
    await pause(beganAt + 1000 * ++seconds - performance.now());
  }
  isOver = true;
  await log.close({ timeoutMs: 5_000 });

  const ended = cluster.nodes.find(({ running }) => !running);
  if (ended)
    throw new Error(
      `node ${ended.id} ended after ${seconds} s with ${JSON.stringify(await ended.process?.ended)}: ${ended.process?.stderr}`,
    );
  if (failure) throw failure;
  const save = (id: string, text: string, unit: string, value: number): void =>
    recordAlone(stage, { id: `memory-cap ${id}`, words: text, unit }, value);
  save('minutes', 'all nodes ran for', 'min', minutes);
  save('rate', 'jobs', 'jobs/s', jobs.run / seconds);
  save('memory', 'peak memory of a node', 'MiB', peakMiB);
  save('elections', 'elections, counted by each node that saw them', '', (await elections(cluster)) - electionsBefore);
}

export const memoryCap: Scenario = {
  name: 'memory-cap',
  words: `a queue at full speed, with each node in a cgroup of ${capMiB} MiB (needs root and cgroup v1)`,
  minutes: fullMinutes,
  sides: [{ name: ours.name, system: { ...ours, start: startCapped, missing: () => obstacleToCaps() ?? null } }],
  contests: () => [eachAlone('a queue under a memory cap', run)],
};
