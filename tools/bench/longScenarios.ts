/**
 * Two long pass-or-fail scenarios. They apply only to this log, because they stop one of its nodes and read its metrics.
 *
 *   soak       writes ten million messages while a follower is down; the follower then catches up while writes continue
 *   overload   offers twice the node's capacity for a while, then measures how soon it recovers
 */
import type { RealCluster, RealNode } from '../../test/support/realCluster.ts';
import { type Row, rowMaker } from './book.ts';
import type { EngineJob, LoadStats } from './engine.ts';
import { LoadProcess } from './load.ts';
import { ours } from './ours.ts';
import { clusterOf, elections, untilAcknowledged, VerdictBuilder, wayCalled } from './own.ts';
import { measured, pause, perSecond, type Scenario, type Stage, textBytes, words } from './stage.ts';
import type { Load } from './systems.ts';
import { residentMiB } from './usage.ts';

const percent = (part: number): string => `${Math.round(part * 100)} %`;

const residents = (cluster: RealCluster): number[] =>
  cluster.nodes.filter(({ running }) => running).map(({ process }) => residentMiB(process?.pid ?? 0));

// -------------------------------------------------------------------------------------------------------------- soak

/** The soak runs at half of capacity, which leaves headroom for backlogs and for a follower that catches up. */
const soakPart = 0.5;
const soakLoad: Load = { clients: 4, window: 8, batch: 128 };
/** The minimum throughput ratio: of each tenth to the first, and during catch-up to before it. */
const leastPart = 2 / 3;
/** The allowed growth after the first fifth, while the heap and buffers settle. Keeping every message would take far more. */
const mostGrowthMiB = 64;
const mostMiB = 400;

interface Tenth {
  readonly rate: number;
  readonly p99: number;
  readonly resident: readonly number[];
}

/** Writes `count` messages, and returns the measurements for each tenth of them. */
async function soakIn(load: LoadProcess, cluster: RealCluster, count: number, say: Stage['say']): Promise<Tenth[]> {
  const tenths: Tenth[] = [];
  for (let i = 0; i < 10; i++) {
    await load.mark();
    const seen = await untilAcknowledged(load, count / 10);
    const tenth = { rate: perSecond(seen), p99: seen.latencyMs.p99, resident: residents(cluster) };
    tenths.push(tenth);
    const memory = tenth.resident.map((mib) => mib.toFixed(0)).join(', ');
    say(
      `    ${words(((i + 1) * count) / 10)} messages: ${words(tenth.rate)}/s, p99 ${tenth.p99.toFixed(1)} ms, memory ${memory} MiB`,
    );
  }
  return tenths;
}

/** Waits until a message that was just acknowledged reaches the follower within 100 ms. */
async function caughtUp(leader: RealNode, follower: RealNode, each: () => Promise<void>): Promise<void> {
  for (;;) {
    await each();
    if ((await follower.health())?.status === 200) {
      const { json } = await leader.post('is it there?');
      await pause(100);
      if ((await follower.call(`/messages/${json.id}`)).status === 200) return;
    }
    await pause(200);
  }
}

const soak: Scenario = {
  name: 'soak',
  words: 'ten million messages at a steady rate while a follower is down; it then catches up under load',
  isLong: true,
  systems: [ours],
  run: async (stage) => {
    const { system, running, wanted, book, say } = stage;
    const cluster = clusterOf(stage);
    const count = wanted.messages ?? 10_000_000;
    const { leader } = await running.endpoints();
    const leading = await cluster.leader();
    const away = cluster.nodes.find((node) => node !== leading)!;
    const way = wayCalled(system, 'http');
    const job: EngineJob = { ...soakLoad, at: [leader], bytes: textBytes };
    await measured(stage, way, job, wanted.warmMs);
    const capacity = perSecond(await measured(stage, way, job));
    const rate = Math.round(capacity * soakPart);
    say(`    capacity ${words(capacity)}/s; now writing ${words(rate)}/s without node ${away.id}`);
    await away.kill('SIGTERM');

    const judge = new VerdictBuilder();
    const load = await LoadProcess.start(system.name, way.name, { ...job, rate });
    try {
      const tenths = await soakIn(load, cluster, count, say);
      const [first, fifth, last] = [tenths[0]!, tenths[1]!, tenths[9]!];
      const slowest = Math.min(...tenths.map((tenth) => tenth.rate));
      judge.look(
        slowest >= first.rate * leastPart,
        `slowest tenth ${words(slowest)}/s, first tenth ${words(first.rate)}/s`,
      );
      const growth = Math.max(...last.resident.map((mib, i) => mib - fifth.resident[i]!));
      judge.look(
        growth <= mostGrowthMiB,
        `memory grew by ${growth.toFixed(0)} MiB over the last 80 % of ${words(count)} messages`,
      );

      await load.mark();
      away.start();
      const beganAt = performance.now();
      let peak = 0;
      await caughtUp(leading, away, async () => {
        peak = Math.max(peak, ...residents(cluster));
        if (performance.now() - beganAt > 600_000) throw new Error('the follower did not catch up within ten minutes');
      });
      const seconds = (performance.now() - beganAt) / 1000;
      const meanwhile = await load.look();
      judge.tell(`node ${away.id} caught up in ${seconds.toFixed(1)} s`);
      judge.look(
        perSecond(meanwhile) >= last.rate * leastPart,
        `meanwhile ${words(perSecond(meanwhile))}/s were acknowledged, ${percent(perSecond(meanwhile) / last.rate)} of the earlier rate; ` +
          `p99 ${meanwhile.latencyMs.p99.toFixed(1)} ms, before ${last.p99.toFixed(1)} ms`,
      );
      judge.look(peak <= mostMiB, `peak memory per node during catch-up was ${peak.toFixed(0)} MiB`);
      const row = rowMaker('soak')('soak-catchup', 'catch-up of a follower under load', 'messages/s', 'high');
      book.add(row, system.name, count / seconds);
      book.verdicts.push(
        judge.verdict('soak', system.name, {
          ratePerTenth: tenths.map((tenth) => tenth.rate),
          p99MsPerTenth: tenths.map(({ p99 }) => p99),
          memoryMiBPerTenth: tenths.map(({ resident }) => Math.max(...resident)),
        }),
      );
    } finally {
      await load.end();
    }
  },
};

// ---------------------------------------------------------------------------------------------------------- overload

/** Allows so many messages in flight that the node itself has to refuse some (admission control). */
const flood: Load = { clients: 256, window: 512, batch: 1 };
const floodFactor = 2;
/** Capacity must be measured on a warm node. A cold one handles only half as much, so twice that would be no overload. */
const leastCapacityMs = 3_000;
/** Enough messages in flight to saturate the node. */
const full: Load = { clients: 256, window: 4, batch: 1 };
/** Long enough to fill the node's write queue. */
const floodMs = 10_000;

const overload: Scenario = {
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

export const longScenarios: readonly Scenario[] = [soak, overload];
