/** A parent does not learn that its child was cancelled. */
import * as real from '../../../../database/decide/jobs/relatives.ts';

export * from '../../../../database/decide/jobs/relatives.ts';

export const tellRelatives: typeof real.tellRelatives = (journal, transitions) =>
  real.tellRelatives(
    journal,
    transitions.filter(({ state, record }) => state !== 'cancelled' || record.job.parent === undefined),
  );
