/** Jobs on `log.queue()`. The caller chooses the version of the library. */
import type { Connect } from '../../../../client/host.ts';
import type { Endpoint } from '../../systems/systems.ts';
import { metric } from '../workflows/metric.ts';
import { type JobLibrary, pageLength } from './library.ts';

/** A stall of the nodes should show in the figures, and not end the measurement. */
const observerTimeoutMs = 120_000;

const urlOf = ({ host, port }: Endpoint): string => `http://${host}:${port}`;

export const ourJobs = (connect: Connect): JobLibrary => ({
  open({ addresses, name }, customFetch) {
    const log = connect(addresses.map(urlOf), {
      timeoutMs: observerTimeoutMs,
      ...(customFetch && { fetch: customFetch }),
    });
    const queue = log.queue<number>(name);
    return {
      add: async (jobs) => (await queue.addAll(jobs)).map(({ id }) => id),
      addOne: (job) => queue.add(job),
      isFinished: async () => (await log.describeGroup(name)).lag === 0,
      dead: async () => {
        const jobs: number[] = [];
        for await (const { value } of log.group(name).deadLetters<{ value: number }>())
          if (value) jobs.push(value.value);
        return jobs;
      },
      counts: () => queue.counts(),
      retryDead: () => queue.retry({ state: 'dead' }),
      cancelWaiting: () => queue.cancel({ state: 'waiting' }),
      result: (id) => queue.job(id).result(),
      state: async (id) => (await queue.job(id).status()).state,
      cancel: (id) => queue.job(id).cancel(),
      page: async (state) => {
        let count = 0;
        for await (const _ of queue.jobs({ state })) if (++count === pageLength) break;
        return count;
      },
      memoryBytes: () => metric(addresses[0], /^dlog_(heap_used|external_memory)_bytes /),
      close: () => log.close(),
    };
  },

  work({ addresses, name, concurrency, leaseMs, backoffMs, tries }, handle) {
    const log = connect(addresses.map(urlOf));
    const options = { concurrency, leaseMs, backoffMs, tries };
    log.queue<number>(name).work(({ value, failures, signal }) => handle(value, failures, signal), options);
    return { close: (timeoutMs) => log.close({ timeoutMs }) };
  },
});
