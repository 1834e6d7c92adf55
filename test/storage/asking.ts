import type { DiskCallback } from '../../actors/ports.ts';

/** A file of this size is large enough to be recycled. */
export const fileBytes = 1024 * 1024;

/** Makes a promise of a call to a disk. */
export const ask = <T>(call: (done: DiskCallback<T>) => void): Promise<T> =>
  new Promise((resolve, reject) =>
    call((outcome) => (outcome.ok ? resolve(outcome.value) : reject(new Error(outcome.error.message)))),
  );
