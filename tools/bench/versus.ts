/**
 * Compares this log with the other systems on equal terms. All clusters run at once, and only one is under load at a time.
 *
 * - Every cluster gets the same warm-up after its start, and again before each row, with that row's load.
 * - The systems take turns (A B C, C B A, …), so a change in the machine's speed affects all of them.
 * - After each turn the system finishes its requests and the page cache is flushed, so the next one does not pay for them.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { median, type Row } from './book.ts';
import { LoadProcess } from './load.ts';
import { ours } from './ours.ts';
import { wayCalled } from './own.ts';
import { inTurns } from './pairs.ts';
import { systemOf } from './registry.ts';
import { bigTextBytes, loadWords, peakTries } from './scenarios.ts';
import { pause, perSecond, restMs, type Stage, settleDisk, textBytes, warmUpLoad } from './stage.ts';
import type { Load, Running, System, WritePath } from './systems.ts';
import { figureWords } from './table.ts';

interface Cluster {
  /** The column in the results. */
  readonly name: string;
  readonly system: System;
  readonly running: Running;
  /** How it takes single messages. */
  readonly way: WritePath;
  /** It serves all rows, so it is as warm as the cluster. */
  readonly generator: LoadProcess;
}
interface Entrant extends Cluster {
  readonly load: Load;
  readonly bytes?: number;
  readonly isAtFollower?: boolean;
}

/** The column for `POST /`. It has a cluster of its own, because a shared one would get twice the warm-up. */
export const oursOverHttp = 'ours-http';

const singleWayOf = ({ ways }: System): WritePath => ways.findLast(({ isSingle }) => isSingle)!;

async function withClusters(stage: Stage, hasHttp: boolean, use: (all: readonly Cluster[]) => Promise<void>) {
  const rivals = stage.wanted.systems.map(systemOf).filter((system) => system !== ours && system.missing() === null);
  const planned = [
    ...(hasHttp ? [{ name: oursOverHttp, system: ours, way: wayCalled(ours, 'http') }] : []),
    ...rivals.map((system) => ({ name: system.name, system, way: singleWayOf(system) })),
  ];
  const all: Cluster[] = [
    { name: ours.name, system: ours, running: stage.running, way: singleWayOf(ours), generator: new LoadProcess() },
  ];
  try {
    for (const each of planned) {
      const folder = join(stage.folder, each.name);
      mkdirSync(folder);
      all.push({ ...each, running: await each.system.start(folder), generator: new LoadProcess() });
    }
    for (const cluster of all) await ratesOf([{ ...cluster, load: warmUpLoad }], 0, 0, 2 * stage.wanted.warmMs);
    await use(all);
  } finally {
    for (const { generator } of all) await generator.end();
    for (const { running } of all.slice(1)) await running.stop();
  }
}

function record({ book, say }: Stage, row: Row, name: string, samples: readonly number[], note?: string): void {
  for (const sample of samples) book.add(row, name, sample, note);
  say(`    ${row.words}: ${name} ${figureWords(median(samples), row.unit)} ${row.unit}${note ? ` (${note})` : ''}`);
}

/** Records a failure instead of throwing it, so that the other rows are still measured. */
const attempt = ({ book, say }: Stage, { scenario, words }: Row, measure: () => Promise<void>): Promise<void> =>
  measure().catch(({ message }: Error) => {
    book.failures.push({ scenario, system: 'all', words: `${words}: ${message}` });
    say(`    ${words} failed: ${message}`);
  });

// -------------------------------------------------------------------------------------------------------- throughput

const settleMs = 300;
/** How long a system gets to reach its rate before a turn, and to finish its requests after it. */
const marginMs = ({ batch, window }: Load): number => (batch * window === 1 ? 50 : 150);

async function turnOf({ name, load, generator }: Entrant, ms: number): Promise<number> {
  generator.resume();
  await pause(marginMs(load));
  await generator.mark();
  await pause(ms);
  const seen = await generator.look();
  generator.suspend();
  await pause(marginMs(load));
  settleDisk();
  if (seen.lost > 0) throw new Error(`${name} left ${seen.lost} requests unanswered`);
  return perSecond(seen);
}

/** Returns each entrant's messages per second in each turn. */
async function ratesOf(entrants: readonly Entrant[], turns: number, ms: number, warmMs: number): Promise<number[][]> {
  try {
    for (const entrant of entrants) {
      const { system, running, way, generator, load, bytes = textBytes, isAtFollower } = entrant;
      const { leader, others } = await running.endpoints();
      const job = { ...load, at: [isAtFollower ? others[0]! : leader], bytes, patienceMs: 120_000 };
      await generator.begin(system.name, way.name, job);
      if (warmMs > 0) await turnOf(entrant, warmMs);
    }
    return await inTurns(entrants, turns, (entrant) => turnOf(entrant, ms));
  } finally {
    for (const { generator } of entrants) await generator.stop();
    await pause(settleMs); // A generator sends a last window of requests as it stops.
  }
}

async function race(stage: Stage, row: Row, entrants: readonly Entrant[], showsLoad = false): Promise<void> {
  const { runs, seconds, warmMs } = stage.wanted;
  const rates = await ratesOf(entrants, runs, seconds * 1000, warmMs / 2);
  for (const [i, { name, way, load }] of entrants.entries())
    record(stage, row, name, rates[i]!, showsLoad ? loadWords(way, load) : undefined);
}

