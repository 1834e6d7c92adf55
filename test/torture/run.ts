/**
 * One torture run: clients work continuously while faults hit the cluster, alone or overlapping. At the end the history is
 * checked.
 *
 *   start, serve --> [ faults and a trim --> repaired: ready and serving again in bounded time --> pause ] ...
 *         --> clients stop --> read logs --> kill -9 all nodes, restart --> read logs again --> check
 *
 * These are checked in addition to the checkers' invariants H1, H2 …, and their ids appear in the output:
 *
 * T1. Every message that a node served at the end is still there after kill -9 of all nodes.
 * T2. After each fault, all nodes are ready and clients are served within `mendWithinMs`. This detects hangs, not slowness.
 * T3. A node exits only when it is asked to, or when a fault takes it down.
 * T4. The nodes' own counter of causality violations stays at 0.
 * T5. Every response is one that the API allows.
 * T6. Outside of faults, the gap between acknowledged writes never exceeds `silentMsMax`. This also only detects hangs.
 * T7. Whatever the library acknowledged in a stream, or reported as done without an id, is in the log. It is there in the order
 *     in which it was sent, except in a stream with a failed write.
 * T8. Every library call ends within its deadline, plus `lateMsMax` for a busy machine.
 * T9. Each kind of call to named streams has succeeded, and a conditional append has lost a race.
 * T10. Every job has exactly one ending, in its stream's order: a dead letter if it always fails, and otherwise a result.
 * T11. A job becomes a dead letter only after all its tries.
 * T12. The group's lag reaches 0 after the faults, and no stream waits longer than `waitMsMax` for a worker.
 * T13. At every point of the log, the accounts have the same sum and none is negative. Each transfer is there as it was reported.
 * T14. Every state that a replica of an account has shown is a state of that account in the log.
 * T15. Workers and tellers have achieved something, and have met kills, pauses, redeliveries, dead letters and overdrafts.
 * T16. The trim that runs beside each episode completes, and holds at every node after kill -9 of all nodes.
 *
 * A run with a sick node has shops (shops/shops.ts), whose checks go by the true time:
 *
 * T17. Every job and instance that was acknowledged gets its result, which every node stores once and keeps through kill -9.
 * T18. No timer, delay or schedule is early, and every schedule goes on after the faults.
 * T19. The work of a killed worker runs again, within two leases and a margin.
 * T20. After each fault of a sick node, the lead settles on the highest fit node.
 *
 * A run with churn (applications/churn.ts) makes the nodes compact:
 *
 * T21. Every node serves each acknowledged message that was written beside deleted ones, and no deleted stream comes back.
 * T22. Every node has rewritten a file.
 */

import { lastRelease } from '../../tools/harness/releases.ts';
import { judge } from '../history/checkers.ts';
import type { FaultWindow, FinalLogs, History, ShownMessage, Violation } from '../history/history.ts';
import { judgeStreams } from '../history/streamCheckers.ts';
import { now } from '../support/loadClient.ts';
import { pause, productionDefaults, RealCluster, type RealNode, until } from '../support/realCluster.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import {
  judgeAnswers,
  judgeCounters,
  judgeDeadlines,
  judgePromises,
  judgeRestart,
  judgeSilence,
  judgeStreamUse,
} from './accounts.ts';
import type { BankCounts } from './applications/bank.ts';
import type { JobCounts } from './applications/jobQueue.ts';
import { type Crowd, startCrowd } from './crowd.ts';
import type { Fault, Skipped } from './fault.ts';
import { countOf, isUsual, sickMsOf, type TortureOptions } from './options.ts';
import { type CallKind, type CallRecord, Recorder, streamWriteKinds } from './recorder.ts';
import { Rewrites } from './rewrites.ts';
import { judgeShops } from './shops/checks.ts';
import type { ShopHistory } from './shops/records.ts';
import { type Diagnosis, diagnosesIn, judgeLead } from './sick/lead.ts';
import { readAllStreams } from './streamUser.ts';
import { type Mark, type ObservedLeaderTerm, type Readiness, TortureWorld } from './tortureWorld.ts';
import { type TrimCounts, Trims } from './trims.ts';

