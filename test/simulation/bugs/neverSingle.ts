/**
 * Leases keep their full size after a failure (R55). A message that crashes workers does so again for each message before it in
 * the lease.
 */

import * as real from '../../../database/decide/groups/decide.ts';

export * from '../../../database/decide/groups/decide.ts';

export const decideForGroup: typeof real.decideForGroup = (table, request, moment) => {
  const decided = real.decideForGroup(table, request, moment);
  if (typeof decided === 'string' || decided.kind !== 'position' || request.kind !== 'claim') return decided;
  const { position } = decided;
  const size = Math.min(request.max, table.groups.get(request.group)?.lags.get(position.stream) ?? 1);
  return { ...decided, position: { ...position, lease: position.lease && { ...position.lease, size } } };
};
