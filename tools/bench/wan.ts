/**
 * Simulates three regions on this machine, to show how the leader's location matters when nodes are on different continents. The
 * links use published round-trip times (scripts/wan/cable.ts). Each commit latency is shown next to its floor, which the links
 * set.
 *
 *   latency      one message at a time, from a client next to each node
 *   throughput   pipelined over /append, at the leader and at the node farthest from it
 *   calm         steady load at all nodes, during which there must be no election
 *   failover     under that load, the leader is killed; it later returns and leadership is transferred back to it
 */

import { writeLatency } from '../../scripts/wan/commitLatency.ts';
import { publishedLinks, type Region, regions, rttMs } from '../../scripts/wan/regions.ts';
import type { RealCluster } from '../../test/support/realCluster.ts';
import { rowMaker } from './book.ts';
import type { EngineJob } from './engine.ts';
import { LoadProcess } from './load.ts';
import { ours, startOurs } from './ours.ts';
import { clusterOf, elections, wayCalled } from './own.ts';
import { measured, pause, perSecond, type Stage, textBytes, times, words } from './stage.ts';
import type { Endpoint, Load, System } from './systems.ts';

/** The same defaults as in `npm run wan`. */
const jitterMs = 2;
const lossPart = 0.0001;

const nodeIn = (region: Region): number => regions.indexOf(region) + 1;
const regionOf = (node: number): Region => regions[node - 1] as Region;

/** The cluster with its leader in the given region. Each such system is one column in the results. */
export const clusterLedFrom = (leader: Region, release?: string): System => ({
  ...ours,
  name: `led from ${leader}`,
  start: (folder) => {
    const envOf = (id: number): NodeJS.ProcessEnv => ({ NODE_PRIORITY: id === nodeIn(leader) ? '1' : '0' });
    return startOurs(folder, { cables: true, envOf, ...(release && { release }) }, nodeIn(leader), (cluster) => {
      for (const cable of cluster.cables) {
        const delayMs = rttMs(publishedLinks, regionOf(cable.from), regionOf(cable.to)) / 2;
        cable.impose({ delayMs, jitterMs, lossPart });
      }
    });
  },
});

/** The write latency that the links alone cause. */
export function floorMs(leader: Region, client: Region): number {
  const rtts = new Map(
    regions.map((a) => [nodeIn(a), new Map(regions.map((b) => [nodeIn(b), rttMs(publishedLinks, a, b)]))]),
  );
  return writeLatency(regions.map(nodeIn), rtts, nodeIn(leader), nodeIn(client)) ?? 0;
}

const row = rowMaker('wan', 'wan-');

export interface Place extends Stage {
  readonly cluster: RealCluster;
  readonly leader: Region;
}
export const placeOf = (stage: Stage): Place => ({
  ...stage,
  cluster: clusterOf(stage),
  leader: regions.find((region) => stage.system.name === clusterLedFrom(region).name) as Region,
});
export const endpointOf = ({ cluster }: Place, region: Region): Endpoint => ({
  host: '127.0.0.1',
  port: cluster.node(nodeIn(region)).port,
});
/** The load generator only knows this log under the name 'ours'. */
const asOurs = (place: Place): Stage => ({ ...place, system: ours });

async function latency(place: Place): Promise<void> {
  const { book, system, say, wanted, leader } = place;
  for (const client of regions) {
    const job = { at: [endpointOf(place, client)], clients: 8, window: 1, batch: 1, bytes: textBytes };
    const { latencyMs } = await measured(
      asOurs(place),
      wayCalled(ours, 'http'),
      job,
      Math.max(3, wanted.seconds) * 1000,
    );
    const floor = floorMs(leader, client);
    book.add(
      row(`floor-${client}`, `commit, client in ${client}: lower bound set by the network`, 'ms'),
      system.name,
      floor,
    );
    book.add(row(`p50-${client}`, `commit, client in ${client}: p50`, 'ms'), system.name, latencyMs.p50);
    book.add(row(`p95-${client}`, `commit, client in ${client}: p95`, 'ms'), system.name, latencyMs.p95);
    say(`    from ${client}: ${words(latencyMs.p50)} ms, p95 ${words(latencyMs.p95)}, floor ${floor}`);
  }
}

