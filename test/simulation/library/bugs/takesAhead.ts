/** A write takes a lease for a worker without a free slot, although another worker waits. */
import * as real from '../../../../database/decide/groups/fairness.ts';

export * from '../../../../database/decide/groups/fairness.ts';

export const mustYield: typeof real.mustYield = (group, worker, claims, now) => {
  const withoutSlots = claims.map((claim) => ({ ...claim, request: { ...claim.request, slots: undefined } }));
  return real.mustYield(group, worker, withoutSlots, now);
};
