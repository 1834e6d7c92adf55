/**
 * Checks the performance targets by comparing this log with other systems and with the machine's limits, in alternating turns
 * (pairs.ts). All systems run at once, but only one is under load at a time.
 *
 * Each ratio is also computed for the bare quorums (bareQuorum.ts), which show the cost of sockets and disks alone. They batch
 * writes only while their disk is busy, so a real log can beat them when there are several clients.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { median } from './book.ts';
import { LoadProcess } from './load.ts';
import { ours } from './ours.ts';
import { VerdictBuilder } from './own.ts';
import { byTurns, inTurns, pairsIn, type Side, turnMs } from './pairs.ts';
import { systemOf } from './registry.ts';
import { peakTries } from './scenarios.ts';
import { restMs, type Stage, textBytes, words } from './stage.ts';
import type { Endpoint, Running } from './systems.ts';

const bare = ['quorum', 'quorum-ws'];
/** The endpoints of each system, by its name. */
type Places = ReadonlyMap<string, { readonly leader: Endpoint; readonly others: readonly Endpoint[] }>;
/** Each side's result in each turn. */
type Found = ReadonlyMap<string, readonly number[]>;
type Aim = readonly [side: string, beside: string, least: number];

const ofDisks: Aim = ['ours', 'quorum', 0.85];
const ofRedis: Aim = ['ours', 'redis', 1.2];
/** The targets for each number of clients. */
const closedLoops: ReadonlyMap<number, readonly Aim[]> = new Map([
  [256, [ofDisks, ofRedis]],
  [64, [ofDisks, ofRedis, ['ours over HTTP', 'ours', 0.9]]],
  [16, [ofDisks]],
  [1, [ofDisks, ['ours', 'etcd', 2]]],
]);
const deliveryMs = 0.8;

const singleWayOf = (system: string): string => systemOf(system).ways.findLast(({ isSingle }) => isSingle)!.name;

class Contest {
  readonly judge = new VerdictBuilder();
  readonly #stage: Stage;
  readonly #places: Places;

  constructor(stage: Stage, places: Places) {
    this.#stage = stage;
    this.#places = places;
  }

