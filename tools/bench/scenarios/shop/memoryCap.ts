/**
 * A queue runs at full speed on three nodes with default settings, each under a memory cap. The kernel kills a node that exceeds
 * its cap, as it would in a container.
 *
 * Each node has a cgroup of 512 MiB, which includes its page cache. 64 callers add jobs while one worker runs them, and they wait whenever
 * 5,000 jobs are waiting. So the rate is that of jobs that are both added and run.
 */
import { connect } from '../../../../client/node.ts';
import { MemoryCaps } from '../../../harness/memoryCaps.ts';
import { clusterOf, elections, VerdictBuilder } from '../../engine/own.ts';
import { pause, restMs, type Scenario, type Stage, times, words } from '../../engine/stage.ts';
import { peakResidentMiB, residentMiB } from '../../engine/usage.ts';
import { ours, startOurs } from '../../systems/ours.ts';
import type { Running } from '../../systems/systems.ts';
import { type Order, orderOf } from './shop.ts';

const scenario = 'memory-cap';
const capMiB = 512;
const callers = 64;
const maxBacklog = 5_000;

async function startCapped(folder: string): Promise<Running> {
  using starting = new DisposableStack();
  const running = await startOurs(folder, { under: starting.use(new MemoryCaps(capMiB)).under });
  const caps = starting.move();
  return { ...running, stop: () => running.stop().then(() => caps.dispose()) };
}

async function run(stage: Stage): Promise<void> {
  const { minutes = 20 } = stage.wanted;
  const cluster = clusterOf(stage);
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

  const judge = new VerdictBuilder();
  const rate = jobs.run / seconds;
  judge.look(areAllUp(), `every node survives under a cap of ${capMiB} MiB`);
  for (const node of cluster.nodes.filter(({ running }) => !running))
    judge.tell(`node ${node.id} ended with ${JSON.stringify(await node.process?.ended)}: ${node.process?.stderr}`);
  judge.look(!failure, `no call fails${failure ? `: ${failure.message}` : ''}`);
  judge.aim('minutes', seconds / 60, { least: minutes }, `the queue ran for ${seconds} s`);
  judge.aim('rate', rate, { least: 1 }, `${words(rate)} jobs/s`);
  judge.aim('memoryMiB', peakMiB, {}, `peak memory of a node: ${words(peakMiB)} MiB`);
  if (areAllUp()) {
    const seen = (await elections(cluster)) - electionsBefore;
    judge.aim('elections', seen, {}, `${seen} elections, counted by each node that saw them`);
  }
  stage.book.verdicts.push(judge.verdict(scenario, ours.name));
  await log.close({ timeoutMs: 5_000 });
}

export const memoryCap: Scenario = {
  name: scenario,
  words: `a queue at full speed for 20 minutes, with each node in a cgroup of ${capMiB} MiB (needs root and cgroup v1)`,
  isLong: true,
  systems: [{ ...ours, start: startCapped }],
  run,
};
