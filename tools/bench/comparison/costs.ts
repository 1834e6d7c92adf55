/** The rows of a comparison that are not rates: memory, the size of the log, and the gap in a failover. */
import { rowMaker } from '../book.ts';
import { crashAndMend, steadyJob } from '../failover.ts';
import { writeMillion } from '../million.ts';
import { age } from '../shop/ageing.ts';
import { type Bench, inTurns, pause, words } from '../stage.ts';
import { bytesIn, residentMiB } from '../usage.ts';
import { type Cluster, type Contest, record, recordWithRatios } from './compare.ts';

const rowOf = ({ scenario }: Bench) => rowMaker(scenario, `${scenario} `);

/** Gives each side the same work, and then takes a sample from each of its nodes, the largest first. */
function memoryAfter(id: string, what: string, work: (cluster: Cluster, bench: Bench) => Promise<unknown>): Contest {
  const text = `memory of a node after ${what}`;
  return {
    words: text,
    run: async (bench, clusters) => {
      const samples: number[][] = [];
      for (const cluster of clusters) {
        await work(cluster, bench);
        await pause(bench.wanted.warmMs);
        const sizes = cluster.running.processes().map(({ pid }) => residentMiB(pid));
        samples.push(sizes.sort((a, b) => b - a));
      }
      recordWithRatios(bench, rowOf(bench)(id, text, 'MiB'), clusters, samples);
    },
  };
}

export const memoryAfterMessages = (count: number): Contest =>
  memoryAfter('memory', `${words(count)} plain messages`, ({ system, running }) =>
    writeMillion(system, running, count),
  );

export const memoryAfterAgeing: Contest = memoryAfter('memory aged', 'ageing the log', async ({ running }, bench) =>
  age((await running.endpoints()).leader, bench),
);

/** Records how much each of this log's clusters holds. `when` says at which point of the run. */
export const logSize = (when: string): Contest => ({
  words: `the size of the log ${when}`,
  run: async (bench, clusters) => {
    const row = rowOf(bench)(`size ${when}`, `size of the log ${when}`, 'MB');
    for (const cluster of clusters.filter(({ system }) => system.name === 'ours'))
      record(bench, row, [cluster], [[(await bytesIn(cluster.running.folders[0]!)) / 1e6]]);
  },
});

/** This log replaces a killed leader within a fraction of this time. */
const afterCrashMs = 1_000;

export const failoverGap: Contest = {
  words: 'the gap after kill -9 of the leader',
  run: async (bench, clusters) => {
    const turn = async ({ system, running, way, generator }: Cluster): Promise<number> => {
      await running.forgetCrashes?.();
      await generator.begin(system.name, way, await steadyJob(running));
      try {
        await pause(afterCrashMs);
        return (await crashAndMend(running, generator, afterCrashMs)).crashMs;
      } finally {
        await generator.stop();
      }
    };
    const row = rowOf(bench)('failover', 'kill -9 of the leader: longest gap in acknowledged writes', 'ms');
    recordWithRatios(bench, row, clusters, await inTurns(clusters, bench.wanted.rounds, turn));
  },
};
