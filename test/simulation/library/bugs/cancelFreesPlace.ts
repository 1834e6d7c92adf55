/** A job that is cancelled stops counting against a limit at once, although its handler is still running. */
export * from '../../../../actors/protocol/groups/rows.ts';

export const limitsConcurrency = (): boolean => false;
