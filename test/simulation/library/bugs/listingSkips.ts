/** A listing skips the first job of each page. */
import * as real from '../../../../database/reading/jobState.ts';

export * from '../../../../database/reading/jobState.ts';

export const recordsIn: typeof real.recordsIn = (...args) => [...real.recordsIn(...args)].slice(1);
