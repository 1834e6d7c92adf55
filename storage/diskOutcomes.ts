/** Turns the results of node:fs into those of the Disk port. */
import type { DiskCallback, DiskError } from '../actors/ports.ts';
import { explainDiskError, kindOf } from './diskErrors.ts';

export type Failure = { readonly ok: false; readonly error: DiskError };

export function failure(error: NodeJS.ErrnoException, name?: string, folder?: string): Failure {
  const kind = kindOf(error);
  const words = kind === 'failed' ? explainDiskError(error, folder) : error.message;
  return { ok: false, error: { kind, message: name === undefined ? words : `${name}: ${words}` } };
}
export const success = { ok: true, value: undefined } as const;

/** Adapts a node:fs callback that has no result to a DiskCallback. */
export const report =
  (done: DiskCallback, name?: string) =>
  (error: NodeJS.ErrnoException | null): void =>
    done(error ? failure(error, name) : success);
