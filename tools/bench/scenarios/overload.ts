/**
 * Offers twice the leader's capacity for a while, and then measures how soon its latency recovers. This applies only to this log,
 * because it reads the nodes' metrics.
 */
import { type Cluster, eachAlone, recordAlone, type Scenario } from '../engine/compare.ts';
import type { LoadStats } from '../engine/engine.ts';
import { LoadProcess } from '../engine/load.ts';
import { type Bench, fail, measured, pause, perSecond, textBytes, words } from '../engine/stage.ts';
import { residentMiB } from '../engine/usage.ts';
import { clusterOf, elections, ours } from '../systems/ours.ts';
import type { Load } from '../systems/systems.ts';

const way = 'http';
/** The share of its normal throughput that the leader must keep. */
const leastPercent = 200 / 3;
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

async function measure(stage: Bench & Cluster): Promise<void> {
  const { system, running, wanted, say } = stage;
  const cluster = clusterOf(running);
  const { leader } = await running.endpoints();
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
  const probe = await LoadProcess.start(system.name, way, { ...oneClient, patienceMs });
  const load = await LoadProcess.start(system.name, way, { ...at, ...flood, rate, patienceMs });
  const memory: number[] = [];
  let flooded: LoadStats;
  try {
    for (const until = performance.now() + ms; performance.now() < until; await pause(200))
      memory.push(Math.max(...running.processes().map(({ pid }) => residentMiB(pid))));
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

  const percent = (100 * perSecond(flooded)) / capacity;
  const refused = Object.values(flooded.refused).reduce((sum, count) => sum + count, 0);
  const peakMiB = Math.max(...memory);
  const held = (await elections(cluster)) - electionsBefore;
  const save = (id: string, text: string, unit: string, value: number) =>
    recordAlone(stage, { id, words: text, unit }, value);
  save('overload', 'throughput when offered twice the capacity', 'messages/s', perSecond(flooded));
  save('overload-percent', 'share of the capacity', '%', percent);
  save('overload-refused', 'refused requests', '', refused);
  save('overload-lost', 'unanswered requests', '', flooded.lost);
  save('overload-memory', 'peak memory of a node', 'MiB', peakMiB);
  save('overload-elections', 'elections', '', held);
  if (Number.isFinite(backMs)) save('overload-recovery', 'time until latency has recovered', 'ms', backMs);

  const faults = [
    !Number.isFinite(backMs) && 'the latency did not recover within a minute',
    percent < leastPercent && `the leader kept only ${words(percent)} % of its throughput`,
    peakMiB > mostMiB && `a node took more than ${mostMiB} MiB`,
    held > 0 && 'there was an election',
    flooded.lost > 0 && 'some requests got no response',
    ...Object.keys(flooded.refused).map((why) => !/^(429|503) .*with Retry-After$/.test(why) && `a refusal was ${why}`),
  ];
  for (const fault of faults) if (fault) fail(stage, ours.name, fault);
}

export const overload: Scenario = {
  name: 'overload',
  words: 'load at twice the capacity: throughput, refusals, memory, elections, and how soon latency recovers',
  minutes: 1,
  sides: [{ name: ours.name, system: ours }],
  contests: () => [eachAlone('overload', measure)],
};
