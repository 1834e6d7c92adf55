/** Starts one job with steps on the test kit's node, and observes it as a user would. */
import * as assert from 'uvu/assert';
import type { Job, JobOptions, QueueWorkerOptions } from '../../../client/node.ts';
import { type StepJob, type StepQueue, stepQueue } from '../../../client/steps/index.ts';
import type { TestLog } from '../../../testing/index.ts';

/** The kit's clock also runs in real time, so the tests wait for much longer than a busy machine can stall. */
export const minute = 60_000;
export const hour = 60 * minute;
export const day = 24 * hour;

export type AnyEvents = Record<string, unknown>;
export type AnyJob = StepJob<unknown, AnyEvents>;
export type Handler = (job: AnyJob) => unknown;

export interface Started {
  readonly queue: StepQueue<unknown, unknown, AnyEvents>;
  readonly job: Job<unknown>;
  /** How often the handler has begun. */
  readonly runs: number;
  /** Sends an event, and waits until the workers have nothing left to do. */
  send(event: string, data?: unknown): Promise<void>;
  /** The steps, each as `NAME STATE`. */
  steps(): Promise<string[]>;
  /** Stops the worker, and starts one with other code. */
  deploy(handle: Handler): Promise<void>;
}

/** Adds the job `j` to the queue `q`, and runs it until it ends, parks or backs off. By default, there is no back-off. */
export async function start(
  log: TestLog,
  handle: Handler,
  options: QueueWorkerOptions = {},
  jobOptions: JobOptions = {},
): Promise<Started> {
  const queue = stepQueue<unknown, unknown, AnyEvents>(log, 'q');
  let runs = 0;
  const work = (run: Handler) =>
    queue.work(
      (job) => {
        runs++;
        return run(job);
      },
      { backoffMs: 0, ...options },
    );
  let worker = work(handle);
  const job = await queue.add('input', { id: 'j', ...jobOptions });
  await log.advance(0);
  return {
    queue,
    job,
    get runs() {
      return runs;
    },
    async send(event, data = null) {
      await queue.send(job.id, event, data);
      await log.advance(0);
    },
    steps: async () => (await queue.steps(job.id)).map(({ name, state }) => `${name} ${state}`),
    async deploy(next) {
      await worker.stop();
      worker = work(next);
      await log.advance(0);
    },
  };
}

export const stateOf = async (job: Job<unknown>): Promise<string> => (await job.status()).state;

/** Unlike `result()`, this fails at once if the job has not ended. */
export async function resultOf(job: Job<unknown>): Promise<unknown> {
  const status = await job.status();
  assert.is(status.state, 'done', `the job is not done: ${JSON.stringify(status)}`);
  return job.result();
}

/** The error that a job has died of. */
export async function deathOf(job: Job<unknown>): Promise<string> {
  const status = await job.status();
  if (status.state !== 'dead') throw new Error(`the job is not dead: ${JSON.stringify(status)}`);
  return status.error;
}

/** Records which functions of steps have run. */
export class Effects {
  readonly names: string[] = [];

  /** Returns a function that records its name and returns `result`. In its first `failures` calls, it throws instead. */
  of<T>(name: string, result: T, failures = 0): () => T {
    return () => {
      this.names.push(name);
      if (this.count(name) <= failures) throw new Error(`${name} is down`);
      return result;
    };
  }
  count(name: string): number {
    return this.names.filter((each) => each === name).length;
  }
}

/** A promise that the test resolves. */
export function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  return { opened, open };
}
