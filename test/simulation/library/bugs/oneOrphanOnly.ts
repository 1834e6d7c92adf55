/** Only one child of a cancelled parent is cancelled, because its flag does not pass to the next. */
import * as real from '../../../../database/decide/jobs/relatives.ts';

export * from '../../../../database/decide/jobs/relatives.ts';

export const tellRelatives: typeof real.tellRelatives = (journal, transitions) =>
  real.tellRelatives(
    journal,
    transitions.map((each) => ({
      ...each,
      record: { ...each.record, job: { ...each.record.job, isOrphan: undefined } },
    })),
  );
