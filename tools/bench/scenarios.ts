/**
 * The short scenarios. Each starts a system in an empty folder, measures it and stops it. The long ones are in longScenarios.ts.
 */
import type { Row } from './book.ts';
import type { EngineJob } from './engine.ts';
import { bareServers, groupCommits } from './limits.ts';
import { LoadProcess } from './load.ts';
import {
  delivered,
  measured,
  pause,
  perSecond,
  restMs,
  type Scenario,
  type Stage,
  textBytes,
  times,
  warmed,
  warmUp,
  words,
} from './stage.ts';
import type { Endpoint, Load, System, WritePath } from './systems.ts';
import { bytesIn, residentMiB } from './usage.ts';

export const bigTextBytes = 1024;

/** A write path's label in a row. HTTP gets its own row, because no HTTP server is as fast as a bare socket. */
const overWords = ({ name }: WritePath): { readonly id: string; readonly words: string } =>
  name === 'http' ? { id: 'http', words: 'over HTTP' } : { id: 'socket', words: 'over a socket' };

// ----------------------------------------------------------------------------------- one message in flight per client

const singleRow = (clients: number, way: WritePath): Row => ({
  id: `single-${overWords(way).id}-${clients}`,
  scenario: 'single',
  words: `${clients} client${clients === 1 ? '' : 's'}, one message each, ${overWords(way).words}`,
  unit: 'messages/s',
  best: 'high',
});
const followerRow: Row = {
  id: 'single-follower-64',
  scenario: 'single',
  words: '64 clients, one message each, at a follower',
  unit: 'messages/s',
  best: 'high',
};

async function measureSingle(stage: Stage, row: Row, way: WritePath, clients: number, at: Endpoint): Promise<void> {
  const { system, book, wanted, say } = stage;
  for (const _ of times(wanted.runs)) {
    const load = { at: [at], clients, window: 1, batch: 1, bytes: textBytes };
    const seen = await measured(stage, way, load).catch((error: Error) => {
      // Record the failure and go on with the other measurements.
      book.failures.push({ scenario: row.scenario, system: system.name, words: `${row.words}: ${error.message}` });
      say(`    ${row.words}: ${error.message}`);
    });
    if (!seen) return;
    book.add(row, system.name, perSecond(seen));
    const { p50, p99 } = seen.latencyMs;
    say(`    ${row.words}: ${words(perSecond(seen))}/s, p50 ${p50.toFixed(2)} ms, p99 ${p99.toFixed(2)} ms`);
  }
}

const single: Scenario = {
  name: 'single',
  words:
    'closed loop of 1, 16, 64 and 256 clients, each with one 100 B message in flight; also 64 clients at a follower',
  unfit: () => null,
  run: async (stage) => {
    const { leader, others } = await stage.running.endpoints();
    const ways = stage.system.ways.filter(({ isSingle }) => isSingle);
    for (const way of ways) {
      await measured(
        stage,
        way,
        { at: [leader], clients: 64, window: 1, batch: 1, bytes: textBytes },
        stage.wanted.warmMs,
      );
      for (const clients of stage.wanted.clients)
        await measureSingle(stage, singleRow(clients, way), way, clients, leader);
    }
    const [follower] = others;
    if (follower && ways[0] && !stage.system.isLeaderOnly)
      await measureSingle(stage, followerRow, ways[0], 64, follower);
  },
};

// ------------------------------------------------------------------------------------------------- batches and peaks

const batches: Scenario = {
  name: 'batches',
  words: 'requests of 16, 64 and 512 messages, 100 B and 1 KiB, 8 clients',
  unfit: ({ ways }) => (ways.some(({ isBatched }) => isBatched) ? null : 'does not support batches'),
  run: async (stage) => {
    const { system, running, book, wanted, say } = stage;
    const { leader } = await running.endpoints();
    for (const way of system.ways.filter(({ isBatched }) => isBatched)) {
      const shape = { at: [leader], clients: 8, window: 1 };
      await measured(stage, way, { ...shape, batch: 16, bytes: textBytes }, wanted.warmMs);
      for (const bytes of [textBytes, bigTextBytes]) {
        for (const batch of [16, 64, 512]) {
          const row: Row = {
            id: `batch-${batch}-${bytes}`,
            scenario: 'batches',
            words: `requests of ${batch} messages of ${bytes} B, 8 clients`,
            unit: 'messages/s',
            best: 'high',
          };
          for (const _ of times(wanted.runs)) {
            const seen = await measured(stage, way, { ...shape, batch, bytes });
            book.add(row, system.name, perSecond(seen));
            say(`    ${row.words}: ${words(perSecond(seen))}/s`);
          }
        }
      }
    }
  },
};

export const loadWords = (way: WritePath, { clients, window, batch }: Load): string =>
  `${way.name}: ${clients} clients x ${window} in flight x ${batch} per request`;

