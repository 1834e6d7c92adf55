/** A job that is cancelled stops counting against a limit at once, although its handler is still running. */
export * from '../../../../database/schema/groupRows.ts';

export const limitsConcurrency = (): boolean => false;
