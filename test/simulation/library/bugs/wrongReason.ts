/** A job that waits for its sequence is said to wait for a worker. */
import * as real from '../../../../database/reading/jobState.ts';

export * from '../../../../database/reading/jobState.ts';

export const statusOf: typeof real.statusOf = (...args) => {
  const status = real.statusOf(...args);
  return status.waitsFor === 'sequence' ? { ...status, waitsFor: 'worker' } : status;
};
