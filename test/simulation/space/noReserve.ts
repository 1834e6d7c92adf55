/** A seeded bug: nodes accept new data until their disks are full, and leave no space for a trim (R38). */
export * from '../../../database/table/space.ts';

export const reserveOf = (): number => 0;
