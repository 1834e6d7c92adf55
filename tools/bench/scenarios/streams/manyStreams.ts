/**
 * Measures what streams cost. One cluster grows to 100,000, a million and then all of them, and is compared with an empty one at each size.
 * Each stream has a name of 43 bytes and one message, and two groups start at their tails.
 *
 * All nodes restart together, and nothing prepares them for it. The first restart follows a kill -9 soon after the growth, so the nodes
 * have only what they stored in the background. The next ones follow a clean stop. The last one follows a trim, as with retention.
 *
 * A node's longest pause is measured during listings, the creation of a group, a checkpoint and a trim.
 */
import { until } from '../../../harness/waiting.ts';
import { median, type Row } from '../../engine/book.ts';
import { elections, VerdictBuilder } from '../../engine/own.ts';
import { inTurns, pause, type Stage, times, words } from '../../engine/stage.ts';
import { residentMiB } from '../../engine/usage.ts';
import { type OwnRunning, ours, startOurs } from '../../systems/ours.ts';
import { forEach, request } from '../../systems/streamCalls.ts';
import { pathOf } from '../../systems/streamWays.ts';
import type { Endpoint } from '../../systems/systems.ts';
import { ourShop } from '../shop/ourShop.ts';
import { Counter, inParallel, orderOf } from '../shop/shop.ts';

const scenario = 'stream-table';
const nameOf = (i: number): string =>
  `orders/${(Math.imul(i, 2654435761) >>> 0).toString(16).padStart(8, '0')}-0000-4000-8000-000000000000`;
const leaderOf = async (running: OwnRunning): Promise<Endpoint> => (await running.endpoints()).leader;
const memoryOf = (running: OwnRunning): number => Math.max(...running.processes().map(({ pid }) => residentMiB(pid)));

async function grow(at: Endpoint, from: number, to: number): Promise<void> {
  const create = (part: number): Promise<string> => {
    const first = from + 100 * part;
    const list = times(Math.min(100, to - first)).map((i) => `{"stream":"${nameOf(first + i)}","values":[${i}]}`);
    return request(at, 'POST', '/v1/append', `{"appends":[${list}]}`);
  };
  await forEach(times(Math.ceil((to - from) / 100)), create, 4);
}

/** The calls that go through the whole table. It leaves two groups behind. */
async function useAll(at: Endpoint, streams: number): Promise<void> {
  const listing = await fetch(`http://${at.host}:${at.port}/v1/streams?prefix=orders/&limit=${streams + 1}`);
  let listed = 0;
  for await (const piece of listing.body ?? [])
    for (let i = piece.indexOf(10); i >= 0; i = piece.indexOf(10, i + 1)) listed++;
  if (listed !== streams) throw new Error(`the node lists ${words(listed)} streams instead of ${words(streams)}`);
  for (const path of ['/v1/streams?delimiter=/', '/v1/streams?prefix=orders/&delimiter=/', '/metrics'])
    await request(at, 'GET', path);
  await request(at, 'PUT', '/v1/groups/all', '{"streams":"orders/*"}');
  const { lag } = JSON.parse(await request(at, 'GET', '/v1/groups/all'));
  if (lag !== streams) throw new Error(`a new group lags by ${words(lag)} messages instead of ${words(streams)}`);
  // The oldest streams may have been trimmed. Without an urgent one, the claim would first write a loss note for each of them.
  await request(at, 'POST', '/v1/append', '{"appends":[{"stream":"orders/urgent","values":[1],"priority":1}]}');
  await request(at, 'POST', '/v1/groups/all/claim', '{}');
  await request(at, 'DELETE', pathOf('orders/urgent'));
  await request(at, 'DELETE', '/v1/groups/all');
  for (const group of [`billing${streams}`, `shipping${streams}`])
    await request(at, 'PUT', `/v1/groups/${group}`, '{"streams":"orders/*","from":"now"}');
}

/** Trims the whole log, which writes a checkpoint of the table. */
async function trimAll(at: Endpoint): Promise<void> {
  await request(at, 'POST', '/', '{"message":"the old start"}');
  const { id } = JSON.parse(await request(at, 'POST', '/', '{"message":"the new start"}'));
  // The call gives up waiting before a long trim is done.
  const trim = () => request(at, 'PATCH', '/cluster', `{"first_id":${id}}`).catch(() => undefined);
  await until('the trim', trim, 300_000);
}

/** The longest that any node takes to answer a trivial request while `work` runs. */
async function longestPause({ cluster }: OwnRunning, work: Promise<void>): Promise<number> {
  let [isOver, longest] = [false, 0];
  const probes = cluster.nodes.map(async (node) => {
    for (; !isOver; await pause(10)) {
      const began = performance.now();
      await node.call('/health/live');
      longest = Math.max(longest, performance.now() - began);
    }
  });
  await Promise.all([work.finally(() => (isOver = true)), ...probes]);
  return longest;
}

let turns = 0;
async function rates(running: OwnRunning, count: number) {
  const shop = await ourShop([await leaderOf(running)]);
  const books = await shop.open(`many${++turns}`);
  const began = performance.now();
  await inParallel(64, count, (id) => books.place(orderOf(id)));
  const placed = performance.now();
  const jobs = new Counter();
  const billing = await books.bill(64, async () => jobs.add());
  await jobs.reach(count);
  await billing.invoiced(count);
  const billed = performance.now();
  await billing.stop();
  await books.remove();
  await shop.close();
  return { placing: (1000 * count) / (placed - began), billing: (1000 * count) / (billed - placed) };
}

