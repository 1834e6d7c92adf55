/** A worker does not say that it holds many leases. So a crash costs each of them a try, even those that had not begun. */
export * from '../../../../client/common/limits.ts';

export const formatOfSharedLeases = Number.POSITIVE_INFINITY;
