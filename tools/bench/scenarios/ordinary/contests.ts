/**
 * What a job costs at an ordinary rate, where little is batched and V8 is still compiling. Each run restarts the nodes and the
 * applications on their data. The sides then take turns of one second, and every job counts, from the first one on.
 *
 * One process adds 25 jobs a second, runs them and awaits each result, beside 2,000 finished jobs. Times begin at the call of `add`, and
 * the CPU time is that of all processes. The published figures count the first 150 jobs of each run.
 *
 * pg-boss has `notify` and `useListenNotify` on, and a `batchSize` of 10. It has no call that awaits a result, so once the handler has
 * run, the caller reads the job every millisecond until it is completed.
 *
 * If IMAGE_NODE names another executable of Node.js, every run is also made with that one.
 */

import { median, rowMaker } from '../../engine/book.ts';
import { type Application, forkApplication } from '../../engine/children.ts';
import { type Cluster, type Comparison, judgeRatio, keepsPace, recordWithRatios } from '../../engine/compare.ts';
import { said } from '../../engine/machine.ts';
import { type Bench, inTurns, pause, settleDisk, settleMs } from '../../engine/stage.ts';
import { familyCpuMs } from '../../engine/usage.ts';
import { type OwnRunning, ours, writableReleaseNodes } from '../../systems/ours.ts';
import { postgres } from '../../systems/peers/postgres.ts';
import { loneRedis } from '../../systems/peers/redis.ts';
import type { System } from '../../systems/systems.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import type { Request, Timing } from './application.ts';

const scenario = 'ordinary';
const perSecond = 25;
const script = new URL('./application.ts', import.meta.url);

/** The node runs inside the application, so all that this system provides is a folder. `checkout` is where its code comes from. */
export const embeddedIn = (checkout: string): System => ({
  ...ours,
  ackMeans: 'its one node has it on disk (fdatasync); no replica, no failover',
  start: async (dir) => ({
    version: said('git', '-C', checkout, 'rev-parse', '--short', 'HEAD') || 'unknown',
    settings: {},
    folders: [dir],
    endpoints: async () => ({ leader: { host: '', port: 0, more: { dir, checkout } }, others: [] }),
    processes: () => [],
    stop: async () => {},
  }),
});

/** The client gets all addresses in the order of the nodes' ids, as in the README, so the leader's comes last. */
export async function startApplication(
  { name, running }: Cluster,
  execPath: string,
): Promise<Application<Request, Timing[]>> {
  const { leader, others } = await running.endpoints();
  return forkApplication(script, [name, JSON.stringify([...others, leader])], { execPath });
}

export async function fill({ wanted }: Bench, clusters: readonly Cluster[]): Promise<void> {
  for (const cluster of clusters) {
    const application = await startApplication(cluster, process.execPath);
    await application.ask({ count: wanted.isQuick ? 200 : 2_000 }).finally(application.end);
  }
}

/** Only this log's nodes are restarted. Redis and Postgres have no compiler to warm up. */
async function restart({ running }: Cluster, executable: string): Promise<void> {
  if (!('cluster' in running)) return;
  for (const node of (running as OwnRunning).cluster.nodes) node.executable = executable;
  await running.reopen!();
}

/** The CPU time of all processes for one job, and the medians of the timings. */
export interface Cost extends Timing {
  readonly cpuMs: number;
}

/** One side's application. `pids` are its own and those of its servers. */
export interface Runner {
  readonly application: Application<Request, Timing[]>;
  readonly pids: readonly number[];
}

/** Starts a new application for each side, calls `use` when all are ready, and ends them afterwards. */
export async function withRunners<Result>(
  executable: string,
  clusters: readonly Cluster[],
  use: (runners: readonly Runner[]) => Promise<Result>,
): Promise<Result> {
  const runners: Runner[] = [];
  try {
    for (const cluster of clusters) {
      const application = await startApplication(cluster, executable);
      runners.push({ application, pids: [application, ...cluster.running.processes()].map(({ pid }) => pid) });
    }
    await Promise.all(runners.map(({ application }) => application.ask({ count: 0 })));
    return await use(runners);
  } finally {
    for (const { application } of runners) await application.end();
  }
}

interface Turn {
  readonly timings: readonly Timing[];
  readonly cpuMs: number;
}

