/** A worker handles all messages of a lease, however long that takes. Meanwhile it misses pauses, and other streams wait. */
export * from '../../../../client/common/limits.ts';

export const sliceMs = Number.POSITIVE_INFINITY;
