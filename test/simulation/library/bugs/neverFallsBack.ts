/** A socket that breaks is always replaced by another. Behind a gateway that limits messages, a large answer never arrives. */
export * from '../../../../client/limits.ts';

export const noSocketMsMin = 0;
