/** One bad day of one system: a queue of its own, its worker processes, and the runs that they have reported. */
import { pause } from '../../engine/stage.ts';
import type { JobQueue, QueueSettings } from './library.ts';
import { type Behaviour, now } from './messages.ts';
import type { JobRun } from './runs.ts';
import type { Sizes } from './sizes.ts';
import { WorkerProcess } from './worker.ts';

/** A step that takes longer than this is taken to hang. The slowest is a job's return after a kill, in up to two leases. */
const stepLimitMs = 120_000;
/** A condition that asks the system is checked less often than one that only looks at the reports. */
export const askEveryMs = 500;
const lookEveryMs = 20;

export class Scene {
  readonly runs: JobRun[] = [];
  readonly sizes: Sizes;
  readonly queue: JobQueue;
  readonly settings: QueueSettings;
  readonly #side: string;
  readonly #workers: WorkerProcess[] = [];

  constructor(side: string, queue: JobQueue, settings: QueueSettings, sizes: Sizes) {
    this.#side = side;
    this.queue = queue;
    this.settings = settings;
    this.sizes = sizes;
  }

  /** Resolves when the new process has asked for jobs. */
  async startWorker(behaviour: Behaviour = {}): Promise<WorkerProcess> {
    const plan = { side: this.#side, settings: this.settings, jobMs: this.sizes.jobMs, ...behaviour };
    const worker = new WorkerProcess(plan, this.runs);
    this.#workers.push(worker);
    await this.expect('a worker to start', () => worker.isReady);
    return worker;
  }

  /** Resolves with whether the condition was met in time. It rejects as soon as a worker has failed. */
  async waitFor(condition: () => boolean | Promise<boolean>, limitMs: number, everyMs = lookEveryMs): Promise<boolean> {
    const deadline = now() + limitMs;
    for (;;) {
      const failure = this.#workers.find((worker) => worker.failure)?.failure;
      if (failure) throw failure;
      if (await condition()) return true;
      if (now() >= deadline) return false;
      await pause(everyMs);
    }
  }

  /** Like `waitFor`, for a step without which there is nothing to measure. */
  async expect(what: string, condition: () => boolean): Promise<void> {
    if (!(await this.waitFor(condition, stepLimitMs)))
      throw new Error(`waited ${stepLimitMs / 1000} s in vain for ${what}`);
  }

  async end(): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.kill()));
    await this.queue.close();
  }
}
