/** A write takes its lease however long another worker has waited. */
import * as real from '../../../../database/decide/groups/fairness.ts';

export * from '../../../../database/decide/groups/fairness.ts';

export const mustYield: typeof real.mustYield = (group, worker, claims) =>
  real.mustYield(group, worker, claims, -Infinity);
