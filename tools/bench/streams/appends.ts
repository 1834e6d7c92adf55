/**
 * Append throughput on named streams, in alternating turns with the rivals (pairs.ts). All sides get the same load and warm-up.
 * Afterwards each side's data is read back, and must hold at least what was acknowledged.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { RealCluster } from '../../../test/support/realCluster.ts';
import { median } from '../book.ts';
import type { LoadStats } from '../engine.ts';
import { ours, startOurs } from '../ours.ts';
import { VerdictBuilder } from '../own.ts';
import { pairsIn, statsByTurns } from '../pairs.ts';
import { countSwaps } from '../peers/etcd.ts';
import { countOnSubjects } from '../peers/nats.ts';
import { systemOf } from '../registry.ts';
import { perSecond, type Stage, textBytes, times, words } from '../stage.ts';
import { type Endpoint, type Running, textOf } from '../systems.ts';
import { createStreams, forEach, listStreams, readTexts } from './calls.ts';
import { accountsPrefix, roomOf } from './ways.ts';

const load = { clients: 64, window: 1, batch: 1 };

interface Contender {
  /** Identifies its figures, whatever the sizes. */
  readonly id: string;
  readonly name: string;
  readonly system: string;
  readonly way: string;
  /** Runs this earlier release of our log, in a cluster of its own. */
  readonly release?: string;
  /** The throughput that the first contender aims for, as a multiple of this one's. */
  readonly aim?: number;
  prepare?(at: Endpoint): Promise<void>;
  /** Counts the stored messages. Throws if their contents are wrong. */
  count(at: Endpoint): Promise<number>;
}

/** Reads the streams, and checks each message against the number that `expected` returns for it. */
async function countIn(
  at: Endpoint,
  names: readonly string[],
  expected: (stream: number, position: number) => number,
): Promise<number> {
  let count = 0;
  await forEach([...names.entries()], async ([stream, name]) => {
    const texts = await readTexts(at, name);
    const wrong = texts.findIndex((text, position) => text !== textOf(expected(stream, position), textBytes));
    if (wrong >= 0) throw new Error(`message ${wrong} of ${name} is wrong: ${texts[wrong]}`);
    count += texts.length;
  });
  return count;
}

const failuresIn = (turns: readonly LoadStats[]): string[] => [
  ...new Set(turns.flatMap(({ refused, lost }) => [...Object.keys(refused), ...(lost > 0 ? ['no response'] : [])])),
];

async function contest(stage: Stage, scenario: string, all: readonly Contender[], streams?: number): Promise<void> {
  const { book, wanted, say } = stage;
  const judge = new VerdictBuilder();
  const rivals: Running[] = [];
  const start = async ({ system, release }: Contender): Promise<Running | undefined> => {
    if (release !== undefined) {
      const useRelease = ({ nodes }: RealCluster): void => {
        for (const node of nodes) node.release = release;
      };
      rivals.push(await startOurs(stage.folder, {}, undefined, useRelease));
      return rivals.at(-1);
    }
    if (system === ours.name) return stage.running;
    const hasRivals = wanted.systems.some((name) => name !== ours.name);
    const missing = hasRivals ? systemOf(system).missing() : 'only this log was selected';
    if (missing !== null) return void judge.tell(`not compared with ${system}: ${missing}`);
    const folder = join(stage.folder, system);
    mkdirSync(folder, { recursive: true });
    rivals.push(await systemOf(system).start(folder));
    return rivals.at(-1);
  };
  try {
    const sides = [];
    for (const contender of all) {
      const running = await start(contender);
      if (!running) continue;
      const at = { ...(await running.endpoints()).leader, ...(streams && { more: { streams: `${streams}` } }) };
      await contender.prepare?.(at);
      sides.push({ ...contender, at, load });
    }
    const turns = await statsByTurns(sides, pairsIn(wanted), 3 * wanted.warmMs);
    const rates = turns.map((each) => each.map(perSecond));
    for (const [i, { id, name, system, at, aim, count }] of sides.entries()) {
      const row = { id: `${scenario} ${id}`, scenario, words: `${load.clients} clients: ${name}` };
      for (const rate of rates[i]!) book.add({ ...row, unit: 'messages/s', best: 'high' }, ours.name, rate);
      const [stored, acknowledged] = [await count(at), turns[i]!.at(-1)!.totalAcknowledged];
      const summary = `${words(acknowledged)} acknowledged, ${words(stored)} stored`;
      say(`    ${row.words}: ${words(median(rates[i]!))}/s; ${summary}`);
      if (stored < acknowledged) throw new Error(`${name}: ${summary}`);
      if (median(rates[i]!) === 0) judge.look(false, `${name}: no write was acknowledged in most turns`);
      const failures = failuresIn(turns[i]!);
      const failed = `${name}: some writes failed (${failures.join(', ')})`;
      if (failures.length > 0 && system === ours.name) judge.look(false, failed);
      else if (failures.length > 0) judge.tell(failed);
      if (aim === undefined) continue;
      const ratio = median(rates[0]!.map((rate, turn) => rate / rates[i]![turn]!));
      judge.aim(id, ratio, { least: aim }, `${sides[0]!.name}: ${ratio.toFixed(2)} times ${name}, target ${aim}`);
    }
  } finally {
    for (const running of rivals) await running.stop();
  }
  book.verdicts.push(judge.verdict(scenario, ours.name));
}