const pipelines: readonly Load[] = [
  { clients: 4, window: 4096, batch: 1 },
  { clients: 8, window: 4096, batch: 1 },
  { clients: 8, window: 32, batch: 128 },
  { clients: 8, window: 16, batch: 512 },
];

async function throughput(place: Place): Promise<void> {
  const { book, system, say, wanted, leader } = place;
  const farthest = [...regions].sort((a, b) => rttMs(publishedLinks, b, leader) - rttMs(publishedLinks, a, leader))[0]!;
  for (const [where, client] of [
    ['at the leader', leader],
    ['at the farthest node', farthest],
  ] as const) {
    let best = 0;
    let note = '';
    for (const load of pipelines) {
      const job = { ...load, at: [endpointOf(place, client)], bytes: textBytes, patienceMs: 30_000 };
      const rate = perSecond(
        await measured(asOurs(place), wayCalled(ours, 'socket'), job, Math.max(3, wanted.seconds) * 1000),
      );
      say(`    ${where}, ${load.clients} x ${load.window} frames of ${load.batch}: ${words(rate)}/s`);
      if (rate > best) note = `${load.clients} streams, ${load.window} frames of ${load.batch}`;
      best = Math.max(best, rate);
    }
    const id = `throughput-${client === leader ? 'leader' : 'far'}`;
    book.add(row(id, `pipelined over /append, ${where}`, 'messages/s', 'high'), system.name, best, note);
  }
}

const steady = (place: Place): EngineJob => ({
  at: regions.map((region) => endpointOf(place, region)),
  clients: 9,
  window: 512,
  batch: 1,
  bytes: textBytes,
  rate: 1_000,
  patienceMs: 10_000,
});

async function calm(place: Place): Promise<void> {
  const { book, system, say, wanted } = place;
  const load = await LoadProcess.start(ours.name, 'socket', steady(place));
  try {
    const before = await elections(place.cluster);
    await load.mark();
    await pause(wanted.calmMs);
    const seen = await load.look();
    const elected = (await elections(place.cluster)) - before;
    const held = elected === 0 && seen.acknowledged > 0;
    const line = `${elected} elections in ${wanted.calmMs / 1000} s of ${words(perSecond(seen))} writes per second`;
    book.add(row('elections', 'elections under steady load', ''), system.name, elected);
    book.verdicts.push({ scenario: 'wan', system: system.name, held, lines: [line] });
    say(`    ${line}; longest gap ${words(seen.longestGapMs)} ms`);
  } finally {
    await load.end();
  }
}

const afterMs = 4_000;
const crashRow = row('crash', 'kill -9 of the leader: longest gap in acknowledged writes', 'ms');
const returnRow = row('handover', 'the old leader returns and takes over: longest gap', 'ms');

async function failover(place: Place): Promise<void> {
  const { book, system, say, wanted, running } = place;
  const load = await LoadProcess.start(ours.name, 'socket', steady(place));
  try {
    for (const _ of times(wanted.rounds)) {
      await running.forgetCrashes?.();
      await pause(2_000);
      await load.mark();
      await running.crashLeader?.();
      await pause(afterMs);
      const crash = await load.look();
      await load.mark();
      await running.mend?.();
      await pause(afterMs);
      const back = await load.look();
      book.add(crashRow, system.name, crash.longestGapMs);
      book.add(returnRow, system.name, back.longestGapMs);
      say(`    gap ${words(crash.longestGapMs)} ms after kill -9, ${words(back.longestGapMs)} ms when it came back`);
    }
  } finally {
    await load.end();
  }
}

/** Runs only if it is selected by name. Each leader location gets its own column. */
export const wan = {
  name: 'wan',
  words:
    'three regions, with the leader in each in turn: commit latency and its lower bound, throughput, elections, failover',
  isLong: true,
  systems: regions.map((region) => clusterLedFrom(region)),
  run: async (stage: Stage): Promise<void> => {
    const place = placeOf(stage);
    await latency(place);
    await throughput(place);
    await calm(place);
    await failover(place);
  },
};
