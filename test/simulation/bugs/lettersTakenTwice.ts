/** The leader trusts a node that says a dead letter is open (R74). Two operators who replay it at once get it handled twice. */

import * as real from '../../../database/decide/groups/decide.ts';

export * from '../../../database/decide/groups/decide.ts';

export const decideForGroup: typeof real.decideForGroup = (table, request, moment) => {
  const decided = real.decideForGroup(table, request, moment);
  if (typeof decided === 'string' || decided.kind !== 'letters' || request.kind !== 'takeLetters') return decided;
  const taken = request.letters.map(({ offset, count, origin }) => ({
    waitsIn: table.named(origin ?? '')?.id ?? 0,
    offset,
    count,
  }));
  return { ...decided, taken };
};
