/** A listing skips the first job of each page. */
import * as real from '../../../../actors/protocol/jobs/state.ts';

export * from '../../../../actors/protocol/jobs/state.ts';

export const recordsIn: typeof real.recordsIn = (...args) => [...real.recordsIn(...args)].slice(1);
