/** Jobs on `log.queue()`. The caller chooses the version of the library. */
import type { Connect } from '../../../../client/host.ts';
import type { Endpoint } from '../../systems/systems.ts';
import { type JobLibrary, pageLength } from './library.ts';

/** A stall of the nodes should show in the figures, and not end the measurement. */
const observerTimeoutMs = 120_000;

const urlOf = ({ host, port }: Endpoint): string => `http://${host}:${port}`;

/** A node's heap and buffers. */
async function allocatedBytes(node: Endpoint): Promise<number> {
  const text = await (await fetch(`${urlOf(node)}/metrics`, { headers: { accept: 'text/plain' } })).text();
  const samples = text.matchAll(/^dlog_(?:heap_used|external_memory)_bytes (.+)$/gm);
  return samples.reduce((sum, [, bytes]) => sum + Number(bytes), 0);
}

export const ourJobs = (connect: Connect): JobLibrary => ({
  open({ addresses, name }) {
    const log = connect(addresses.map(urlOf), { timeoutMs: observerTimeoutMs });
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
      memoryBytes: () => allocatedBytes(addresses[0]),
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
