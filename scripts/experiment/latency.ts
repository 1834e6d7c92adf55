/**
 * The latency experiment. It samples the round trip times of single pings between each ordered pair of nodes, as the nodes
 * measure them with their own heartbeats.
 *
 * Nodes count the answered pings, and report that count with the last round trip. So we sample a ping at most once, and never one
 * that was answered before the experiment began.
 */

import { pause } from '../../command/localCluster/waiting.ts';
import type { RoundTrips } from '../wan/commitLatency.ts';
import type { Cluster } from './cluster.ts';
import type { Context, Measured } from './experiment.ts';
import { lightRoundTripMs } from './regions.ts';
import type { PairSample } from './results.ts';
import { ms, spreadOf } from './statistics.ts';

type Metrics = Awaited<ReturnType<Cluster['nodes'][number]['scrape']>>;

export interface Pair {
  readonly source: number;
  readonly target: number;
}

/** Collects the ping samples of one pair. Does no I/O. */
export class PairPings {
  readonly samples: PairSample[] = [];
  readonly #pair: Pair;
  readonly #wanted: number;
  #seen: number | undefined;

  constructor(pair: Pair, wanted: number) {
    this.#pair = pair;
    this.#wanted = wanted;
  }

  get isDone(): boolean {
    return this.samples.length >= this.#wanted;
  }

  /** Takes a sample from the source's metrics if they show a new ping. The first reading may predate the experiment. */
  look(metrics: Metrics, atMs: number): void {
    const { source, target } = this.#pair;
    const ping = metrics?.get(`dlog_peer_pings_answered_total{peer="${target}"}`);
    if (ping === undefined || ping === this.#seen) return;
    const isFirst = this.#seen === undefined;
    this.#seen = ping;
    const seconds = metrics?.get(`dlog_peer_last_rtt_seconds{peer="${target}"}`);
    if (isFirst || this.isDone || seconds === undefined) return;
    this.samples.push({ source, target, ping, atMs, ms: ms(seconds * 1000) });
  }
}

/** The total extra time that we allow for missing pings. */
const patienceMs = 10_000;

/** Samples `count` pings for each ordered pair, at least `everyMs` apart. */
async function pingsOf(
  { cluster: { nodes }, now, say }: Pick<Context, 'cluster' | 'now' | 'say'>,
  count: number,
  everyMs: number,
): Promise<readonly (Pair & { readonly pings: PairPings })[]> {
  const pairs = nodes.flatMap(({ id: source }) =>
    nodes
      .filter(({ id }) => id !== source)
      .map(({ id: target }) => ({ source, target, pings: new PairPings({ source, target }, count) })),
  );
  const isDone = (): boolean => pairs.every(({ pings }) => pings.isDone);
  const until = now() + count * everyMs + patienceMs;
  while (!isDone() && now() < until) {
    const metrics = new Map(await Promise.all(nodes.map(async (node) => [node.id, await node.scrape()] as const)));
    const atMs = ms(now());
    for (const { source, pings } of pairs) pings.look(metrics.get(source), atMs);
    say.progress(`${Math.min(...pairs.map(({ pings }) => pings.samples.length))} of ${count} pings of each pair`);
    if (!isDone()) await pause(everyMs);
  }
  return pairs;
}

const floorPings = 20;
const floorEveryMs = 100;

/** The lowest round trip of each pair, as `get(from)?.get(to)` in milliseconds. Unmeasured pairs are absent. */
export async function roundTrips(context: Pick<Context, 'cluster' | 'now' | 'say'>): Promise<RoundTrips> {
  const found = new Map(context.cluster.nodes.map(({ id }) => [id, new Map<number, number>()]));
  for (const { source, target, pings } of await pingsOf(context, floorPings, floorEveryMs)) {
    if (pings.samples.length > 0) found.get(source)?.set(target, spreadOf(pings.samples.map((ping) => ping.ms)).min);
  }
  return found;
}

export async function latency(context: Context): Promise<Measured<'latency'>> {
  const { cluster, settings, say } = context;
  const { nodes, regions } = cluster;
  const { samples: count, everyMs } = settings;
  say.line(`${count} pings of each of ${nodes.length * (nodes.length - 1)} ordered pairs, ${everyMs} ms apart`);
  const pairs = await pingsOf(context, count, everyMs);
  const figures = pairs.map(({ source, target, pings }) => {
    const [sourceRegion, targetRegion] = [regions.get(source) ?? null, regions.get(target) ?? null];
    const lightMs = sourceRegion && targetRegion ? lightRoundTripMs(sourceRegion, targetRegion) : null;
    return { source, target, sourceRegion, targetRegion, ms: spreadOf(pings.samples.map((ping) => ping.ms)), lightMs };
  });
  const missing = figures.filter((pair) => pair.ms.count < count);
  return {
    parameters: { samples: count, everyMs },
    samples: pairs.flatMap(({ pings }) => pings.samples).sort((a, b) => a.atMs - b.atMs),
    figures: { pairs: figures },
    promises: [
      {
        promise: 'every ordered pair is measured by pings of its own',
        held: missing.length === 0,
        detail: `${figures.length - missing.length} of ${figures.length} pairs have ${count} pings`,
      },
    ],
  };
}
