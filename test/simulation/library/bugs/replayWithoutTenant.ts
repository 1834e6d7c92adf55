/** A job that is replayed after its cleanup has no tenant. */
import * as real from '../../../../database/decide/jobs/replay.ts';

export * from '../../../../database/decide/jobs/replay.ts';

export const recreateRecord: typeof real.recreateRecord = (lifecycle, dead) =>
  real.recreateRecord(lifecycle, { ...dead, routing: {} });
