/** A listing has the first job of each page twice. */
import * as real from '../../../../actors/protocol/jobs/state.ts';

export * from '../../../../actors/protocol/jobs/state.ts';

export const recordsIn: typeof real.recordsIn = (...args) =>
  [...real.recordsIn(...args)].flatMap((record, i) => (i === 0 ? [record, record] : [record]));
