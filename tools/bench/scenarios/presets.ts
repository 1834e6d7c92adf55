/** The scenarios that are comparisons. Each one only chooses the sides and the rows; compare.ts runs them all in the same way. */

import type { ClusterOptions } from '../../harness/cluster.ts';
import { rowMaker } from '../engine/book.ts';
import type { BenchOptions } from '../engine/commandLine.ts';
import { type Comparison, type Contest, record, type Side } from '../engine/compare.ts';
import { textBytes, words } from '../engine/stage.ts';
import { bytesIn } from '../engine/usage.ts';
import { comparedReleaseNodes, ours, startOurs } from '../systems/ours.ts';
import { rabbitmq } from '../systems/peers/rabbitmq.ts';
import { loneRedis } from '../systems/peers/redis.ts';
import { logsAmong, systemOf } from '../systems/registry.ts';
import type { System } from '../systems/systems.ts';
import { badDayContests, badDays } from './badDays/index.ts';
import { comparedRelease } from './badDays/libraries.ts';
import { scaledComparisons } from './badDays/scale/index.ts';
import { alike, atFollower, batches, closedLoop, delivery, peak, readBack, single, throughput } from './plainLog.ts';
import { age } from './shop/ageing.ts';
import { bullShop } from './shop/bullShop.ts';
import { bill, billing, billWithLimits, place, placeWithConflicts, placing, warmUp } from './shop/contests.ts';
import { natsShop } from './shop/natsShop.ts';
import { buryingShop } from './shop/ourShop.ts';
import { queueComparison } from './shop/queueComparison.ts';
import { rabbitShop } from './shop/rabbitShop.ts';
import { rateLimitUse } from './shop/rateLimit.ts';
import { appendingSides, conditionalSides } from './streams/sides.ts';

// ------------------------------------------------------------------------------------------------------------- sides

/** A system on its own protocol, which for this log is the WebSocket. */
const sideOf = (system: System, name = system.name): Side => ({
  name,
  system,
  way: system.ways.findLast(({ isSingle }) => isSingle)!.name,
});
const own = sideOf(ours);
/** `POST /` has a cluster of its own, because a shared one would get twice the warm-up. */
const overHttp: Side = { name: 'ours-http', system: ours, way: 'http' };
const variant = (name: string, options: ClusterOptions): Side =>
  sideOf({ ...ours, start: (folder) => startOurs(folder, options) }, name);

const selected = ({ systems }: BenchOptions): Side[] => logsAmong(systems).map((system) => sideOf(system));
/** This log takes part even if `--systems` leaves it out. */
const versus = (wanted: BenchOptions): Side[] => [own, ...selected(wanted).filter(({ system }) => system !== ours)];
const withHttp = (sides: readonly Side[]): Side[] =>
  sides.flatMap((side) => (side.system === ours ? [side, overHttp] : [side]));
/** Leaves out the systems that were not selected. The reference server cannot be selected, and runs if any other rival does. */
const among = ({ systems }: BenchOptions, sides: readonly Side[]): Side[] =>
  sides.filter(({ system }) =>
    system.name === 'reference'
      ? systems.some((name) => name !== ours.name && name !== comparedRelease)
      : system === ours || systems.includes(system.name),
  );

// ----------------------------------------------------------------------------------------------------------- presets

const sizes = [textBytes, 1024];
const batchSizes = [16, 64, 512];
const singles = ({ clients }: BenchOptions) => [...clients.map(single), atFollower];
const sixtyFour = (scenario: string, text: string) => [
  throughput(scenario, '64', `64 clients, ${text}`, alike({ load: closedLoop(64) })),
  readBack,
];

/** The application's rows have a warm-up of their own. */
const inShop = (side: Side): Side => ({ ...side, skipsWarmUp: true });
const aged = inShop({ ...own, prepare: age });
const newLog = inShop({ ...own, name: 'new-log' });
const onRabbit = inShop({ name: 'rabbitmq', system: rabbitmq, way: 'none', openShop: rabbitShop });
const onBull = inShop({ ...sideOf(loneRedis, 'bullmq'), openShop: bullShop });
/** Only this log is aged. The others begin empty. */
const shops = (wanted: BenchOptions): Side[] =>
  among(wanted, [aged, onRabbit, inShop({ ...sideOf(systemOf('nats')), openShop: natsShop }), onBull]);
const agedRelease = inShop({ name: comparedRelease, system: comparedReleaseNodes(), way: 'none', prepare: age });
/** What one caller could reach at best. */
const bareAppend = throughput(
  'application',
  'bare',
  'plain appends on a bare WebSocket, 1 at a time',
  async (cluster) => (cluster.system === ours ? { ...cluster, load: closedLoop(1) } : undefined),
);

