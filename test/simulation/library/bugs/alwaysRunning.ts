/** Every unfinished job is said to be running, with 99 failures. */
import * as real from '../../../../database/reading/jobState.ts';

export * from '../../../../database/reading/jobState.ts';

export const statusOf: typeof real.statusOf = (...args) => {
  const status = real.statusOf(...args);
  return ['done', 'dead', 'cancelled'].includes(status.state)
    ? status
    : { state: 'running', worker: 'worker1.1', failures: 99 };
};
