/**
 * Jobs on BullMQ, with the settings that come nearest to ours.
 *
 * It has the same `attempts` and `backoff`, its default `lockDuration` and `stalledInterval` of 30 s, and a `maxStalledCount` of one less
 * than the tries. In a deploy, it calls `cancelAllJobs()` after the timeout, and the handler calls `moveToWait`, which costs no attempt.
 */
import { Job, Queue, QueueEvents, WaitingError, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { type JobLibrary, pageLength } from './library.ts';

/** A job is added, waits, becomes active and completes. */
const eventsPerJob = 4;
const defaultKeptEvents = 10_000;

export const bullJobs: JobLibrary = {
  open({ addresses: [connection], name, tries, backoffMs, awaitedJobs = 0 }) {
    const defaultJobOptions = { attempts: tries, backoff: { type: 'exponential', delay: backoffMs } };
    // A call never gets its result if BullMQ trims that event before the listener has read it.
    const streams = { events: { maxLen: defaultKeptEvents + eventsPerJob * awaitedJobs } };
    const queue = new Queue<{ job: number }>(name, { connection, defaultJobOptions, streams });
    // Each waiting call adds a listener.
    queue.setMaxListeners(0);
    let events: QueueEvents | undefined;
    return {
      add: async (jobs) =>
        (await queue.addBulk(jobs.map((job) => ({ name: 'job', data: { job } })))).map(({ id }) => id!),
      addOne: (job) => queue.add('job', { job }),
      isFinished: async () => (await queue.getJobCountByTypes('waiting', 'active', 'delayed')) === 0,
      dead: async () => (await queue.getFailed()).map(({ data }) => data.job),
      counts: async () => {
        const { waiting, failed } = await queue.getJobCounts();
        return { waiting: waiting!, dead: failed! };
      },
      retryDead: () => queue.retryJobs({ state: 'failed' }),
      cancelWaiting: () => queue.drain(),
      result: (id) => {
        events ??= new QueueEvents(name, { connection }).setMaxListeners(0);
        return new Job(queue, 'job', {}, {}, id).waitUntilFinished(events);
      },
      state: (id) => queue.getJobState(id),
      cancel: async (id) => (await queue.remove(id)) === 1,
      page: async (state) => (await queue.getJobs(state === 'done' ? 'completed' : state, 0, pageLength - 1)).length,
      memoryBytes: async () => {
        const redis = new Redis(connection);
        const info = await redis.info('memory').finally(() => redis.disconnect());
        return Number(/^used_memory:(\d+)/m.exec(info)![1]);
      },
      close: async () => {
        await events?.close();
        await queue.close();
      },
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
