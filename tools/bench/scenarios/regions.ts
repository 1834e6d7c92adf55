/**
 * Checks that operations take one round trip from anywhere. It measures writes, linearizable reads and delivery at three nodes on
 * different continents, which are simulated as in `npm run wan`.
 *
 * - A client next to the node makes one call at a time. Nothing queues, so any time beyond one round trip is the log's overhead.
 * - Delivery runs from the call of a writer next to the leader to the arrival at a reader next to the node.
 */
import { connect, type Log } from '../../../client/node.ts';
import { publishedLinks, type Region, regions, rttMs } from '../../../scripts/wan/regions.ts';
import { type Cluster, eachAlone, recordAlone, type Scenario } from '../engine/compare.ts';
import { type Bench, pause, times } from '../engine/stage.ts';
import { clusterOf, ours, startOurs } from '../systems/ours.ts';
import type { System } from '../systems/systems.ts';

/** The same defaults as in `npm run wan`. */
const jitterMs = 2;
const lossPart = 0.0001;

const nodeIn = (region: Region): number => regions.indexOf(region) + 1;
const regionOf = (node: number): Region => regions[node - 1] as Region;

/** The cluster with its leader in the given region. */
const clusterLedFrom = (leader: Region): System => ({
  ...ours,
  start: (folder) => {
    const envOf = (id: number): NodeJS.ProcessEnv => ({ NODE_PRIORITY: id === nodeIn(leader) ? '1' : '0' });
    return startOurs(folder, { cables: true, envOf }, nodeIn(leader), (cluster) => {
      for (const cable of cluster.cables) {
        const delayMs = rttMs(publishedLinks, regionOf(cable.from), regionOf(cable.to)) / 2;
        cable.impose({ delayMs, jitterMs, lossPart });
      }
    });
  },
});

const callsPerRun = 10;
const text = 'x'.repeat(100);

async function timed(act: () => Promise<unknown>): Promise<number> {
  const since = performance.now();
  await act();
  return performance.now() - since;
}

/** Returns the time of each delivery. */
async function delivered(writer: Log<string>, reader: Log<string>, calls: number): Promise<number[]> {
  const tail = reader.follow({ last: 0 })[Symbol.asyncIterator]();
  const first = tail.next();
  await pause(500); // Give the live tail time to open.
  const took: number[] = [];
  for (const i of times(calls)) {
    const arrived = i === 0 ? first : tail.next();
    const since = performance.now();
    const written = writer.append(text);
    await arrived;
    took.push(performance.now() - since);
    await written;
  }
  return took;
}

async function measure(stage: Bench & Cluster): Promise<void> {
  const cluster = clusterOf(stage.running);
  const calls = callsPerRun * stage.wanted.runs;
  const leader = await cluster.leader();
  for (const client of regions) {
    const log = connect(`http://127.0.0.1:${cluster.node(nodeIn(client)).port}`);
    const writer = connect(`http://127.0.0.1:${leader.port}`);
    const save = (what: string, ...samples: number[]): void =>
      recordAlone(stage, { id: `regions-${client}-${what}-p50`, words: `${client}: ${what}`, unit: 'ms' }, ...samples);
    const writes: number[] = [];
    const reads: number[] = [];
    await log.append(text);
    for (const _ of times(calls)) {
      writes.push(await timed(() => log.append(text)));
      reads.push(await timed(() => lastOf(log)));
    }
    save('write', ...writes);
    save('linearizable read', ...reads);
    save('delivery', ...(await delivered(writer, log, calls)));
    await Promise.all([writer.close(), log.close()]);
  }
}

async function lastOf(log: Log<string>): Promise<number> {
  for await (const { id } of log.read({ last: 1, linearizable: true })) return id;
  return 0;
}

export const inRegions: Scenario = {
  name: 'regions',
  words: 'three regions: writes, linearizable reads and delivery at each node',
  minutes: 2,
  runs: 2,
  isSerial: true,
  sides: regions.map((region) => ({ name: `led from ${region}`, system: clusterLedFrom(region) })),
  contests: () => [eachAlone('calls from each region', measure)],
};