/** Records how much each of this log's clusters holds. `when` says at which point of the run. */
const logSize = (when: string): Contest => ({
  words: `the size of the log ${when}`,
  run: async (bench, clusters) => {
    const row = rowMaker(bench.scenario, `${bench.scenario} `)(`size ${when}`, `size of the log ${when}`, 'MB');
    for (const cluster of clusters.filter(({ system }) => system.name === 'ours'))
      record(bench, row, [cluster], [[(await bytesIn(cluster.running.folders[0]!)) / 1e6]]);
  },
});

export const presets: readonly Comparison[] = [
  {
    name: 'versus-single',
    words: '1, 16, 64 and 256 clients, each with one 100 B message in flight; also 64 clients at a follower',
    sides: (wanted) => withHttp(versus(wanted)),
    contests: singles,
  },
  {
    name: 'versus-batches',
    words: "requests of 16, 64 and 512 messages, and each system's best load",
    sides: versus,
    contests: () => [...batchSizes.map((batch) => batches(batch, textBytes)), ...sizes.map(peak)],
  },
  {
    name: 'versus-delivery',
    words:
      'the time from a write until a live reader at a follower has it: when idle, and at 100 and 1,000 writes per second',
    sides: versus,
    contests: () => delivery('idle', 100, 1000),
  },
  {
    name: 'stream-appends',
    words: '64 clients append to 1,000 streams, beside POST /, NATS JetStream and the reference server',
    isLong: true,
    sides: (wanted) => among(wanted, appendingSides(wanted.streams ?? 1_000)),
    contests: ({ streams = 1_000 }) => sixtyFour('stream-appends', `appends to ${words(streams)} streams`),
  },
  {
    name: 'stream-conditional',
    words: "64 clients make conditional appends to their own streams, beside etcd's compare-and-swap",
    isLong: true,
    sides: (wanted) => among(wanted, conditionalSides),
    contests: () => sixtyFour('stream-conditional', 'conditional appends'),
  },
  {
    name: 'application',
    words: 'an application places and bills orders on an aged log, beside RabbitMQ, NATS JetStream and BullMQ',
    isLong: true,
    sides: shops,
    contests: () => [logSize('at first'), warmUp, ...placing, bareAppend, ...billing],
  },
  queueComparison,
  {
    name: 'bad-days',
    words: `what killed workers, deploys and a poison job cost a queue, on an aged log, beside ${comparedRelease} and BullMQ`,
    isLong: true,
    rows: badDays.map(({ id }) => id),
    sides: (wanted) => among(wanted, [aged, agedRelease, onBull]),
    contests: badDayContests,
  },
  ...scaledComparisons,
  {
    name: 'application-conflicts',
    words: 'placing orders when a tenth of the appends have an offset conflict, beside none',
    isLong: true,
    sides: () => [aged],
    contests: () => [warmUp, placeWithConflicts],
  },
  {
    name: 'application-aged',
    words: 'placing and billing on a log that holds 200 MB and 200,000 streams, beside a new log',
    isLong: true,
    sides: () => [{ ...aged, name: 'aged-log' }, newLog],
    // The new log ages with every turn. Billing suffers most from that, so it comes first.
    contests: () => [warmUp, bill(64), place(64), logSize('at the end')],
  },
  {
    name: 'application-backlog',
    words: "billing a backlog that lies in an aged log's closed segments and in no node's cache, beside a new log",
    isLong: true,
    sides: () => [{ ...aged, name: 'closed-segments', openShop: buryingShop }, newLog],
    contests: () => [warmUp, bill(64), logSize('at the end')],
  },
  {
    name: 'application-limits',
    words:
      'billing with 1,000 tenants and limits that are not reached, beside none, and how much of a rate limit is used',
    isLong: true,
    sides: () => [inShop(own)],
    contests: () => [warmUp, billWithLimits, rateLimitUse],
  },
  // TLS raised the CPU time of a peer frame, at both ends together, from 27 to 45 µs for 200 B, and from 60 to 208 µs for 60 kB.
  {
    name: 'tls',
    words: 'throughput with and without TLS between the nodes',
    isLong: true,
    sides: () => [own, variant('ours-plain', { env: { PEER_TLS: 'off' } })],
    contests: () => [
      throughput('tls', '1', '64 clients, one message each', alike({ load: closedLoop(64) })),
      throughput('tls', '64', 'requests of 64, 8 clients', alike({ load: { clients: 8, window: 1, batch: 64 } })),
      throughput(
        'tls',
        '512',
        'requests of 512, 8 clients, 4 in flight',
        alike({ load: { clients: 8, window: 4, batch: 512 } }),
      ),
    ],
  },
];