async function restarts(running: OwnRunning, warmMs: number) {
  const startMs = await running.reopen!();
  await pause(warmMs);
  const memoryMiB = memoryOf(running);
  const [survivor] = (await running.endpoints()).others;
  const began = performance.now();
  await running.crashLeader!();
  await until('a write', () =>
    request(survivor!, 'POST', '/v1/append', '{"appends":[{"stream":"gap","values":[1]}]}').catch(() => undefined),
  );
  const gapMs = performance.now() - began;
  await running.mend!();
  return { startMs, memoryMiB, gapMs };
}

/** Half of the default `SUSPECT_MS`, after which a silent leader is suspected. */
const maxPauseMs = 125;

const figures = {
  memoryMiB: ['extra memory after a restart', 'MiB', { most: 250 }],
  startMs: ['extra start time after a clean stop', 'ms', { most: 3_000 }],
  killedStartMs: ['extra start time after kill -9', 'ms', { most: 3_000 }],
  trimmedStartMs: ['extra start time after a trim and a clean stop', 'ms', { most: 3_000 }],
  gapMs: ['gap when the leader is killed, as a share of the empty cluster', '%', { most: 150 }],
  placing: ['placing orders, as a share of the empty cluster', '%', { least: 80 }],
  billing: ['billing orders, as a share of the empty cluster', '%', { least: 80 }],
  pauseMs: ['longest pause in listings, a new group, a checkpoint and a trim', 'ms', { most: maxPauseMs }],
  growthPauseMs: ['longest pause while they are created at full speed', 'ms', { most: maxPauseMs }],
} as const;

async function run({ running, wanted, book, folder, say }: Stage): Promise<void> {
  const most = wanted.streams ?? 5_000_000;
  const sizes = [...[100_000, 1_000_000].filter((size) => size < most), most];
  const judge = new VerdictBuilder();
  const full = await startOurs(folder, { env: { MAX_STREAMS: `${2 * most + 100_000}` } });
  const both = [running as OwnRunning, full];
  try {
    for (const [i, streams] of sizes.entries()) {
      const growthPauseMs = await longestPause(full, grow(await leaderOf(full), sizes[i - 1] ?? 0, streams));
      say(`    ${words(streams)} streams have been created`);
      const pauseIn = async (what: string, work: (at: Endpoint) => Promise<void>): Promise<number> => {
        const electionsBefore = await elections(full.cluster);
        const ms = await longestPause(full, work(await leaderOf(full)));
        const isCalm = (await elections(full.cluster)) === electionsBefore;
        judge.look(isCalm, `${words(streams)} streams: no election during ${what}`);
        return ms;
      };
      const usePauseMs = await pauseIn('listings and new groups', (at) => useAll(at, streams));
      say(`    ${words(streams)} streams: ${words(memoryOf(full))} MiB before a restart`);
      // A restart would favour the full cluster's rates, because its replay warms up the compiler.
      for (const side of both) await rates(side, Math.ceil(4 * wanted.warmMs));
      const speeds = await inTurns(both, 3 * wanted.runs, (side) => rates(side, Math.ceil(2_000 * wanted.seconds)));
      // This is measured once, because a second kill would find nodes that have had time to store everything.
      const killed = await inTurns(both, 1, async (side) => ({ killedStartMs: await side.reopen!('SIGKILL') }));
      const costs = await inTurns(both, wanted.runs, (side) => restarts(side, wanted.warmMs));
      const pauseMs = Math.max(usePauseMs, await pauseIn('a trim', trimAll));
      const trimmed = await inTurns(both, 1, async (side) => ({ trimmedStartMs: await side.reopen!() }));
      const samples: readonly Partial<Record<keyof typeof figures, number>>[][] = [0, 1].map((side) => [
        ...[speeds, killed, costs, trimmed].flatMap((found): readonly object[] => found[side] ?? []),
        { pauseMs: side * pauseMs, growthPauseMs: side * growthPauseMs },
      ]);
      for (const key of Object.keys(figures) as (keyof typeof figures)[]) {
        const [name, unit, limit] = figures[key];
        const [empty = 0, own = 0] = samples.map((side) => median(side.flatMap((sample) => sample[key] ?? [])));
        const value = unit === '%' ? (100 * own) / empty : own - empty;
        const text = `${words(streams)} streams: ${name}`;
        const best: Row['best'] = 'most' in limit ? 'low' : 'high';
        book.add({ id: `${scenario} ${key} ${streams}`, scenario, words: text, unit, best }, ours.name, value);
        // The aims are set for a million streams.
        if (streams === Math.min(most, 1_000_000)) judge.aim(key, value, limit, `${text}: ${words(value)} ${unit}`);
      }
      for (const group of ['billing', 'shipping'])
        await request(await leaderOf(full), 'DELETE', `/v1/groups/${group}${streams}`);
    }
  } finally {
    await full.stop();
  }
  book.verdicts.push(judge.verdict(scenario, ours.name));
}

export const streamTable = {
  name: scenario,
  words: 'memory, start, failover, pauses and rates with 100,000, one million and five million streams',
  isLong: true,
  systems: [ours],
  run,
};