  /** Code that runs once per batch is only optimized after thousands of batches. A few clients produce that many fastest. */
  async warmUp(): Promise<void> {
    const load = { clients: 4, window: 1, batch: 1 };
    const sides = [...this.#places.keys()].map((name) => this.#side(name, singleWayOf(name), load));
    await byTurns([this.#side('ours', 'http', load), ...sides], 0, 3 * this.#stage.wanted.warmMs);
  }

  async closedLoop(clients: number, aims: readonly Aim[]): Promise<void> {
    const load = { clients, window: 1, batch: 1 };
    const sides = new Map<string, Side>();
    for (const name of [...aims.flat().filter((part) => typeof part === 'string'), ...bare]) {
      if (name === 'ours over HTTP') sides.set(name, this.#side('ours', 'http', load));
      else if (this.#places.has(name)) sides.set(name, this.#side(name, singleWayOf(name), load));
    }
    await this.#compare(`${clients} client${clients === 1 ? '' : 's'}`, sides, aims);
  }

  /** Compares peak throughput, with each system under the load that suits it best. */
  async peak(): Promise<void> {
    const sides = new Map<string, Side>();
    for (const name of ['ours', 'redis'].filter((one) => this.#places.has(one))) {
      const tries = peakTries(systemOf(name), textBytes).map(({ way, load }) => this.#side(name, way.name, load));
      const rates = (await byTurns(tries, 3, this.#stage.wanted.tryMs / 2)).map(median);
      sides.set(name, tries[rates.indexOf(Math.max(...rates))]!);
    }
    await this.#compare('pipelines and batches', sides, [['ours', 'redis', 4]]);
  }

  async keys(): Promise<void> {
    const load = { clients: 8, window: 512, batch: 1 };
    const sides = new Map([
      ['with keys', this.#side('ours', 'session', load)],
      ['without', this.#side('ours', 'socket', load)],
    ]);
    await this.#compare('8 streams', sides, [['with keys', 'without', 1 / 1.5]]);
  }

  async delivery(): Promise<void> {
    const { wanted } = this.#stage;
    const sides = [...this.#places].map(([name, at]) => ({ name, at, load: new LoadProcess() }));
    const turn = async ({ name, at, load }: (typeof sides)[number], ms = turnMs, pauseMs = restMs): Promise<number> => {
      const job = { writeAt: at.leader, readAt: at.others[0] ?? at.leader, bytes: textBytes, ms, pauseMs };
      return (await load.deliver(name, singleWayOf(name), job)).latencyMs.p50;
    };
    try {
      for (const side of sides) await turn(side, wanted.warmMs, 0);
      const took = await inTurns(sides, pairsIn(wanted), turn);
      const found = new Map(sides.map(({ name }, i) => [name, took[i]!]));
      this.#note('delivery, p50', found, 'ms');
      const all = [...found].map(([name, each]) => `${name} ${median(each).toFixed(2)}`).join(', ');
      this.judge.look(median(found.get('ours')!) <= deliveryMs, `delivery in ms: ${all}; target ${deliveryMs}`);
    } finally {
      for (const { load } of sides) await load.end();
    }
  }

  #side(system: string, way: string, load: Side['load']): Side {
    return { system, way, load, at: this.#places.get(system)!.leader };
  }

  async #compare(what: string, sides: ReadonlyMap<string, Side>, aims: readonly Aim[]): Promise<void> {
    const { wanted } = this.#stage;
    const rates = await byTurns([...sides.values()], pairsIn(wanted), wanted.warmMs);
    const found = new Map([...sides.keys()].map((name, i) => [name, rates[i]!]));
    this.#note(what, found, 'messages/s');
    for (const [side, beside, least] of aims) {
      const others = found.get(beside);
      if (!others) continue;
      const ratioOf = (name: string): number => median(found.get(name)!.map((rate, turn) => rate / others[turn]!));
      const limits = bare.filter((name) => side === 'ours' && name !== beside && found.has(name));
      const all = [side, ...limits].map((name) => `${name} ${ratioOf(name).toFixed(2)}`).join(', ');
      this.judge.look(ratioOf(side) >= least, `${what}, relative to ${beside}: ${all}; target ${least.toFixed(2)}`);
    }
  }

  #note(what: string, found: Found, unit: 'messages/s' | 'ms'): void {
    const { book, system, say } = this.#stage;
    for (const [name, samples] of found) {
      const row = { id: `aims ${what} ${name}`, scenario: 'aims', words: `${what}: ${name}`, unit };
      for (const sample of samples) book.add({ ...row, best: unit === 'ms' ? 'low' : 'high' }, system.name, sample);
      say(`    ${row.words} ${unit === 'ms' ? median(samples).toFixed(2) : words(median(samples))} ${unit}`);
    }
  }
}

async function run(stage: Stage): Promise<void> {
  const started: Running[] = [];
  const places = new Map([['ours', await stage.running.endpoints()]]);
  const contest = new Contest(stage, places);
  try {
    for (const system of [...bare, 'etcd', 'redis'].map(systemOf)) {
      const missing = system.missing();
      if (missing !== null) {
        contest.judge.tell(`not compared with ${system.name}: ${missing}`);
        continue;
      }
      const folder = join(stage.folder, system.name);
      mkdirSync(folder, { recursive: true });
      const running = await system.start(folder);
      started.push(running);
      places.set(system.name, await running.endpoints());
    }
    await contest.warmUp();
    for (const [clients, aims] of closedLoops) await contest.closedLoop(clients, aims);
    await contest.delivery();
    // These run last, because they leave the disk with a lot of work to do.
    await contest.keys();
    await contest.peak();
  } finally {
    for (const running of started) await running.stop();
  }
  stage.book.verdicts.push(contest.judge.verdict('aims', stage.system.name));
}

export const aims = {
  name: 'aims',
  words: 'checks the speed targets in alternating runs with etcd, Redis and a bare disk quorum',
  isLong: true,
  systems: [ours],
  run,
};
