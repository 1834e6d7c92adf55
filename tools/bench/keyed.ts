/**
 * Measures the cost of deduplication. Eight streams write to /append with a session each, so every message has its own
 * Idempotency-Key. The baseline is the same load without sessions. Keys are remembered for a long time, so memory matters more
 * than speed here.
 *
 * - Each measurement gets a fresh cluster. Otherwise the memory left over from an earlier one would be counted again.
 * - With or without keys, a measurement lasts until the same number of messages (a million) has been acknowledged, and for at
 *   least `--seconds`.
 */
import type { RealCluster, RealNode } from '../../test/support/realCluster.ts';
import { type Measured, rowMaker, type Verdict } from './book.ts';
import type { EngineJob } from './engine.ts';
import { LoadProcess } from './load.ts';
import { ours } from './ours.ts';
import { clusterOf, untilAcknowledged, VerdictBuilder, wayCalled } from './own.ts';
import { pause, perSecond, type Run, type Scenario, type Stage, textBytes, times, words } from './stage.ts';
import { cpuMs, peakResidentMiB } from './usage.ts';

const streams = 8;
const windows = [512, 4_096] as const;
/** With 32,768 messages in flight, a response can take longer than a client usually waits. */
const patienceMs = 60_000;

interface KeyedLoad {
  readonly window: number;
  readonly isKeyed: boolean;
}
/** The loads alternate, so that a machine that slows down affects all of them equally. */
export const loads: readonly KeyedLoad[] = windows.flatMap((window) => [
  { window, isKeyed: true },
  { window, isKeyed: false },
]);

const loadWords = ({ window, isKeyed }: KeyedLoad): string =>
  `${streams} streams x ${words(window)} in flight, ${isKeyed ? 'with' : 'without'} keys`;

export function rowsOf(load: KeyedLoad) {
  const row = rowMaker('keyed', `${load.isKeyed ? 'keyed' : 'unkeyed'}-${load.window}`, loadWords(load));
  return {
    rate: row('', '', 'messages/s', 'high'),
    cpu: row('-cpu', ': CPU time at the leader', 'µs/message'),
    leader: row('-memory-leader', ': peak memory of the leader', 'MiB'),
    follower: row('-memory-follower', ': peak memory of a follower', 'MiB'),
    elections: row('-elections', ': elections', ''),
  };
}

/** Checks every recorded sample for elections, because the median would hide a single one. */
export function keptTheLead({ figures }: Pick<Measured, 'figures'>, system: string): Verdict {
  const judge = new VerdictBuilder();
  for (const load of loads) {
    const found = figures.find((each) => each.system === system && each.row === rowsOf(load).elections.id);
    if (!found) continue;
    judge.look(found.max === 0, `${loadWords(load)}: elections in each run ${found.samples.join(', ')}`);
  }
  return judge.verdict('keyed', system);
}

/** The number of elections that each node has seen. A single node may miss some. */
const electionsSeen = ({ nodes }: RealCluster): Promise<number[]> =>
  Promise.all(nodes.map(async (node) => Number((await node.metrics()).leader_elections)));
const pidOf = ({ process }: RealNode): number => process?.pid ?? 0;
const peakMiB = (nodes: readonly RealNode[]): number => Math.max(...nodes.map((node) => peakResidentMiB(pidOf(node))));

async function measure(stage: Stage, load: KeyedLoad): Promise<void> {
  const { system, running, wanted, book, say } = stage;
  const cluster = clusterOf(stage);
  const { leader } = await running.endpoints();
  const leading = await cluster.leader();
  const before = await electionsSeen(cluster);
  const way = wayCalled(system, load.isKeyed ? 'session' : 'socket');
  const job: EngineJob = {
    at: [leader],
    clients: streams,
    window: load.window,
    batch: 1,
    bytes: textBytes,
    patienceMs,
  };
  const writer = await LoadProcess.start(system.name, way.name, job);
  try {
    await pause(wanted.warmMs);
    await writer.mark();
    const cpuBefore = cpuMs(pidOf(leading));
    await pause(wanted.seconds * 1000);
    const seen = await untilAcknowledged(writer, wanted.messages ?? wanted.million);
    const cpu = ((cpuMs(pidOf(leading)) - cpuBefore) * 1000) / seen.acknowledged;
    const elections = Math.max(...(await electionsSeen(cluster)).map((count, i) => count - before[i]!));
    const atLeader = peakMiB([leading]);
    const atFollower = peakMiB(cluster.nodes.filter((node) => node !== leading));

    const rows = rowsOf(load);
    book.add(rows.rate, system.name, perSecond(seen));
    book.add(rows.cpu, system.name, cpu);
    book.add(rows.leader, system.name, atLeader);
    book.add(rows.follower, system.name, atFollower);
    book.add(rows.elections, system.name, elections);
    const troubles = Object.entries({ ...seen.refused, lost: seen.lost }).filter(([, count]) => count > 0);
    say(
      [
        `    ${loadWords(load)}: ${words(perSecond(seen))}/s, p99 ${words(seen.latencyMs.p99)} ms`,
        `${cpu.toFixed(1)} µs per message at the leader`,
        `${words(atLeader)} MiB, followers ${words(atFollower)}`,
        `elections ${elections}`,
        ...troubles.map(([why, count]) => `${words(count)} ${why}`),
      ].join('; '),
    );
  } finally {
    await writer.end();
  }
}

export const keyed: Scenario = {
  name: 'keyed',
  words: `${streams} streams with and without an Idempotency-Key per message: throughput, CPU, memory, elections`,
  isLong: true,
  systems: [ours],
  runsOf: ({ runs }) => {
    const turns = times(runs).flatMap(() => loads);
    return turns.map(
      (load, i): Run =>
        async (stage) => {
          await measure(stage, load);
          if (i < turns.length - 1) return;
          stage.book.verdicts.push(keptTheLead(stage.book.measured(), stage.system.name));
        },
    );
  },
};
