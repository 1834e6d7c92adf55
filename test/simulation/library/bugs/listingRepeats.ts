/** A listing has the first job of each page twice. */
import * as real from '../../../../database/reading/jobState.ts';

export * from '../../../../database/reading/jobState.ts';

export const recordsIn: typeof real.recordsIn = (...args) =>
  [...real.recordsIn(...args)].flatMap((record, i) => (i === 0 ? [record, record] : [record]));
