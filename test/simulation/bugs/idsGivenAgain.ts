/**
 * After a rescue, ids continue right after the end of the surviving log (R42). Lost messages had those ids, and clients have
 * seen them.
 */
export * from '../../../protocol/membership/rescue.ts';

export const leapFrom = (value: number): number => value + 1;
