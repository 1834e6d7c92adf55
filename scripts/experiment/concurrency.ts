/**
 * The concurrency experiment. Many clients write to one node at once. It measures latency and throughput, and checks the order
 * and the number of messages.
 *
 * First, the same number of clients warm up all nodes. A cluster that has just started runs cold code, and may still transfer
 * leadership to the preferred node.
 */

import { pause } from '../../command/localCluster/waiting.ts';
import { type RoundTrips, writeLatency } from '../wan/commitLatency.ts';
import { auditOf, logsOf, newestId, promisesOf, violationsOf } from './audit.ts';
import { type Cluster, leaderOf, nodeOf, Unusable } from './cluster.ts';
import type { Settings } from './commandLine.ts';
import type { Context, Measured } from './experiment.ts';
import { roundTrips } from './latency.ts';
import { Load } from './load.ts';
import { lightRoundTripMs } from './regions.ts';
import { ms, spreadOf } from './statistics.ts';

/** The node to write to. The default is a follower, which is the slower path and what a load balancer usually picks. */
function asked({ nodes }: Cluster, wanted: Settings['node'], leader: number | null): number {
  if (typeof wanted === 'number') return wanted;
  const found = nodes.find(({ id }) => (id === leader) === (wanted === 'leader'));
  if (!found) throw new Unusable('nobody leads');
  return found.id;
}

/** The lowest write latency at `node` that these round trips allow. Pure. */
export function floorOf(rtts: RoundTrips, node: number, leader: number): number | null {
  const tookMs = writeLatency([...rtts.keys()], rtts, leader, node);
  return tookMs === null ? null : ms(tookMs);
}

/** The network's lower bounds, measured while idle and at the speed of light. On one machine, pings only measure the machine. */
async function floors(context: Context, node: number, leader: number | null) {
  const { cluster } = context;
  if (leader === null || cluster.regions.size === 0) return { floorMs: null, lightMs: null };
  const places = [...cluster.regions];
  const light = new Map(
    places.map(([id, region]) => [id, new Map(places.map(([to, far]) => [to, lightRoundTripMs(region, far) ?? 0]))]),
  );
  return { floorMs: floorOf(await roundTrips(context), node, leader), lightMs: floorOf(light, node, leader) };
}

export async function concurrency(context: Context): Promise<Measured<'concurrency'>> {
  const { cluster, settings, now, name, say } = context;
  const { messages, clients, warmUpMs } = settings;
  const alike = { moves: false, timeoutMs: 20_000, thinkMs: 0 };
  if (warmUpMs > 0) {
    say.progress('warming up');
    const homes = Array.from({ length: clients }, (_, i) => cluster.nodes[i % cluster.nodes.length]?.id ?? 0);
    const warmUp = new Load(cluster, now, { ...alike, homes, name: `${name} warm-up` }).start();
    await pause(warmUpMs);
    await warmUp.stop();
  }
  const leader = await leaderOf(cluster);
  const node = nodeOf(cluster, asked(cluster, settings.node, leader)).id;
  say.line(`${clients} clients send ${messages} messages to node ${node}${node === leader ? ', the leader' : ''}`);
  const network = await floors(context, node, leader);

  const after = await newestId(cluster);
  let written = 0;
  const load = new Load(cluster, now, {
    ...alike,
    homes: Array.from({ length: clients }, () => node),
    name,
    textsOf: (client) => Math.floor(messages / clients) + (client <= messages % clients ? 1 : 0),
    onWrite: () => say.progress(`${++written} of ${messages} messages`),
  });
  const beganAt = now();
  const all = await load.start().finished();
  const tookMs = now() - beganAt;
  const writes = all.map((write) => ({ ...write, atMs: ms(write.atMs - beganAt) })).sort((a, b) => a.atMs - b.atMs);

  const audit = auditOf(writes, await logsOf(cluster, after), after);
  const violations = await violationsOf(cluster);
  const acknowledged = writes.filter(({ outcome }) => outcome === 'acknowledged');
  const figures = {
    sent: writes.length,
    acknowledged: acknowledged.length,
    latencyMs: spreadOf(acknowledged.map((write) => write.ms)),
    messagesPerSecond: Math.round((acknowledged.length / tookMs) * 10_000) / 10,
    violations,
    leader,
    node,
    ...network,
  };
  const isAll = acknowledged.length === messages;
  return {
    parameters: { messages, clients, node, warmUpMs },
    figures,
    samples: writes,
    promises: [
      {
        promise: 'every message is acknowledged',
        held: isAll,
        detail: `${acknowledged.length} of ${messages}`,
      },
      ...promisesOf(audit, violations),
    ],
  };
}
