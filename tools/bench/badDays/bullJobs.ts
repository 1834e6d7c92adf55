/** Jobs on BullMQ, with the settings that come nearest to ours. */
import { type Job, Queue, WaitingError, Worker } from 'bullmq';
import type { JobLibrary } from './library.ts';

export const bullJobs: JobLibrary = {
  open({ addresses: [connection], name, tries, backoffMs }) {
    const defaultJobOptions = { attempts: tries, backoff: { type: 'exponential', delay: backoffMs } };
    const queue = new Queue<{ job: number }>(name, { connection, defaultJobOptions });
    return {
      add: (jobs) => queue.addBulk(jobs.map((job) => ({ name: 'job', data: { job } }))),
      isFinished: async () => (await queue.getJobCountByTypes('waiting', 'active', 'delayed')) === 0,
      dead: async () => (await queue.getFailed()).map(({ data }) => data.job),
      close: () => queue.close(),
    };
  },

  work({ addresses: [connection], name, tries, concurrency, leaseMs }, handle) {
    const run = async (job: Job<{ job: number }>, token?: string, signal?: AbortSignal): Promise<void> => {
      try {
        await handle(job.data.job, job.attemptsMade, signal!);
      } catch (error) {
        if (!signal!.aborted) throw error;
        // BullMQ would count the abort as a failed attempt, unless the application puts the job back itself.
        await job.moveToWait(token);
        throw new WaitingError();
      }
    };
    const worker = new Worker(name, run, {
      connection,
      concurrency,
      lockDuration: leaseMs,
      stalledInterval: leaseMs,
      // BullMQ counts crashes apart from attempts. Below its default of 1, the first crash would kill every running job.
      maxStalledCount: Math.max(1, tries - 1),
    });
    return {
      close: async (timeoutMs) => {
        const timer = setTimeout(() => worker.cancelAllJobs(), timeoutMs);
        await worker.close();
        clearTimeout(timer);
      },
    };
  },
};
