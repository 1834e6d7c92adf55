/** Retrying jobs are counted as waiting. The sum is still right. */
import * as real from '../../../../actors/protocol/jobs/state.ts';

export * from '../../../../actors/protocol/jobs/state.ts';

export const countsOf: typeof real.countsOf = (...args) => {
  const counts = real.countsOf(...args);
  return { ...counts, waiting: counts.waiting + counts.retrying, retrying: 0 };
};
