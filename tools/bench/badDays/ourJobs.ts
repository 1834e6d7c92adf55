/** Jobs on `log.queue()`. */
import { connect } from '../../../client/node.ts';
import type { Endpoint } from '../systems.ts';
import type { JobLibrary } from './library.ts';

/** A stall of the nodes should show in the figures, and not end the measurement. */
const observerTimeoutMs = 120_000;

const urlOf = ({ host, port }: Endpoint): string => `http://${host}:${port}`;

export const ourJobs: JobLibrary = {
  open({ addresses, name }) {
    const log = connect(addresses.map(urlOf), { timeoutMs: observerTimeoutMs });
    return {
      add: (jobs) => log.queue<number>(name).addAll(jobs),
      isFinished: async () => (await log.describeGroup(name)).lag === 0,
      dead: async () => {
        const jobs: number[] = [];
        for await (const { value } of log.group(name).deadLetters<{ value: number }>())
          if (value) jobs.push(value.value);
        return jobs;
      },
      close: () => log.close(),
    };
  },

  work({ addresses, name, ...options }, handle) {
    const log = connect(addresses.map(urlOf));
    log.queue<number>(name).work(({ value, failures, signal }) => handle(value, failures, signal), options);
    return { close: (timeoutMs) => log.close({ timeoutMs }) };
  },
};
