/** The client takes every key for one that the nodes still know. So a write that is repeated after a long sleep is committed twice. */
export * from '../../../../client/common/limits.ts';

export const keyYoungMs = Infinity;
