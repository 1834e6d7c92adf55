/** A job with one try left runs alone after its first crash. So after one kill, a worker runs all its jobs one by one. */
import * as real from '../../../../database/table/groups/failures.ts';

export * from '../../../../database/table/groups/failures.ts';

export const mustRunAlone: typeof real.mustRunAlone = (settings, position) =>
  real.mustRunAlone(settings, { ...position, lease: null });
