/**
 * The scenarios `versus-…`, in which the load generator measures the throughput and the delivery of plain messages.
 *
 * - In the rows for single messages, each client has one message in flight. Batches come from 8 clients.
 * - Delivery is the time from a write at the leader to a live reader at the slower follower.
 */
import {
  type Cluster,
  type Contest,
  type Entrant,
  ratesOf,
  record,
  type Scenario,
  type Side,
} from '../engine/compare.ts';
import { inTurns, restMs, textBytes } from '../engine/stage.ts';
import { ours } from '../systems/ours.ts';
import { peers } from '../systems/peers/index.ts';
import type { Load, System } from '../systems/systems.ts';

/** Each system on its own protocol, which for this log is the WebSocket. */
const sides: readonly Side[] = [ours, ...peers].map((system) => ({
  name: system.name,
  system,
  way: system.ways.findLast(({ isSingle }) => isSingle)!.name,
}));

// -------------------------------------------------------------------------------------------------------- throughput

/** `enter` returns a cluster's load, or nothing if it does not take part. */
export function throughput(id: string, words: string, enter: (cluster: Cluster) => Entrant | undefined): Contest {
  return {
    words,
    run: async (bench, clusters) => {
      const { runs, seconds, warmMs } = bench.wanted;
      const entrants = clusters.flatMap((cluster) => enter(cluster) ?? []);
      const rates = await ratesOf(bench, entrants, { turns: runs, ms: seconds * 1000, warmMs: warmMs / 2 });
      record(bench, { id, words, unit: 'messages/s' }, entrants, rates);
    },
  };
}

/** Each client has one message in flight. */
export const closedLoop = (clients: number): Load => ({ clients, window: 1, batch: 1 });

export const single = (clients: number): Contest =>
  throughput(`single ${clients}`, `${clients} at a time, one message each`, (cluster) => ({
    ...cluster,
    load: closedLoop(clients),
  }));

const atFollower = throughput('single follower', '64 clients at a follower', (cluster) =>
  cluster.system.isLeaderOnly ? undefined : { ...cluster, load: closedLoop(64), isAtFollower: true },
);

export const versusSingle: Scenario = {
  name: 'versus-single',
  words: '1, 16, 64 and 256 clients, each with one 100 B message in flight; also 64 clients at a follower',
  minutes: 3,
  runs: 8,
  seconds: 0.5,
  // `POST /` has a cluster of its own, because a shared one would get twice the warm-up.
  sides: [...sides, { name: 'ours-http', system: ours, way: 'http' }],
  contests: () => [...[1, 16, 64, 256].map(single), atFollower],
};

export const inBatches = ({ ways }: System, batch: number) => ({
  way: ways.find(({ isBatched }) => isBatched)!.name,
  load: { clients: 8, window: 1, batch },
});

const batches = (batch: number): Contest =>
  throughput(`batches ${batch} ${textBytes}`, `requests of ${batch} messages, 8 clients`, (cluster) => ({
    ...cluster,
    ...inBatches(cluster.system, batch),
  }));

export const versusBatches: Scenario = {
  name: 'versus-batches',
  words: 'requests of 16, 64 and 512 messages',
  minutes: 2,
  runs: 5,
  seconds: 0.6,
  sides,
  contests: () => [16, 64, 512].map(batches),
};

// ---------------------------------------------------------------------------------------------------------- delivery

const paces = {
  idle: { text: 'one message at a time', pauseMs: restMs },
  100: { text: '100 writes/s', pauseMs: 0, rate: 100 },
  1000: { text: '1,000 writes/s', pauseMs: 0, rate: 1_000 },
} as const;
const percentiles = ['p50', 'p99'] as const;

/** Measures one follower after the other, and returns the slower one's latency. A leader may well serve one of them first. */
async function deliveryTurn({ system, running, way, generator }: Cluster, ms: number, pace: { pauseMs: number }) {
  const { leader, others } = await running.endpoints();
  const slower = { p50: 0, p99: 0 };
  for (const readAt of others) {
    const latencyMs = await generator.deliver(system.name, way!, {
      ...pace,
      writeAt: leader,
      readAt,
      bytes: textBytes,
      ms,
    });
    for (const part of percentiles) slower[part] = Math.max(slower[part], latencyMs[part]);
  }
  return slower;
}

/** A node that idles between messages takes a third longer for each one, because V8 only optimizes code that runs often. */
const deliveryWarmUp: Contest = {
  words: 'the warm-up for delivery',
  run: async ({ wanted }, clusters) => {
    for (const cluster of clusters) await deliveryTurn(cluster, wanted.warmMs, { pauseMs: 0 });
  },
};

function delivery(id: keyof typeof paces): Contest {
  const { text, ...pace } = paces[id];
  const what = `delivery at the slower follower, ${text}`;
  return {
    words: what,
    run: async (bench, clusters) => {
      const { runs, seconds } = bench.wanted;
      const turns = await inTurns(clusters, runs, (cluster) => deliveryTurn(cluster, seconds * 1000, pace));
      for (const part of percentiles) {
        const samples = turns.map((own) => own.map((turn) => turn[part]));
        record(bench, { id: `delivery ${id} ${part}`, words: `${what}, ${part}`, unit: 'ms' }, clusters, samples);
      }
    },
  };
}

export const versusDelivery: Scenario = {
  name: 'versus-delivery',
  words:
    'the time from a write until a live reader at a follower has it: when idle, and at 100 and 1,000 writes per second',
  minutes: 2,
  seconds: 1,
  sides,
  contests: () => [deliveryWarmUp, delivery('idle'), delivery(100), delivery(1000)],
};