/** Runs this many jobs on each side at the ordinary rate, and returns each side's turns. */
export async function pacedTurns(runners: readonly Runner[], jobs: number): Promise<Turn[][]> {
  settleDisk();
  await pause(settleMs);
  return inTurns(runners, Math.ceil(jobs / perSecond), async ({ application, pids }) => {
    const before = familyCpuMs(pids);
    const timings = await application.ask({ count: perSecond, perSecond });
    return { timings, cpuMs: familyCpuMs(pids) - before };
  });
}

/** Returns what a job costs each side in a new application. */
export async function costsOn(executable: string, { wanted }: Bench, clusters: readonly Cluster[]): Promise<Cost[]> {
  const { jobs = wanted.isQuick ? 100 : 250 } = wanted;
  const turns = await withRunners(executable, clusters, (runners) => pacedTurns(runners, jobs));
  return turns.map((own) => {
    const timings = own.flatMap((turn) => turn.timings);
    return {
      cpuMs: own.reduce((sum, turn) => sum + turn.cpuMs, 0) / timings.length,
      addMs: median(timings.map(({ addMs }) => addMs)),
      resultMs: median(timings.map(({ resultMs }) => resultMs)),
    };
  });
}

/**
 * Measures only the time to the result, on the clusters of another scenario. Returns each side's median in each run.
 * Their nodes keep running, because what a node does after its start on a large log would hide the cost of a job.
 */
export async function resultTimes(bench: Bench, clusters: readonly Cluster[]): Promise<number[][]> {
  await fill(bench, clusters);
  const runs: Cost[][] = [];
  while (runs.length < bench.wanted.runs) runs.push(await costsOn(process.execPath, bench, clusters));
  return clusters.map((_, side) => runs.map((run) => run[side]!.resultMs));
}

function majorOf(executable: string): string {
  const major = /^v(\d+)\./.exec(said(executable, '--version'))?.[1];
  if (!major) throw new Error(`${executable} is not an executable of Node.js. Correct IMAGE_NODE, or unset it.`);
  return major;
}

async function atOrdinaryRate(bench: Bench, clusters: readonly Cluster[]): Promise<void> {
  const executables = [process.execPath, process.env.IMAGE_NODE].flatMap((path) => path || []);
  const nodes = [...new Map(executables.map((path) => [majorOf(path), path]))];
  const found = await inTurns(nodes, bench.wanted.runs, async ([, path]) => {
    await Promise.all(clusters.map((cluster) => restart(cluster, path)));
    return costsOn(path, bench, clusters);
  });
  for (const [i, [major]] of nodes.entries()) {
    const prefix = i === 0 ? `${scenario} ` : `${scenario} node ${major} `;
    const save = (id: string, text: string, part: keyof Cost) => {
      const row = rowMaker(scenario, prefix, `Node ${major}: `)(id, text, 'ms');
      recordWithRatios(
        bench,
        row,
        clusters,
        clusters.map((_, side) => found[i]!.map((run) => run[side]![part])),
      );
      return row.id;
    };
    const cpu = save('cpu', 'CPU time for a job, all processes', 'cpuMs');
    save('add', 'time for add, p50', 'addMs');
    const result = save('result', 'time to the result, p50', 'resultMs');
    for (const row of [cpu, result]) judgeRatio(bench, row, [ours.name, comparedRelease], keepsPace('low'));
    judgeRatio(bench, result, ['openLog', 'bullmq'], { most: 1.5 });
  }
}

const systems: Readonly<Record<string, System>> = {
  ours,
  [comparedRelease]: writableReleaseNodes,
  openLog: embeddedIn('.'),
  bullmq: loneRedis,
  'pg-boss': postgres,
};

export const ordinary: Comparison = {
  name: scenario,
  words: `25 jobs a second after a fresh start: three nodes, ${comparedRelease}, openLog, BullMQ and pg-boss; also on IMAGE_NODE`,
  isLong: true,
  sides: (wanted) =>
    Object.entries(systems)
      .filter(([, system]) => ![loneRedis, postgres].includes(system) || wanted.systems.includes(system.name))
      .map(([name, system]) => ({ name, system, way: '', skipsWarmUp: true })),
  contests: () => [
    { words: 'filling the queues', run: fill },
    { words: 'the ordinary rate', run: atOrdinaryRate },
  ],
};
