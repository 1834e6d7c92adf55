/** A job that is released unstarted does not regain its unique key. */
import * as real from '../../../../database/decide/jobs/unstarted.ts';

export * from '../../../../database/decide/jobs/unstarted.ts';

export const regainKey: typeof real.regainKey = (lifecycle, before) => real.regainKey(lifecycle, before, undefined);