/** One fault or several overlapping ones, up to the moment when the cluster serves again. */
export interface Episode {
  readonly words: readonly string[];
  readonly beganAt: number;
  readonly mendedAt: number;
  readonly readyAt: number;
}

export interface Torture {
  /** The Unix time from which the run's other times count. Those of `shops` and `diagnoses` are Unix times themselves. */
  readonly originAt: number;
  readonly beganAt: number;
  readonly endedAt: number;
  readonly history: History;
  readonly calls: readonly CallRecord[];
  readonly episodes: readonly Episode[];
  readonly marks: readonly Mark[];
  readonly reigns: readonly ObservedLeaderTerm[];
  readonly readiness: readonly Readiness[];
  readonly messages: number;
  readonly jobs: JobCounts | undefined;
  readonly bank: BankCounts | undefined;
  readonly trims: TrimCounts | undefined;
  /** How many files each node has rewritten, in a run with churn. */
  readonly rewrites: readonly number[] | undefined;
  readonly shops: ShopHistory | undefined;
  readonly diagnoses: readonly Diagnosis[];
  readonly skipped: readonly Skipped[];
  readonly violations: readonly Violation[];
}

const mendWithinMs = 60_000;
/** The time limit for a fault itself, which may have to wait for processes to exit. */
const breakWithinMs = 120_000;
/** With an archive, compaction waits for a whole chunk (R142), which the churn takes minutes to fill on a busy machine. */
const rewriteWithinMs = 300_000;
const servedAfterMend = 20;
const writeKinds: readonly CallKind[] = ['append', 'batch', 'libraryWrite'];

export async function torture(options: TortureOptions): Promise<Torture> {
  const { nodes, faults, release } = options;
  // The figures of a sick node are meant for production, so such a run has its settings and no needless proxies.
  const isOnlySick = faults.every(({ sickMs }) => sickMs !== undefined);
  const cluster = await RealCluster.plan(isOnlySick ? { nodes, env: productionDefaults } : { nodes, cables: true });
  for (const id of release?.at ?? []) cluster.node(id).release = release?.version;
  const run = new Run(options, cluster);
  try {
    return await run.run();
  } catch (error) {
    process.stderr.write(`\n${cluster.report()}\n`);
    throw error;
  } finally {
    await run.end();
  }
}

const within = <T>(ms: number, work: Promise<T>): Promise<T> =>
  new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`timed out after ${ms} ms`)), ms);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });

/** The reason that a node printed for exiting. */
const lastWords = ({ process }: RealNode): string => {
  const lines = process?.stderr.trim().split('\n') ?? [];
  return lines.find((line) => line.startsWith('node ')) ?? 'it printed no error';
};

class Run {
  readonly #options: TortureOptions;
  readonly #cluster: RealCluster;
  readonly #world: TortureWorld;
  readonly #recorder = new Recorder();
  readonly #random: SeededRandom;
  readonly #windows: FaultWindow[] = [];
  readonly #episodes: Episode[] = [];
  readonly #violations: Violation[] = [];
  readonly #faults: readonly Fault[];
  readonly #streamUsers: number;
  readonly #left: Fault[] = [];
  readonly #trims: Trims | undefined;
  #rounds = 0;
  #crowd: Crowd | undefined;
  #rewrites: Rewrites | undefined;

  constructor(options: TortureOptions, cluster: RealCluster) {
    this.#options = options;
    this.#cluster = cluster;
    this.#world = new TortureWorld(cluster);
    this.#random = new SeededRandom(options.seed);
    this.#streamUsers = countOf('streams', options);
    if (options.trims ?? isUsual(options)) this.#trims = new Trims(cluster, this.#recorder);
    for (const { name, needs } of options.faults) if (needs !== undefined) this.#world.skip(needs, name);
    this.#faults = options.faults.filter(({ needs }) => needs === undefined);
  }