const rateRow = (scenario: string, id: string, words: string): Row => ({
  id: `${scenario} ${id}`,
  scenario,
  words,
  unit: 'messages/s',
  best: 'high',
});

async function singles(stage: Stage, all: readonly Cluster[]): Promise<void> {
  const loadOf = (clients: number): Load => ({ clients, window: 1, batch: 1 });
  for (const clients of stage.wanted.clients) {
    const row = rateRow('versus-single', `${clients}`, `${clients} client${clients === 1 ? '' : 's'}`);
    const entrants = all.map((cluster) => ({ ...cluster, load: loadOf(clients) }));
    await attempt(stage, row, () => race(stage, row, entrants));
  }
  const row = rateRow('versus-single', 'follower', '64 clients at a follower');
  const entrants = all
    .filter(({ system }) => !system.isLeaderOnly)
    .map((cluster) => ({ ...cluster, load: loadOf(64), isAtFollower: true }));
  await attempt(stage, row, () => race(stage, row, entrants));
}

const batchesOf = ({ system }: Cluster, batch: number) => ({
  way: system.ways.find(({ isBatched }) => isBatched)!,
  load: { clients: 8, window: 1, batch },
});

/** Tries each load once. The best one is measured again afterwards, so having more candidates does not favour a system. */
async function bestLoadOf({ wanted }: Stage, cluster: Cluster, bytes: number): Promise<Entrant> {
  const candidates = [...peakTries(cluster.system, bytes), batchesOf(cluster, 512)];
  const tries = new Map(candidates.map((each) => [loadWords(each.way, each.load), { ...cluster, ...each, bytes }]));
  const tried: { entrant: Entrant; rate: number }[] = [];
  for (const entrant of tries.values())
    tried.push({ entrant, rate: (await ratesOf([entrant], 1, wanted.seconds * 1000, 0))[0]![0]! });
  return tried.reduce((best, each) => (each.rate > best.rate ? each : best)).entrant;
}

async function batches(stage: Stage, all: readonly Cluster[]): Promise<void> {
  for (const batch of [16, 64, 512]) {
    const row = rateRow('versus-batches', `${batch}`, `requests of ${batch} messages, 8 clients`);
    const entrants = all.map((cluster) => ({ ...cluster, ...batchesOf(cluster, batch) }));
    await attempt(stage, row, () => race(stage, row, entrants));
  }
  for (const bytes of [textBytes, bigTextBytes]) {
    const row = rateRow('versus-batches', `peak ${bytes}`, `the best load, messages of ${bytes} B`);
    await attempt(stage, row, async () => {
      const entrants: Entrant[] = [];
      for (const cluster of all) entrants.push(await bestLoadOf(stage, cluster, bytes));
      await race(stage, row, entrants, true);
    });
  }
}

// ---------------------------------------------------------------------------------------------------------- delivery

const paces = [
  { id: 'idle', words: 'one message at a time', pauseMs: restMs },
  { id: '100', words: '100 writes/s', pauseMs: 0, rate: 100 },
  { id: '1000', words: '1,000 writes/s', pauseMs: 0, rate: 1_000 },
] as const;

/** A turn measures one follower after the other, and counts the slower one. A leader may well serve one of them first. */
async function deliveries(stage: Stage, all: readonly Cluster[]): Promise<void> {
  const { runs, seconds, warmMs } = stage.wanted;
  const turn = async ({ system, running, way, generator }: Cluster, ms: number, pace: { pauseMs: number }) => {
    const { leader, others } = await running.endpoints();
    const slower = { p50: 0, p99: 0 };
    for (const readAt of others) {
      const job = { ...pace, writeAt: leader, readAt, bytes: textBytes, ms, skipped: 10 };
      const { latencyMs } = await generator.deliver(system.name, way.name, job);
      for (const part of ['p50', 'p99'] as const) slower[part] = Math.max(slower[part], latencyMs[part]);
    }
    return slower;
  };
  for (const side of all) await turn(side, warmMs, { pauseMs: 0 });
  for (const { id, words, ...pace } of paces) {
    const rowOf = (part: string): Row => ({
      ...rateRow('versus-delivery', `${id} ${part}`, `delivery at the slower follower, ${words}, ${part}`),
      unit: 'ms',
      best: 'low',
    });
    await attempt(stage, rowOf('p50'), async () => {
      const turns = await inTurns(all, runs, (side) => turn(side, seconds * 1000, pace));
      for (const part of ['p50', 'p99'] as const)
        for (const [i, { name }] of all.entries()) {
          const samples = turns[i]!.map((each) => each[part]);
          record(stage, rowOf(part), name, samples);
        }
    });
  }
}

export const versusScenarios = [
  {
    name: 'versus-single',
    words: 'all systems in turns: clients with one message in flight each',
    run: (stage: Stage) => withClusters(stage, true, (all) => singles(stage, all)),
  },
  {
    name: 'versus-batches',
    words: "all systems in turns: requests of 16, 64 and 512 messages, and each system's best load",
    run: (stage: Stage) => withClusters(stage, false, (all) => batches(stage, all)),
  },
  {
    name: 'versus-delivery',
    words: 'all systems in turns: delivery at the slower follower, when idle and at 100 and 1,000 writes per second',
    run: (stage: Stage) => withClusters(stage, false, (all) => deliveries(stage, all)),
  },
].map((scenario) => ({ ...scenario, isLong: true, systems: [ours] }));
