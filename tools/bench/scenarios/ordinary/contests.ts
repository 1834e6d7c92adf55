/**
 * What a job costs at an ordinary rate, where little is batched and V8 is still compiling. Each run restarts the nodes and the
 * applications on their data. The sides then take turns of one second, and every job counts, from the first one on.
 *
 * One process adds 25 jobs a second, runs them and awaits each result, beside 2,000 finished jobs. Times begin at the call of `add`, and
 * the CPU time is that of all processes. Each run has 150 jobs.
 *
 * pg-boss has `notify` and `useListenNotify` on, and a `batchSize` of 10. It has no call that awaits a result, so once the handler has
 * run, the caller reads the job every millisecond until it is completed.
 */

import { median } from '../../engine/book.ts';
import { type Application, forkApplication } from '../../engine/children.ts';
import { type Cluster, record, type Scenario, type Side } from '../../engine/compare.ts';
import { type Bench, inTurns, pause, settleDisk, settleMs, times } from '../../engine/stage.ts';
import { familyCpuMs } from '../../engine/usage.ts';
import { comparedReleaseNodes, ours } from '../../systems/ours.ts';
import { postgres } from '../../systems/peers/postgres.ts';
import { loneRedis } from '../../systems/peers/redis.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import type { Request, Timing } from './application.ts';

const perSecond = 25;
const script = new URL('./application.ts', import.meta.url);

/** The node runs inside the application, so all that this side provides is a folder. */
export const openLogSide: Side = {
  name: 'openLog',
  system: {
    ...ours,
    ackMeans: 'its one node has it on disk (fdatasync); no replica, no failover',
    start: async (dir) => ({
      version: 'this checkout',
      settings: {},
      folders: [dir],
      endpoints: async () => ({ leader: { host: '', port: 0, more: { dir } }, others: [] }),
      processes: () => [],
      stop: async () => {},
    }),
  },
};

/** The client gets all addresses in the order of the nodes' ids, as in the README, so the leader's comes last. */
export async function startApplication({ name, running }: Cluster): Promise<Application<Request, Timing[]>> {
  const { leader, others } = await running.endpoints();
  return forkApplication(script, [name, JSON.stringify([...others, leader])], {});
}

async function fill({ wanted }: Bench, clusters: readonly Cluster[]): Promise<void> {
  for (const cluster of clusters) {
    const application = await startApplication(cluster);
    await application.ask({ count: wanted.isQuick ? 200 : 2_000 }).finally(application.end);
  }
}

/** The CPU time of all processes for one job, and the medians of the timings. */
interface Cost extends Timing {
  readonly cpuMs: number;
}

/** Returns what a job costs each side in a new application. */
async function measureCosts({ wanted }: Bench, clusters: readonly Cluster[]): Promise<Cost[]> {
  await using applications = new AsyncDisposableStack();
  const runners = [];
  for (const cluster of clusters) {
    const application = applications.adopt(await startApplication(cluster), ({ end }) => end());
    runners.push({ application, pids: [application, ...cluster.running.processes()].map(({ pid }) => pid) });
  }
  await Promise.all(runners.map(({ application }) => application.ask({ count: 0 })));
  settleDisk();
  await pause(settleMs);
  const turns = await inTurns(runners, wanted.isQuick ? 1 : 6, async ({ application, pids }) => {
    const before = familyCpuMs(pids);
    const timings = await application.ask({ count: perSecond, perSecond });
    return { timings, cpuMs: familyCpuMs(pids) - before };
  });
  return turns.map((own) => {
    const timings = own.flatMap((turn) => turn.timings);
    return {
      cpuMs: own.reduce((sum, turn) => sum + turn.cpuMs, 0) / timings.length,
      addMs: median(timings.map(({ addMs }) => addMs)),
      resultMs: median(timings.map(({ resultMs }) => resultMs)),
    };
  });
}

async function atOrdinaryRate(bench: Bench, clusters: readonly Cluster[]): Promise<void> {
  const runs: Cost[][] = [];
  for (const _ of times(bench.wanted.runs)) {
    // Only this log's nodes are restarted. Redis and Postgres have no compiler to warm up.
    await Promise.all(clusters.map(({ running }) => 'cluster' in running && running.reopen!()));
    runs.push(await measureCosts(bench, clusters));
  }
  const save = (id: string, words: string, part: keyof Cost): void => {
    const samples = clusters.map((_, side) => runs.map((run) => run[side]![part]));
    record(bench, { id: `ordinary ${id}`, words, unit: 'ms' }, clusters, samples);
  };
  save('cpu', 'CPU time for a job, all processes', 'cpuMs');
  save('add', 'time for add, p50', 'addMs');
  save('result', 'time to the result, p50', 'resultMs');
}

export const ordinary: Scenario = {
  name: 'ordinary',
  words: '25 jobs a second after a fresh start: three nodes, openLog, BullMQ and pg-boss',
  minutes: 2,
  sides: [
    { name: 'ours', system: ours },
    { name: comparedRelease, system: comparedReleaseNodes() },
    openLogSide,
    { name: 'bullmq', system: loneRedis },
    { name: 'pg-boss', system: postgres },
  ],
  contests: () => [
    { words: 'filling the queues', run: fill },
    { words: 'the ordinary rate', run: atOrdinaryRate },
  ],
};
