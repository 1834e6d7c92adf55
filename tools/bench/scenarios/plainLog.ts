/**
 * The rows of a comparison that the load generator measures: throughput and delivery.
 *
 * - In the rows for single messages, each client has one message in flight. Batches come from 8 clients.
 * - The *best load* is the fastest of several pipelines and batch sizes for each system, measured again.
 * - Delivery is the time from a write at the leader to a live reader at the slower follower.
 */
import type { Row } from '../engine/book.ts';
import { type Cluster, type Contest, type Entrant, ratesOf, record, recordWithRatios } from '../engine/compare.ts';
import { VerdictBuilder } from '../engine/own.ts';
import { type Bench, inTurns, restMs, textBytes, words } from '../engine/stage.ts';
import { type Load, peakLoads } from '../systems/systems.ts';

// -------------------------------------------------------------------------------------------------------- throughput

/** Returns a cluster's load for a row, or nothing if it does not take part. */
type Enter = (cluster: Cluster, bench: Bench) => Promise<(Entrant & { readonly note?: string }) | undefined>;

/** Rows are grouped by `scenario` in the chart. Presets that share a row add their columns to it. */
export function throughput(scenario: string, id: string, text: string, enter: Enter): Contest {
  const row: Row = { id: `${scenario} ${id}`, scenario, words: text, unit: 'messages/s', best: 'high' };
  return {
    words: text,
    run: async (bench, clusters) => {
      const { runs, seconds, warmMs } = bench.wanted;
      const entrants = [];
      for (const cluster of clusters) {
        const entrant = await enter(cluster, bench);
        if (entrant) entrants.push(entrant);
      }
      const rates = await ratesOf(bench, entrants, { turns: runs, ms: seconds * 1000, warmMs: warmMs / 2 });
      record(bench, row, entrants, rates);
    },
  };
}

/** Each client has one message in flight. */
export const closedLoop = (clients: number): Load => ({ clients, window: 1, batch: 1 });
export const clientWords = (clients: number): string => `${clients} client${clients === 1 ? '' : 's'}`;

/** Gives every cluster the same load. */
export const alike =
  (entry: Partial<Entrant> & Pick<Entrant, 'load'>): Enter =>
  async (cluster) =>
    entry.isAtFollower && cluster.system.isLeaderOnly ? undefined : { ...cluster, ...entry };

export const single = (clients: number): Contest =>
  throughput('single', `${clients}`, `${clientWords(clients)}, one message each`, alike({ load: closedLoop(clients) }));

export const atFollower = throughput(
  'single',
  'follower',
  '64 clients at a follower, one message each',
  alike({ load: closedLoop(64), isAtFollower: true }),
);

const batchesOf = ({ system }: Cluster, batch: number) => ({
  way: system.ways.find(({ isBatched }) => isBatched)!.name,
  load: { clients: 8, window: 1, batch },
});

export const batches = (batch: number, bytes: number): Contest =>
  throughput(
    'batches',
    `${batch} ${bytes}`,
    `requests of ${batch} messages of ${bytes} B, 8 clients`,
    async (cluster) => ({ ...cluster, ...batchesOf(cluster, batch), bytes }),
  );

/** Tries each load once. The best one is measured again afterwards, so having more candidates does not favour a system. */
const bestLoad =
  (bytes: number): Enter =>
  async (cluster, bench) => {
    const ms = Math.min(bench.wanted.tryMs, bench.wanted.seconds * 1000);
    const tried = new Map<string, { readonly entrant: Entrant; readonly rate: number }>();
    for (const { way, load } of [...peakLoads(cluster.system, bytes), batchesOf(cluster, 512)]) {
      const note = `${way}: ${load.clients} clients x ${load.window} in flight x ${load.batch} per request`;
      if (tried.has(note)) continue;
      const entrant = { ...cluster, way, load, bytes, note };
      tried.set(note, { entrant, rate: (await ratesOf(bench, [entrant], { turns: 1, ms, warmMs: 0 }))[0]![0]! });
    }
    return [...tried.values()].sort((a, b) => b.rate - a.rate)[0]?.entrant;
  };

export const peak = (bytes: number): Contest =>
  throughput('peaks', `${bytes}`, `the best load, messages of ${bytes} B`, bestLoad(bytes));

/** Checks that each side took writes and has stored at least what it acknowledged, and that this log refused and lost nothing. */
export const readBack: Contest = {
  words: 'reading back',
  run: async ({ scenario, book }, clusters) => {
    const judge = new VerdictBuilder();
    const figures = book.measured().figures.filter(({ row }) => row.startsWith(`${scenario} `));
    for (const { name, system, running, writes, count } of clusters) {
      if (!count) continue;
      const stored = await count((await running.endpoints()).leader);
      const summary = `${name}: ${words(writes.acknowledged)} acknowledged, ${words(stored)} stored`;
      if (stored < writes.acknowledged) throw new Error(summary);
      judge.tell(summary);
      if (figures.some(({ system, median }) => system === name && median === 0))
        judge.look(false, `${name}: no write was acknowledged in most turns`);
      if (writes.errors.size === 0) continue;
      const failed = `${name}: some writes failed (${[...writes.errors].join(', ')})`;
      if (system.name === 'ours') judge.look(false, failed);
      else judge.tell(failed);
    }
    book.verdicts.push(judge.verdict(scenario, 'ours'));
  },
};

// ---------------------------------------------------------------------------------------------------------- delivery

const paces = {
  idle: { text: 'one message at a time', pauseMs: restMs },
  100: { text: '100 writes/s', pauseMs: 0, rate: 100 },
  1000: { text: '1,000 writes/s', pauseMs: 0, rate: 1_000 },
} as const;
const percentiles = ['p50', 'p95', 'p99'] as const;

/** Measures one follower after the other, and returns the slower one's latency. A leader may well serve one of them first. */
async function deliveryTurn({ system, running, way, generator }: Cluster, ms: number, pace: { pauseMs: number }) {
  const { leader, others } = await running.endpoints();
  const slower = { p50: 0, p95: 0, p99: 0 };
  for (const readAt of others) {
    const latencyMs = await generator.deliver(system.name, way, {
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

/** The time from a write at the leader until a live reader at a follower has it, at each of these paces. */
export function delivery(...chosen: readonly (keyof typeof paces)[]): readonly Contest[] {
  // A node that idles between messages takes a third longer for each one, because V8 only optimizes code that runs often.
  const warmUp: Contest = {
    words: 'the warm-up for delivery',
    run: async ({ wanted }, clusters) => {
      for (const cluster of clusters) await deliveryTurn(cluster, wanted.warmMs, { pauseMs: 0 });
    },
  };
  const at = (id: keyof typeof paces): Contest => {
    const { text, ...pace } = paces[id];
    const what = `delivery at the slower follower, ${text}`;
    return {
      words: what,
      run: async (bench, clusters) => {
        const { runs, seconds } = bench.wanted;
        const turns = await inTurns(clusters, runs, (cluster) => deliveryTurn(cluster, seconds * 1000, pace));
        for (const part of percentiles) {
          const row = { id: `delivery ${id} ${part}`, scenario: 'delivery', words: `${what}, ${part}` };
          const samples = turns.map((own) => own.map((turn) => turn[part]));
          recordWithRatios(bench, { ...row, unit: 'ms', best: 'low' }, clusters, samples);
        }
      },
    };
  };
  return [warmUp, ...chosen.map(at)];
}
