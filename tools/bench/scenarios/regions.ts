/**
 * Checks that operations take one round trip from anywhere. It measures writes, linearizable reads and delivery at three nodes on
 * different continents (simulated as in `npm run wan`), next to the round-trip time to the leader that the nodes measured
 * themselves.
 *
 * - A client next to the node makes one call at a time. Nothing queues, so any time beyond one round trip is the log's overhead.
 * - Delivery runs from the call of a writer next to the leader to the arrival at a reader next to the node.
 */
import { connect, type Log } from '../../../client/node.ts';
import { publishedLinks, type Region, regions, rttMs } from '../../../scripts/wan/regions.ts';
import type { ProcessCluster } from '../../harness/cluster.ts';
import { median, rowMaker } from '../engine/book.ts';
import { clusterOf } from '../engine/own.ts';
import { pause, type Stage, times, words } from '../engine/stage.ts';
import { ours, startOurs } from '../systems/ours.ts';
import type { Endpoint, System } from '../systems/systems.ts';

/** The same defaults as in `npm run wan`. */
const jitterMs = 2;
const lossPart = 0.0001;

const nodeIn = (region: Region): number => regions.indexOf(region) + 1;
const regionOf = (node: number): Region => regions[node - 1] as Region;

/** The cluster with its leader in the given region. Each such system is one column in the results. */
const clusterLedFrom = (leader: Region): System => ({
  ...ours,
  name: `led from ${leader}`,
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

interface Place extends Stage {
  readonly cluster: ProcessCluster;
  readonly leader: Region;
}
const placeOf = (stage: Stage): Place => ({
  ...stage,
  cluster: clusterOf(stage),
  leader: regions.find((region) => stage.system.name === clusterLedFrom(region).name) as Region,
});
const endpointOf = ({ cluster }: Place, region: Region): Endpoint => ({
  host: '127.0.0.1',
  port: cluster.node(nodeIn(region)).port,
});

const callsPerRun = 10;
const text = 'x'.repeat(100);

const p99 = (samples: readonly number[]): number =>
  [...samples].sort((a, b) => a - b)[Math.ceil(samples.length * 0.99) - 1] ?? 0;

async function timed(act: () => Promise<unknown>): Promise<number> {
  const since = performance.now();
  await act();
  return performance.now() - since;
}

const logAt = (place: Place, region: Region): Log<string> => {
  const { host, port } = endpointOf(place, region);
  return connect(`http://${host}:${port}`);
};

/** The round-trip time to the leader, as measured by pings and reported in /metrics. */
async function roundTripMs({ cluster, leader }: Place, client: Region): Promise<number> {
  const [near, far] = [regions.indexOf(client) + 1, regions.indexOf(leader) + 1];
  const answer = await cluster.node(near).call('/metrics', { headers: { Accept: 'text/plain' } });
  const pattern = new RegExp(`^dlog_peer_rtt_seconds\\{[^}]*peer="${far}"[^}]*\\} ([\\d.e-]+)$`, 'm');
  return Number(pattern.exec(answer.body.toString())?.[1] ?? 0) * 1000;
}

async function delivered(place: Place, client: Region): Promise<number[]> {
  const [writer, reader] = [logAt(place, place.leader), logAt(place, client)];
  const calls = callsPerRun * place.wanted.runs;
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
  await Promise.all([writer.close(), reader.close()]);
  return took;
}

async function measure(stage: Stage): Promise<void> {
  const place = placeOf(stage);
  const { book, system, say } = stage;
  const calls = callsPerRun * stage.wanted.runs;
  for (const client of regions) {
    const log = logAt(place, client);
    await log.append(text);
    const [writes, reads]: [number[], number[]] = [[], []];
    for (const _ of times(calls)) {
      writes.push(await timed(() => log.append(text)));
      reads.push(await timed(() => lastOf(log)));
    }
    await log.close();
    const rtt = client === place.leader ? 0 : await roundTripMs(place, client);
    const found = { write: writes, 'linearizable read': reads, delivery: await delivered(place, client) };
    const row = rowMaker('regions', `regions-${client}-`, `${client}: `);
    if (rtt > 0) book.add(row('rtt', 'round trip to the leader', 'ms'), system.name, rtt);
    for (const [what, samples] of Object.entries(found)) {
      book.add(row(`${what}-p50`, `${what}, p50`, 'ms'), system.name, median(samples));
      book.add(row(`${what}-p99`, `${what}, p99`, 'ms'), system.name, p99(samples));
    }
    const shown = Object.entries(found).map(
      ([what, took]) => `${what} ${words(median(took))}, p99 ${words(p99(took))}`,
    );
    say(`    ${client}: ${rtt > 0 ? `round trip ${words(rtt)}; ` : 'leads; '}${shown.join('; ')}`);
  }
}

async function lastOf(log: Log<string>): Promise<number> {
  for await (const { id } of log.read({ last: 1, linearizable: true })) return id;
  return 0;
}

export const inRegions = {
  name: 'regions',
  words:
    'three regions: writes, linearizable reads and delivery at each node, compared with the round trip to the leader',
  isLong: true,
  systems: regions.map((region) => clusterLedFrom(region)),
  run: measure,
};
