/** Retrying jobs are counted as waiting. The sum is still right. */
import * as real from '../../../../database/reading/jobState.ts';

export * from '../../../../database/reading/jobState.ts';

export const countsOf: typeof real.countsOf = (...args) => {
  const counts = real.countsOf(...args);
  return { ...counts, waiting: counts.waiting + counts.retrying, retrying: 0 };
};
