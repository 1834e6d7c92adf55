/** A claim gets leases ahead, although another worker waits. */
import type * as real from '../../../../database/decide/groups/fairness.ts';

export * from '../../../../database/decide/groups/fairness.ts';

export const allowanceOf: typeof real.allowanceOf = (_, { leases = 1 }) => leases;
