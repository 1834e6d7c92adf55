/** One measurement of one system, with the queues, workers and proxies that it opens. */
import { Cable } from '../../../../../scripts/wan/cable.ts';
import { freePort } from '../../../../harness/ports.ts';
import type { Cluster } from '../../../engine/compare.ts';
import { type BenchOptions, pause, settleMs, times, wantsRow } from '../../../engine/stage.ts';
import { stopwatch, totalCpuMs } from '../../shop/stopwatch.ts';
import { libraryOf } from '../libraries.ts';
import type { JobQueue, QueueSettings } from '../library.ts';
import { now } from '../messages.ts';
import { fullSizes } from '../sizes.ts';
import { type Conduct, CountingWorker } from './worker.ts';

export interface OpenQueue extends JobQueue {
  readonly settings: QueueSettings;
}

export interface Cost {
  readonly ms: number;
  /** The CPU time of the client and all nodes together. It includes what the nodes do just after the response. */
  readonly cpuMs: number;
}

const jobsPerCall = 5_000;
const askEveryMs = 10;
/** A queue that starts no job for this long is taken to hang. */
const stallMs = 120_000;
let queueCount = 0;

export class Turn {
  readonly side: string;
  /** How long a worker gets to reach its rate, and how long a rate is measured. */
  readonly settleMs: number;
  readonly #cluster: Cluster;
  readonly #wanted: BenchOptions;
  readonly #cleanups: (() => unknown)[] = [];

  constructor(cluster: Cluster, wanted: BenchOptions) {
    this.side = cluster.name;
    this.settleMs = wanted.isQuick ? 200 : 2_000;
    this.#cluster = cluster;
    this.#wanted = wanted;
  }

  /** Whether `--rows` selects this part of the day. */
  wants(part: string): boolean {
    return wantsRow(this.#wanted, part);
  }

  /** Measures a call that this process makes. */
  async costOf(call: () => Promise<unknown>): Promise<Cost> {
    const spent = stopwatch(this.#cluster.running);
    const ms = await msOf(call);
    await pause(settleMs);
    return { ms, cpuMs: totalCpuMs(spent()) };
  }

  /** Opens a new queue, unless it is given a name. */
  async open(wanted: Partial<QueueSettings> = {}): Promise<OpenQueue> {
    const { leader } = await this.#cluster.running.endpoints();
    const { concurrency, leaseMs, backoffMs } = fullSizes;
    const name = `queue-${queueCount++}`;
    const settings: QueueSettings = { addresses: [leader], name, tries: 1, concurrency, leaseMs, backoffMs, ...wanted };
    const queue = (await libraryOf(this.side)).open(settings);
    this.#cleanups.push(queue.close);
    return { ...queue, settings };
  }

  /** The same queue, for workers that reach it through a proxy with this round trip. */
  async atDistance(queue: OpenQueue, roundTripMs: number): Promise<OpenQueue> {
    const [{ host, port }] = queue.settings.addresses;
    const cable = new Cable(0, 0, await freePort(), port);
    cable.impose({ delayMs: roundTripMs / 2 });
    await cable.open();
    this.#cleanups.push(() => cable.close());
    return { ...queue, settings: { ...queue.settings, addresses: [{ host, port: cable.port }] } };
  }

  async startWorker({ settings }: OpenQueue, conduct: Conduct): Promise<CountingWorker> {
    const worker = new CountingWorker({ side: this.side, settings, conduct });
    this.#cleanups.push(() => worker.kill());
    await worker.ready;
    return worker;
  }

  /** Lets a new worker finish the queue's jobs. The time counts from its first run until the last outcome is stored. */
  async workOff(queue: OpenQueue, jobs: number, conduct: Conduct = 'succeed'): Promise<Cost> {
    const spent = stopwatch(this.#cluster.running);
    const worker = await this.startWorker(queue, conduct);
    await untilRun(worker, jobs, queue.isFinished);
    const { firstAt, at, runs, cpuMs } = await worker.ask('count');
    await worker.close();
    expectCount('runs', runs, jobs);
    await pause(settleMs);
    // The client is the worker. This process only watches it, and may be its proxy.
    const [, ...nodes] = spent().cpuMs;
    return { ms: at - firstAt, cpuMs: nodes.reduce((sum, ms) => sum + ms, cpuMs) };
  }

  async end(): Promise<void> {
    for (const cleanup of this.#cleanups.toReversed()) await cleanup();
  }
}

/** Waits until the worker has begun this many runs, and then for the condition. */
export async function untilRun(worker: CountingWorker, jobs: number, condition = async () => true): Promise<void> {
  for (let progress = await worker.ask('count'); ; await pause(askEveryMs)) {
    const tally = await worker.ask('count');
    if (tally.runs >= jobs && (await condition())) return;
    if (tally.runs > progress.runs) progress = tally;
    if (tally.at - progress.at > stallMs) throw new Error(`the queue hangs after ${tally.runs} of ${jobs} runs`);
  }
}

/** Adds jobs in the system's fastest way, and resolves with their ids. */
export async function fill(queue: JobQueue, jobs: number): Promise<string[]> {
  const ids: string[] = [];
  while (ids.length < jobs) ids.push(...(await queue.add(times(Math.min(jobsPerCall, jobs - ids.length)))));
  return ids;
}

export async function msOf(act: () => Promise<unknown>): Promise<number> {
  const beganAt = now();
  await act();
  return now() - beganAt;
}

/** A time means nothing unless the work was done. */
export function expectCount(what: string, count: number, expected: number): void {
  if (count !== expected) throw new Error(`there were ${count} ${what} instead of ${expected}`);
}
