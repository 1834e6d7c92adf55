/**
 * Offers twice the leader's capacity for a while, and then measures how soon its latency recovers. This applies only to this log,
 * because it reads the nodes' metrics.
 */
import type { ProcessCluster } from '../../harness/cluster.ts';
import type { Row } from '../engine/book.ts';
import type { LoadStats } from '../engine/engine.ts';
import { LoadProcess } from '../engine/load.ts';
import { clusterOf, elections, VerdictBuilder, wayCalled } from '../engine/own.ts';
import { measured, pause, perSecond, type Scenario, textBytes, words } from '../engine/stage.ts';
import { residentMiB } from '../engine/usage.ts';
import { ours } from '../systems/ours.ts';
import type { Load } from '../systems/systems.ts';

const percent = (part: number): string => `${Math.round(part * 100)} %`;

const residents = (cluster: ProcessCluster): number[] =>
  cluster.nodes.filter(({ running }) => running).map(({ process }) => residentMiB(process?.pid ?? 0));

/** The share of its normal throughput that the leader must keep. */
const leastPart = 2 / 3;
const mostMiB = 400;

/** Allows so many messages in flight that the node itself has to refuse some (admission control). */
const flood: Load = { clients: 256, window: 512, batch: 1 };
const floodFactor = 2;
/** Capacity must be measured on a warm node. A cold one handles only half as much, so twice that would be no overload. */
const leastCapacityMs = 3_000;
/** Enough messages in flight to saturate the node. */
const full: Load = { clients: 256, window: 4, batch: 1 };
/** Long enough to fill the node's write queue. */
const floodMs = 10_000;

export const overload: Scenario = {
  name: 'overload',
  words: 'load at twice the capacity: throughput, refusals, memory, elections, and how soon latency recovers',
  isLong: true,
  systems: [ours],
  run: async (stage) => {
    const { system, running, wanted, book, say } = stage;
    const cluster = clusterOf(stage);
    const { leader } = await running.endpoints();
    const way = wayCalled(system, 'http');
    const at = { at: [leader], bytes: textBytes };
    const capacityMs = Math.max(leastCapacityMs, wanted.seconds * 1000);
    await measured(stage, way, { ...at, ...full }, capacityMs);
    const capacity = perSecond(await measured(stage, way, { ...at, ...full }, capacityMs));
    const oneClient = { ...at, clients: 1, window: 1, batch: 1 };
    const calm = (await measured(stage, way, oneClient)).latencyMs.p50;
    const electionsBefore = await elections(cluster);
    say(`    capacity ${words(capacity)}/s; idle latency ${calm.toFixed(2)} ms`);

    const ms = Math.max(floodMs, wanted.seconds * 1000);
    const patienceMs = 60_000;
    const rate = capacity * floodFactor;
    const probe = await LoadProcess.start(system.name, way.name, { ...oneClient, patienceMs });
    const load = await LoadProcess.start(system.name, way.name, { ...at, ...flood, rate, patienceMs });
    const memory: number[] = [];
    let flooded: LoadStats;
    try {
      for (const until = performance.now() + ms; performance.now() < until; await pause(200))
        memory.push(Math.max(...residents(cluster)));
      flooded = await load.look();
    } finally {
      await load.end();
    }
    const endedAt = performance.now();
    let backMs = Number.POSITIVE_INFINITY;
    try {
      while (performance.now() - endedAt < 60_000 && !Number.isFinite(backMs)) {
        await probe.mark();
        await pause(100);
        const { latencyMs } = await probe.look();
        if (latencyMs.count >= 5 && latencyMs.p50 <= 2 * calm + 1) backMs = performance.now() - endedAt;
      }
    } finally {
      await probe.end();
    }

    const judge = new VerdictBuilder();
    const through = perSecond(flooded);
    judge.aim(
      'percent',
      (100 * through) / capacity,
      { least: 100 * leastPart },
      `${words(through)}/s acknowledged of ${words(rate)}/s offered, ${percent(through / capacity)} of capacity`,
    );
    const refusals = Object.entries(flooded.refused);
    judge.look(
      refusals.every(([why]) => /^(429|503) .*with Retry-After$/.test(why)) && flooded.lost === 0,
      `refused: ${refusals.map(([why, n]) => `${words(n)} by ${why}`).join(', ') || 'none'}; ${words(flooded.lost)} lost; ` +
        `${words(flooded.heldBack)} not sent, because their connection already had ${flood.window} in flight`,
    );
    const peak = Math.max(...memory);
    judge.aim('memory', peak, { most: mostMiB }, `peak memory per node was ${peak.toFixed(0)} MiB`);
    const held = (await elections(cluster)) - electionsBefore;
    judge.aim('elections', held, { most: 0 }, `${held} elections`);
    judge.look(Number.isFinite(backMs), `latency recovered ${words(backMs)} ms after the load ended`);
    const note = (id: string, text: string, unit: string, value: number, best: Row['best'] = 'low'): void =>
      book.add({ id, scenario: 'overload', words: text, unit, best }, system.name, value);
    note('overload', 'throughput when offered twice the capacity', 'messages/s', through, 'high');
    const refused = refusals.reduce((sum, [, count]) => sum + count, 0);
    note('overload-refused', 'refused requests', '', refused);
    note('overload-lost', 'unanswered requests', '', flooded.lost);
    if (Number.isFinite(backMs)) note('overload-recovery', 'time until latency has recovered', 'ms', backMs);
    book.verdicts.push(judge.verdict('overload', system.name, { memoryMiB: memory }));
  },
};