/** Tries each load briefly, then measures the best one. */
async function measurePeak(
  stage: Stage,
  row: Row,
  bytes: number,
  tries: readonly { readonly way: WritePath; readonly load: Load }[],
): Promise<void> {
  const { system, running, book, wanted, say } = stage;
  const { leader } = await running.endpoints();
  let best: { readonly way: WritePath; readonly load: Load; readonly rate: number } | undefined;
  for (const { way, load } of tries) {
    const rate = perSecond(await measured(stage, way, { ...load, at: [leader], bytes }, wanted.tryMs));
    say(`    ${row.words}: tried ${loadWords(way, load)}: ${words(rate)}/s`);
    if (best === undefined || rate > best.rate) best = { way, load, rate };
  }
  if (!best) return;
  const { way, load } = best;
  for (const _ of times(wanted.runs)) {
    const rate = perSecond(await measured(stage, way, { ...load, at: [leader], bytes }));
    book.add(row, system.name, rate, loadWords(way, load));
    say(`    ${row.words}: ${words(rate)}/s`);
  }
}

export const peakTries = ({ ways }: System, bytes: number) =>
  ways.flatMap((way) => way.peaks(bytes).map((load) => ({ way, load })));

const peaks: Scenario = {
  name: 'peaks',
  words: 'peak throughput for 100 B and 1 KiB, with pipelined single messages and with the fastest method',
  unfit: (system) => (peakTries(system, textBytes).length > 0 ? null : 'has no peak loads to try'),
  run: async (stage) => {
    for (const bytes of [textBytes, bigTextBytes]) {
      const all = peakTries(stage.system, bytes);
      const pipelined = all.filter(({ load }) => load.batch === 1);
      const about = { scenario: 'peaks', unit: 'messages/s', best: 'high' } as const;
      const size = bytes === textBytes ? '100 B' : '1 KiB';
      await measurePeak(
        stage,
        { ...about, id: `pipelined-${bytes}`, words: `pipelined single messages, ${size}` },
        bytes,
        pipelined,
      );
      await measurePeak(
        stage,
        { ...about, id: `peak-${bytes}`, words: `batched or pipelined peak, ${size}` },
        bytes,
        all,
      );
    }
  },
};

// ---------------------------------------------------------------------------------------------------------- delivery

const delivery: Scenario = {
  name: 'delivery',
  words: 'the time from a write at one node until a live reader at another node receives it',
  unfit: ({ tail }) => (tail ? null : 'does not support live reads'),
  run: async (stage) => {
    const { system, book, wanted, say } = stage;
    // Each system uses its own protocol, as it does for single messages.
    const way = system.ways.findLast(({ isSingle }) => isSingle);
    if (!way) return;
    await warmed(stage, way);
    for (const _ of times(wanted.runs)) {
      const { latencyMs } = await delivered(stage, way, { ms: wanted.seconds * 1000, pauseMs: restMs });
      for (const part of ['p50', 'p95', 'p99'] as const) {
        const row: Row = {
          id: `delivery-${part}`,
          scenario: 'delivery',
          words: `delivery to a reader at another node, ${part}`,
          unit: 'ms',
          best: 'low',
        };
        book.add(row, system.name, latencyMs[part]);
      }
      const { p50, p95, p99 } = latencyMs;
      say(`    p50 ${p50.toFixed(2)} ms, p95 ${p95.toFixed(2)} ms, p99 ${p99.toFixed(2)} ms`);
    }
  },
};

// ---------------------------------------------------------------------------------------------------------- failover

const gapRow = (id: string, text: string): Row => ({ id, scenario: 'failover', words: text, unit: 'ms', best: 'low' });
const crashRow = gapRow('failover', 'kill -9 of the leader: longest gap in acknowledged writes');
const returnRow = gapRow('handover', 'the old leader returns (and leads again): longest gap');
/** How long to keep measuring after the leader is killed and after it returns. This covers any leader change that follows. */
const afterMs = 3_000;

/** Waits up to a minute for a new acknowledgement. Writes that were acknowledged before the crash do not count. */
async function acknowledging(load: LoadProcess): Promise<void> {
  const { acknowledged } = await load.look();
  for (let seen = await load.look(); seen.acknowledged === acknowledged && seen.ms < 60_000; seen = await load.look())
    await pause(100);
}

const failover: Scenario = {
  name: 'failover',
  words: 'the leader is killed under steady load, and comes back: longest gap in acknowledged writes',
  unfit: () => null,
  run: async (stage) => {
    const { system, running, book, wanted, say } = stage;
    const { crashLeader, mend } = running;
    const way = system.ways.find(({ isSingle }) => isSingle);
    if (!crashLeader || !mend || !way) return;
    await warmUp(stage, way);
    const { leader, others } = await running.endpoints();
    const job: EngineJob = { at: [leader, ...others], clients: 9, window: 8, batch: 1, bytes: textBytes, rate: 1_000 };
    const load = await LoadProcess.start(system.name, way.name, job);
    try {
      await pause(2_000);
      for (const _ of times(Math.max(wanted.runs, wanted.rounds))) {
        await load.mark();
        await crashLeader();
        await pause(afterMs);
        await acknowledging(load);
        const crash = await load.look();
        await load.mark();
        await mend();
        await pause(afterMs);
        await acknowledging(load);
        const back = await load.look();
        book.add(crashRow, system.name, crash.longestGapMs);
        book.add(returnRow, system.name, back.longestGapMs);
        say(`    gap ${words(crash.longestGapMs)} ms after kill -9, ${words(back.longestGapMs)} ms when it came back`);
      }
    } finally {
      await load.end();
    }
  },
};

