/** The operation that fires a timer leaves its row in the table (R71), so it fires again. */

import * as real from '../../../database/decide/streams/decide.ts';

export * from '../../../database/decide/streams/decide.ts';

export const firingOf: typeof real.firingOf = (...given) => ({ ...real.firingOf(...given), timers: [] });
