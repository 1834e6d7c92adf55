/**
 * An application whose clients all prefer one node, which then gets sick. Each path has a process of its own, so that it has to find that
 * out by itself. The stories measure every path by the true time, and return what went wrong.
 *
 * From 15 s on, jobs, batches, appends and readers may take at most twice as long as before, and no worker may lose a lease that it
 * renews. The stories run with and without sockets, with released libraries, and with clients that know only that node.
 */

import { connectIn } from '../../../client/session/full.ts';
import type { Log } from '../../../client/types.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { LinkShape } from './link.ts';
import type { AppProcess } from './machine.ts';
import type { Library } from './oldLibrary.ts';
import { play, type Scenario } from './scenario.ts';

export interface Setting {
  /** Node 3 leads at first. */
  readonly victim: NodeId;
  readonly library?: Library;
  readonly link?: Partial<LinkShape>;
  /** Whether the clients know only the victim. */
  readonly knowsOne?: boolean;
}

export const hangMs = 600_000;
const aimMs = 15_000;
const healthyMs = 5_000;
const everyMs = 1_000;

interface Sample {
  readonly path: string;
  readonly at: number;
  ms?: number;
}

class Application {
  readonly notices: string[] = [];
  readonly #errors: string[] = [];
  /** The starts of a job that runs for the whole story. */
  #longStarts = 0;
  readonly #scenario: Scenario;
  readonly #setting: Setting;
  readonly #samples: Sample[] = [];
  readonly #processes: AppProcess[] = [];

  constructor(scenario: Scenario, setting: Setting) {
    this.#scenario = scenario;
    this.#setting = setting;
  }

  async start(): Promise<void> {
    const { own, nodes } = this.#scenario;
    const { cluster } = nodes;
    await own.log.queue('long').add(0);
    await own.log.queue('jobs').add(0);
    await own.log.stream('news').append([-1]);
    // A client prefers the node that answers first.
    const others = cluster.nodes.filter((id) => id !== this.#setting.victim);
    for (const id of others) cluster.pause(id);
    cluster.clock.setTimeout(() => others.map((id) => cluster.resume(id)), 60);
    this.#run((log) => log.queue('jobs').work(() => 1, { concurrency: 4 }));
    this.#run((log, { host }) =>
      log.queue('long').work(({ signal }) => {
        this.#longStarts++;
        signal.addEventListener('abort', () => this.#errors.push('the long job has lost its lease'));
        return host.sleep(hangMs);
      }),
    );
    this.#repeat('a job', async (log) => (await log.queue('jobs').add(1)).result());
    this.#repeat('a batch', (log) => log.queue('jobs').addAll([1, 2]));
    this.#repeat('an append', (log) => log.append('-1'));
    this.#follow(
      'a followed stream',
      (log) => log.stream<number>('news').follow(),
      (log, n) => log.stream('news').append([n]),
    );
    this.#follow(
      'a live tail',
      (log) => log.follow(),
      (log, n) => log.append(`${n}`),
    );
    await own.host.sleep(healthyMs);
  }

  /** The calls that have failed, and whether the worker of the long job has lost its lease. */
  get harms(): string[] {
    return [...this.#errors, ...(this.#longStarts === 1 ? [] : [`the long job has started ${this.#longStarts} times`])];
  }

  /** The times of the calls that began in this period, by path. One that has not ended counts until now. */
  times(from: number, to: number): Map<string, number[]> {
    const { now } = this.#scenario.journal;
    const times = new Map(this.#samples.map(({ path }) => [path, [] as number[]]));
    for (const { path, at, ms = now - at } of this.#samples) if (at >= from && at < to) times.get(path)?.push(ms);
    for (const list of times.values()) list.sort((a, b) => a - b);
    return times;
  }

  /** The processes that have a connection to this node, whether or not it is in use. */
  countAt(id: NodeId): number {
    const node = this.#scenario.nodes.cluster.processOf(id);
    const isAt = ({ machine }: AppProcess): boolean =>
      [...machine.link.connections].some(({ server }) => server?.process === node);
    return this.#processes.filter(isAt).length;
  }

  #run(main: (log: Log<string>, process: AppProcess) => unknown): void {
    const { nodes, start } = this.#scenario;
    const { victim, library, link, knowsOne } = this.#setting;
    const urls = knowsOne ? nodes.urls.slice(victim - 1, victim) : nodes.urls;
    const notice = (text: string): void => void this.notices.push(text);
    const connected = (process: AppProcess): unknown =>
      main((library?.connectIn ?? connectIn)(process.runtime, () => process.name)(urls, { notice }), process);
    this.#processes.push(start(connected, link));
  }

  #begin(path: string): Sample {
    const sample = { path, at: this.#scenario.journal.now };
    this.#samples.push(sample);
    return sample;
  }
  #end(sample: Sample | undefined): void {
    if (sample) sample.ms = this.#scenario.journal.now - sample.at;
  }

  #repeat(path: string, call: (log: Log<string>) => Promise<unknown>): void {
    this.#run(async (log, { host }) => {
      for (;;) {
        const sample = this.#begin(path);
        await call(log).catch((error) => this.#errors.push(`${path}: ${error.message}`));
        this.#end(sample);
        await host.sleep(everyMs);
      }
    });
  }

  /** The writer is at a node that stays well, so that only the reader is measured. */
  #follow(
    path: string,
    follow: (log: Log<string>) => AsyncIterable<{ readonly value: unknown }>,
    write: (log: Log<string>, n: number) => Promise<unknown>,
  ): void {
    const { nodes, start } = this.#scenario;
    const sent: Sample[] = [];
    this.#run(async (log) => {
      for await (const { value } of follow(log)) this.#end(sent[Number(value)]);
    });
    start(async ({ runtime, name, host }) => {
      const log = connectIn(runtime, () => name)(nodes.urls.slice(1, 2));
      for (;;) {
        await host.sleep(everyMs);
        await write(log, sent.push(this.#begin(path)) - 1);
      }
    });
  }
}

