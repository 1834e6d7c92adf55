import { types } from 'node:util';

/** Under Jest, the errors of Node's own modules belong to another realm, so `instanceof` is not enough. */
export const messageOf = (error: unknown): string =>
  error instanceof Error || types.isNativeError(error) ? error.message : String(error);
