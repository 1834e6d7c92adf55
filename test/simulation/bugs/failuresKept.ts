/** Failures do not return to 0 when the position moves (R55). The messages after a dead letter become dead letters too. */

import * as real from '../../../database/decide/groups/leases.ts';

export * from '../../../database/decide/groups/leases.ts';

export const buried: typeof real.buried = (dying, message) => {
  const decided = real.buried(dying, message);
  const { failures, isDead, error } = dying;
  return { ...decided, position: { ...decided.position, failures, isDead, error } };
};
