/** Failures do not return to 0 when the position moves (R55). The messages after a dead letter become dead letters too. */

import * as real from '../../../database/decide/groups/decide.ts';

export * from '../../../database/decide/groups/decide.ts';

export const decideForGroup: typeof real.decideForGroup = (table, request, moment) => {
  const decided = real.decideForGroup(table, request, moment);
  if (typeof decided === 'string' || decided.kind !== 'position' || request.kind !== 'ack') return decided;
  const failures = table.groups.get(request.group)?.positionIn(request.receipt.stream).failures ?? 0;
  return { ...decided, position: { ...decided.position, failures } };
};
