/** A job that is replayed after its cleanup has no tenant. */
import * as real from '../../../../actors/database/decide/jobs/replay.ts';

export * from '../../../../actors/database/decide/jobs/replay.ts';

export const recreateRecord: typeof real.recreateRecord = (lifecycle, dead) =>
  real.recreateRecord(lifecycle, { ...dead, routing: {} });