export const streamAppends = {
  name: 'stream-appends',
  words: '64 clients append to 1,000 streams, beside POST /, NATS JetStream and the reference server',
  isLong: true,
  systems: [ours],
  run: (stage: Stage): Promise<void> => {
    const streams = stage.wanted.streams ?? 1_000;
    const names = times(streams).map(roomOf);
    const protocol = {
      way: 'streams',
      prepare: (at: Endpoint) => createStreams(at, names),
      count: (at: Endpoint) => countIn(at, names, (stream) => stream),
    };
    const contenders: Contender[] = [
      { id: 'streams', name: `appends to ${words(streams)} streams`, system: 'ours', ...protocol },
      { id: 'post', name: 'POST /', system: 'ours', way: 'http', aim: 0.8, count: ours.readAll },
      { id: 'nats', name: 'NATS JetStream', system: 'nats', way: 'subjects', aim: 1, count: countOnSubjects },
      { id: 'reference', name: 'the reference server', system: 'reference', aim: 1, ...protocol },
    ];
    return contest(stage, 'stream-appends', contenders, streams);
  },
};

const countInAccounts = async (at: Endpoint): Promise<number> =>
  countIn(at, await listStreams(at, accountsPrefix), (_, position) => position);

export const streamConditional = {
  name: 'stream-conditional',
  words: "64 clients make conditional appends to their own streams, beside etcd's compare-and-swap",
  isLong: true,
  systems: [ours],
  run: (stage: Stage): Promise<void> =>
    contest(stage, 'stream-conditional', [
      { id: 'conditional', name: 'conditional appends', system: 'ours', way: 'conditional', count: countInAccounts },
      { id: 'etcd', name: "etcd's compare-and-swap", system: 'etcd', way: 'swap', aim: 3, count: countSwaps },
    ]),
};

const lastWithoutStreams = '0.7.1';

export const postBesideRelease = {
  name: 'post',
  words: `64 clients use POST /, beside release ${lastWithoutStreams}, the last one without streams`,
  isLong: true,
  systems: [ours],
  run: (stage: Stage): Promise<void> => {
    const post = { system: 'ours', way: 'http', count: ours.readAll };
    return contest(stage, 'post', [
      { id: 'post', name: 'POST /', ...post },
      // The aim is to be no slower. Two equal clusters would miss a target of exactly 1 in half of all runs.
      { id: 'release', name: `POST / in ${lastWithoutStreams}`, ...post, release: lastWithoutStreams, aim: 0.95 },
    ]);
  },
};
