/**
 * A group gives up after one failure (R56). A failure with an unknown culprit counts against the lease's first message, which
 * may be healthy.
 */

import * as real from '../../../actors/protocol/groups/decide.ts';

export * from '../../../actors/protocol/groups/decide.ts';

export const decideForGroup: typeof real.decideForGroup = (table, request, moment) => {
  const decided = real.decideForGroup(table, request, moment);
  return typeof decided !== 'string' && decided.kind === 'group'
    ? { ...decided, row: { ...decided.row, tries: 1 } }
    : decided;
};
