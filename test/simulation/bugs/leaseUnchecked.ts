/** An `ack` counts although its lease is over (R53). A paused worker, or a repeat without a key, writes its results again. */

import * as real from '../../../database/decide/groups/decide.ts';

export * from '../../../database/decide/groups/decide.ts';

export const decideForGroup: typeof real.decideForGroup = (table, request, moment) => {
  const decided = real.decideForGroup(table, request, moment);
  if (decided !== 'leaseLost' || request.kind !== 'ack') return decided;
  const { stream, offset, count } = request.receipt;
  const position = table.groups.get(request.group)?.positionIn(stream);
  return position ? { kind: 'position', position: { ...position, offset, count, lease: null } } : decided;
};