  async run(): Promise<Torture> {
    for (const fault of this.#faults) await fault.prepare?.(this.#world);
    if (this.#options.releases === true) for (const node of this.#cluster.nodes) this.#mixReleases(node);
    this.#cluster.start();
    await this.#cluster.ready();
    const beganAt = now();
    // Polling less often disturbs the shops' times less. With default settings, no lead is handed back that quickly.
    this.#world.watch(sickMsOf(this.#faults) > 0 ? 400 : 100);
    const crowd = startCrowd(this.#options, this.#cluster.targets, this.#recorder, this.#random);
    this.#crowd = crowd;
    if (crowd.churn) this.#rewrites = new Rewrites(this.#cluster);
    await this.#torment(beganAt);
    if (this.#rewrites && !this.#isHung) this.#violations.push(...(await this.#rewrites.judge(rewriteWithinMs)));
    const stoppedAt = now();
    await crowd.stop();
    // The shops wait for their last results after the other clients have stopped. That silence is no outage.
    const endedAt = crowd.shops ? stoppedAt : now();
    for (const id of this.#cluster.ids) await this.#world.count(id);
    await this.#world.stopWatching();
    const history: History = { events: this.#recorder.events, faults: this.#windows };
    const calls = [...this.#recorder.calls]; // The final reads are not part of the load.
    const logs = await this.#finalLogs();
    // Without logs every check would fail, so report only the violations that were already found.
    if (logs.size > 0) {
      this.#violations.push(...judge(history, logs), ...judgePromises(this.#recorder.promises, logs));
      if (this.#streamUsers > 0)
        this.#violations.push(...judgeStreams(this.#recorder.streams), ...judgeStreamUse(calls));
    }
    const shops = crowd.shops?.history;
    if (shops) this.#violations.push(...judgeShops(shops));
    this.#violations.push(...judgeCounters(this.#world.causalityViolations));
    this.#violations.push(...judgeAnswers(this.#recorder.complaints));
    this.#violations.push(...judgeSilence(history, beganAt, endedAt));
    this.#violations.push(...judgeDeadlines(calls));
    return {
      originAt: Date.now() - now(),
      beganAt,
      endedAt,
      history,
      calls,
      episodes: this.#episodes,
      marks: this.#world.marks,
      reigns: this.#world.reigns,
      readiness: this.#world.readiness,
      messages: logs.values().next().value?.length ?? 0,
      jobs: crowd.jobs?.counts,
      bank: crowd.bank?.counts,
      trims: this.#trims?.counts,
      rewrites: this.#rewrites?.counts,
      shops,
      diagnoses: shops ? diagnosesIn(this.#cluster) : [],
      skipped: this.#world.skipped,
      violations: this.#violations,
    };
  }

  #mixReleases(node: RealNode): void {
    const random = this.#random.fork(`releases of ${node.id}`);
    const start = node.start.bind(node);
    node.start = () => {
      // A new cluster agrees on the newest format that all its nodes know, and that could lock the last release out.
      const isFounder = node.id === 1 && node.process === undefined;
      node.release = isFounder ? lastRelease : random.pick([undefined, lastRelease]);
      start();
    };
  }

  async end(): Promise<void> {
    await this.#rewrites?.stop();
    await this.#world.stopWatching();
    await this.#cluster.stop();
    this.#options.atEnd?.(this.#cluster, this.#violations);
    await this.#world.takeDown();
    await this.#cluster.end();
  }

  // ------------------------------------------------------------------------------------------------------- faults

  get #isHung(): boolean {
    return this.#violations.some(({ invariant }) => invariant === 'T2' || invariant === 'T16');
  }

  async #torment(beganAt: number): Promise<void> {
    const { length } = this.#options;
    const isOver = (number: number): boolean => {
      if ('episodes' in length) return number === length.episodes;
      return (
        now() - beganAt > ('minutes' in length ? length.minutes * 60_000 : (length.orMs ?? Number.POSITIVE_INFINITY))
      );
    };
    await this.#serving();
    await this.#stayHealthy();
    for (let number = 0; !this.#isHung && !isOver(number); number++) {
      const random = this.#random.fork(`episode ${number}`);
      const fault = this.#next();
      if (fault === undefined) break;
      await this.#episode(fault, random);
      if (random.chance(0.6)) await pause(random.between(0, this.#options.calmMs ?? 1_500));
    }
    const done = new Set(this.#windows.map(({ name }) => name));
    for (const { name } of this.#faults)
      if (!done.has(name)) this.#world.skip('the run ended first; a longer run includes them', name);
  }

  /** Lets the shops measure a healthy cluster, in which the highest node leads. */
  async #stayHealthy(): Promise<void> {
    const shops = this.#crowd?.shops;
    if (!shops) return;
    await this.#cluster.leads(this.#options.nodes);
    await shops.stayHealthy(Math.min(20_000, sickMsOf(this.#faults) / 2));
  }

  /** Picks the next fault. Each round runs every fault once, in a new random order. Returns undefined after the last round. */
  #next(isWanted: (fault: Fault) => boolean = () => true): Fault | undefined {
    if (this.#left.length === 0) {
      const { length } = this.#options;
      if ('rounds' in length && this.#rounds === length.rounds) return undefined;
      this.#left.push(...this.#random.fork(`round ${this.#rounds++}`).shuffle(this.#faults));
    }
    const at = this.#left.findIndex(isWanted);
    return at < 0 ? undefined : this.#left.splice(at, 1)[0];
  }

  async #episode(first: Fault, random: SeededRandom): Promise<void> {
    const { overlap = 0.4, together: most = 2 } = this.#options;
    const together = [first];
    while (first.alone !== true && together.length < most && random.chance(overlap) && this.#left.length > 0) {
      const another = this.#next(({ alone }) => alone !== true);
      if (another === undefined) break;
      together.push(another);
    }
    const beganAt = now();
    const trimming = this.#trim(random.fork('trim'));
    const words = await Promise.all(
      together.map(async (fault, i) => {
        if (i > 0) await pause(random.between(0, 800));
        return this.#break(fault, random.fork(fault.name));
      }),
    );
    const mendedAt = now();
    const works = await this.#mended(words.join(' + '));
    const readyAt = now();
    this.#episodes.push({ words, beganAt, mendedAt, readyAt });
    this.#say(words.join(' + '), works ? `ready after ${((readyAt - mendedAt) / 1000).toFixed(2)} s` : 'HANGS');
    this.#violations.push(...(await trimming));
    if (works && first.sickMs !== undefined)
      this.#violations.push(...(await judgeLead(this.#world, Math.min(5_000, first.sickMs / 4), mendWithinMs)));
  }

  /** The trim begins at about the same time as the faults, so that they hit it at any of its steps. */
  async #trim(random: SeededRandom): Promise<Violation[]> {
    await pause(random.chance(0.5) ? 0 : random.between(0, 800));
    return (await this.#trims?.trim(random, breakWithinMs + mendWithinMs)) ?? [];
  }

  async #break(fault: Fault, random: SeededRandom): Promise<string> {
    const beganAt = now();
    try {
      return await within(breakWithinMs + (fault.sickMs ?? 0), fault.run(this.#world, random));
    } catch (error) {
      const words = `${fault.name} failed: ${error instanceof Error ? error.message : error}`;
      this.#violations.push({ invariant: 'T2', words });
      return words;
    } finally {
      this.#windows.push({ name: fault.name, beganAt, endedAt: now() });
    }
  }

  /** Checks that no node has exited by itself (T3), and that the cluster recovers in time (T2). */
  async #mended(words: string): Promise<boolean> {
    for (const node of this.#cluster.nodes) {
      if (node.running) continue;
      const why = lastWords(node);
      this.#violations.push({ invariant: 'T3', words: `node ${node.id} exited unexpectedly after ${words}: ${why}` });
      node.start();
    }
    try {
      await until(
        'all nodes to be ready',
        async () => {
          const answers = await Promise.all(this.#cluster.nodes.map((node) => node.health()));
          return answers.every((answer) => answer?.status === 200) ? true : undefined;
        },
        mendWithinMs,
        20,
      );
      await this.#serving();
      return true;
    } catch (error) {
      const states = await Promise.all(this.#cluster.nodes.map((node) => this.#stateOf(node)));
      const why = `${(error as Error).message}; ${states.join('; ')}`;
      this.#violations.push({ invariant: 'T2', words: `after ${words}: ${why}` });
      return false;
    }
  }

  async #stateOf(node: RealNode): Promise<string> {
    const health = node.running ? await node.health() : undefined;
    return `node ${node.id} ${node.running ? `says ${health?.body.toString().trim() ?? 'nothing'}` : `has exited: ${lastWords(node)}`}`;
  }

  async #serving(): Promise<void> {
    const { calls } = this.#recorder;
    let from = calls.length;
    let served = 0;
    let areStreamsServed = this.#streamUsers === 0;
    await until(
      'clients to be served',
      () => {
        for (; from < calls.length; from++) {
          const { kind, outcome } = calls[from] as CallRecord;
          if (outcome === 'acknowledged' && writeKinds.includes(kind)) served++;
          areStreamsServed ||= outcome === 'acknowledged' && streamWriteKinds.some((each) => each === kind);
        }
        return served >= servedAfterMend && areStreamsServed ? true : undefined;
      },
      mendWithinMs,
    );
  }

  #say(words: string, ending: string): void {
    const { calls } = this.#recorder;
    const last = this.#episodes.at(-1);
    const beganAt = this.#episodes.at(-2)?.readyAt ?? last?.beganAt ?? 0;
    const count = calls.reduceRight(
      (sum, { endedAt, outcome }) => sum + Number(endedAt > beganAt && outcome === 'acknowledged'),
      0,
    );
    const perSecond = last ? count / ((last.readyAt - beganAt) / 1000) : 0;
    const at = ((now() - (this.#episodes[0]?.beganAt ?? now())) / 1000).toFixed(0);
    this.#options.say(
      `${at.padStart(4)} s  ${words}; ${ending}  (${perSecond.toFixed(0)} calls/s, ${this.#world.leader()} leads)`,
    );
  }

  // -------------------------------------------------------------------------------------------------- final checks

  /** Returns the logs of all nodes, adds reads of all their streams to the history, and checks their jobs and accounts. */
  async #logsNow(): Promise<Map<number, ShownMessage[]>> {
    const logs = new Map<number, ShownMessage[]>();
    for (const node of this.#cluster.nodes) logs.set(node.id, this.#recorder.ndjson(await node.messages()));
    if (this.#streamUsers > 0) await readAllStreams(this.#cluster.targets, this.#recorder);
    for (const target of this.#cluster.targets)
      for (const application of [this.#crowd?.jobs, this.#crowd?.bank, this.#crowd?.churn, this.#crowd?.shops])
        for (const found of (await application?.judgeAt(target)) ?? [])
          if (!this.#violations.some(({ words }) => words === found.words)) this.#violations.push(found);
    return logs;
  }

  /** Returns the logs of all nodes, or an empty map if the nodes can no longer serve them. */
  async #finalLogs(): Promise<FinalLogs> {
    if (this.#isHung) return new Map();
    try {
      return await this.#logsTwice();
    } catch (error) {
      this.#violations.push({
        invariant: 'T2',
        words: `during the final checks: ${error instanceof Error ? error.message : error}`,
      });
      return new Map();
    }
  }

  /** Reads the logs before and after killing and restarting all nodes, and compares them (T1). */
  async #logsTwice(): Promise<FinalLogs> {
    const before = await this.#logsNow();
    await Promise.all(this.#cluster.nodes.map((node) => node.kill()));
    this.#cluster.start();
    await this.#cluster.ready();
    const after = await this.#logsNow();
    this.#violations.push(...judgeRestart(before, after));
    for (const node of this.#cluster.nodes) this.#violations.push(...((await this.#trims?.judgeAt(node)) ?? []));
    return after;
  }
}
