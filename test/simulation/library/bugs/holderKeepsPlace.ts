/** A job that asks for a hold always keeps its place. If it does so in every run, no other job gets its turn. */
import * as real from '../../../../database/decide/groups/leases.ts';

export * from '../../../../database/decide/groups/leases.ts';

export const settle: typeof real.settle = (table, group, request, moment) => {
  const decision = real.settle(table, group, request, moment);
  if (typeof decision === 'string' || !request.hold) return decision;
  return { ...decision, position: { ...decision.position, place: 1, isBackingOff: false, backoff: null } };
};
