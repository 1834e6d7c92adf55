/** A write from each simulated region, with the nodes and the library of each version. The leader is in the US, as in a deployment. */
import { connect, type Log } from '../../../client/node.ts';
import { regions } from '../../../scripts/wan/regions.ts';
import { libraryOf } from '../../../test/support/releases.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import { median, rowMaker } from '../book.ts';
import { type Contest, recordWithRatios } from '../comparison/compare.ts';
import type { OwnRunning } from '../ours.ts';
import { inTurns, textBytes, times } from '../stage.ts';
import { clusterLedFrom } from '../wan.ts';

const writesPerTurn = 3;
const text = 'x'.repeat(textBytes);

async function writeMs(log: Log<string>): Promise<number> {
  const samples: number[] = [];
  for (const _ of times(writesPerTurn)) {
    const beganAt = performance.now();
    await log.append(text);
    samples.push(performance.now() - beganAt);
  }
  return median(samples);
}

export const regionWrites: Contest = {
  words: 'a write from each region',
  run: async (bench) => {
    const row = rowMaker(bench.scenario, `${bench.scenario} `);
    const sides = [
      { name: 'ours', connect, system: clusterLedFrom('us') },
      {
        name: comparedRelease,
        connect: (await libraryOf(comparedRelease)).connect,
        system: clusterLedFrom('us', comparedRelease),
      },
    ];
    const started: OwnRunning[] = [];
    try {
      for (const { system } of sides) started.push((await system.start(bench.folder)) as OwnRunning);
      for (const [i, region] of regions.entries()) {
        const logs = sides.map((side, n) => side.connect(`http://127.0.0.1:${started[n]!.cluster.nodes[i]!.port}`));
        const samples = await inTurns(logs, bench.wanted.runs, writeMs).finally(() =>
          Promise.all(logs.map((log) => log.close())),
        );
        recordWithRatios(bench, row(`write ${region}`, `a write from ${region}`, 'ms'), sides, samples);
      }
    } finally {
      for (const running of started) await running.stop();
    }
  },
};