// ------------------------------------------------------------------------------------------------- a million messages

const short = (count: number): string =>
  count % 1_000_000 === 0 ? `${count / 1_000_000} M` : count % 1_000 === 0 ? `${count / 1_000},000` : `${count}`;

const million: Scenario = {
  name: 'million',
  words: 'a million messages of 100 B: memory, disk, reading the whole log, restarting',
  unfit: (system) => (peakTries(system, textBytes).length > 0 ? null : 'has no fast way to write'),
  run: async ({ system, running, book, wanted, say }) => {
    const count = wanted.messages ?? wanted.million;
    const row = (id: string, text: string, unit: string, best: Row['best'] = 'low'): Row => ({
      id,
      scenario: 'million',
      words: text,
      unit,
      best,
    });
    const { leader } = await running.endpoints();
    const tries = peakTries(system, textBytes);
    const { way, load } = tries.find((each) => each.load.batch > 1) ?? tries[0]!;
    const before = await Promise.all(running.folders.map(bytesIn));
    const writer = await LoadProcess.start(system.name, way.name, {
      ...load,
      at: [leader],
      bytes: textBytes,
      messages: count,
    });
    const written = await writer.finished().finally(() => writer.end());
    say(`    ${short(count)} messages in ${(written.ms / 1000).toFixed(1)} s`);
    await pause(2_000);
    for (const { pid } of running.processes())
      book.add(
        row('memory', `resident memory of a node after ${short(count)} messages`, 'MiB'),
        system.name,
        residentMiB(pid),
      );
    const after = await Promise.all(running.folders.map(bytesIn));
    for (const [i, bytes] of after.entries())
      book.add(
        row('disk', 'disk use per 100 B message on one node', 'bytes'),
        system.name,
        (bytes - before[i]!) / count,
      );
    say(
      `    memory ${running
        .processes()
        .map(({ pid }) => residentMiB(pid).toFixed(0))
        .join(', ')} MiB`,
    );
    if (system.readAll) {
      const warmer = new LoadProcess();
      await warmer.read(system.name, leader).finally(() => warmer.end());
      for (const _ of times(wanted.runs)) {
        const reader = new LoadProcess();
        const { messages, ms } = await reader.read(system.name, leader).finally(() => reader.end());
        if (messages < count) throw new Error(`reading the whole log returned ${messages} of ${count} messages`);
        book.add(
          row('read', 'catch-up read of the whole log', 'messages/s', 'high'),
          system.name,
          (messages * 1000) / ms,
        );
        say(`    read ${words((messages * 1000) / ms)}/s`);
      }
    }
    if (running.reopen) {
      for (const _ of times(wanted.runs)) {
        const ms = await running.reopen();
        book.add(
          row('restart', `restart of all nodes with ${short(count)} messages: time to the first write`, 'ms'),
          system.name,
          ms,
        );
        say(`    restarted in ${words(ms)} ms`);
      }
    }
  },
};

// ------------------------------------------------------------------------------------------------------------ limits

/** Measures the limits of the machine. This runs once, whichever systems are selected. */
export const limits = {
  name: 'limits',
  words: 'bare node:http, bare Koa, a TCP echo, a disk quorum without a log, and group commit on one disk',
  systems: bareServers,
  names: [...bareServers.map(({ name }) => name), 'disk'],
  runServer: async (stage: Stage): Promise<void> => {
    const way = stage.system.ways[0]!;
    const { leader } = await stage.running.endpoints();
    const warm = { at: [leader], clients: 64, window: 1, batch: 1, bytes: textBytes };
    await measured(stage, way, warm, stage.wanted.warmMs);
    for (const clients of stage.wanted.clients)
      await measureSingle(stage, singleRow(clients, way), way, clients, leader);
  },
  runDisk: async ({ book, wanted, folder, say }: Pick<Stage, 'book' | 'wanted' | 'folder' | 'say'>): Promise<void> => {
    for (const batch of [1, 16, 64, 256]) {
      const row: Row = {
        id: `disk-${batch}`,
        scenario: 'limits',
        words: `one file, an fdatasync after ${batch === 1 ? 'every entry' : `every ${batch} entries`} of 100 B`,
        unit: 'entries/s',
        best: 'high',
      };
      for (const _ of times(wanted.runs)) {
        const rate = await groupCommits(folder, batch, textBytes, wanted.tryMs);
        book.add(row, 'disk', rate);
        say(`    ${row.words}: ${words(rate)}/s`);
      }
    }
  },
};

export const shortScenarios: readonly Scenario[] = [single, batches, peaks, delivery, failover, million];
