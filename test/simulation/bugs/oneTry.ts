/**
 * A group gives up after one failure with an unknown culprit (R56). That counts against the lease's first message, which may be
 * healthy.
 */

import * as real from '../../../database/decide/groups/decide.ts';

export * from '../../../database/decide/groups/decide.ts';

export const decideForGroup: typeof real.decideForGroup = (table, request, moment) => {
  const decided = real.decideForGroup(table, request, moment);
  if (typeof decided === 'string' || decided.kind !== 'position' || request.kind !== 'fail') return decided;
  const { position } = decided;
  const isCulpritUnknown = request.receipt.count === position.count;
  return isCulpritUnknown ? { ...decided, position: { ...position, isDead: true } } : decided;
};