export interface Report {
  readonly wrong: readonly string[];
  readonly notices: readonly string[];
}

export interface Story extends Setting {
  /** How long the node is sick. Clients remember a failure for a minute. */
  readonly forMs: number;
}

const medianOf = (times: readonly number[] = []): number => times[times.length >> 1] ?? Number.POSITIVE_INFINITY;

/** From 15 s on, every path is at most twice as slow as before, and no call takes as long as a write to the sick disk. */
export async function sickDisk(story: Story, writeMs: number): Promise<Report> {
  const { victim, forMs } = story;
  const wrong: string[] = [];
  let notices: readonly string[] = [];
  await play(async (scenario) => {
    const { own, nodes, journal } = scenario;
    const application = new Application(scenario, story);
    await application.start();
    if (application.countAt(victim) < 4) wrong.push(`the clients do not prefer node ${victim}`);
    const since = journal.now;
    nodes.cluster.disk(victim).faults.slowFsyncMs = writeMs;
    await own.host.sleep(forMs);
    const healthy = application.times(since - healthyMs + 1000, since - everyMs);
    for (const [path, times] of application.times(since + aimMs, journal.now - everyMs)) {
      const usualMs = medianOf(healthy.get(path));
      const longestMs = times.at(-1) ?? 0;
      if (medianOf(times) <= 2 * usualMs && longestMs < 200) continue;
      const [median, longest, usual] = [medianOf(times), longestMs, usualMs].map(Math.round);
      wrong.push(`${path} takes ${median} ms, and up to ${longest}, instead of ${usual}`);
    }
    wrong.push(...application.harms);
    notices = [...application.notices];
  });
  return { wrong, notices };
}

/** Clients that know only the sick node go on using it. No call fails, and none takes much longer than its writes to that disk. */
export async function onlySickNode(setting: Setting, writeMs: number, forMs: number): Promise<Report> {
  const wrong: string[] = [];
  let notices: readonly string[] = [];
  await play(async (scenario) => {
    const { own, nodes, journal } = scenario;
    const { faults } = nodes.cluster.disk(setting.victim);
    const application = new Application(scenario, { ...setting, knowsOne: true });
    await application.start();
    const since = journal.now;
    faults.slowFsyncMs = writeMs;
    await own.host.sleep(forMs);
    faults.slowFsyncMs = 0;
    await own.host.sleep(writeMs + 3 * everyMs);
    // A job needs three writes, and each may wait for an earlier one. If only one write is slow, the pause before a retry comes on top.
    const allowedMs = writeMs > forMs ? writeMs + 2 * everyMs : 8 * writeMs;
    for (const [path, times] of application.times(since, journal.now)) {
      const longestMs = Math.round(times.at(-1) ?? Number.POSITIVE_INFINITY);
      if (longestMs > allowedMs) wrong.push(`${path} takes up to ${longestMs} ms`);
    }
    wrong.push(...application.harms);
    notices = [...application.notices];
  });
  return { wrong, notices };
}
