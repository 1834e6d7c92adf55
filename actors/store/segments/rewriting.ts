/** Replaces a run of full files with one compacted file (R139). */
import type { DiskError, Failpoints } from '../../ports.ts';
import type { Pace } from './survey.ts';

export interface RewritePace extends Pace {
  readonly failpoints: Failpoints;
  /** The finished file waits until this is true. It is asked again after each rest. */
  mayExchange(): boolean;
}

export type RewriteOutcome =
  | { readonly kind: 'exchanged'; readonly bytes: number }
  /** A trim, a replacement of the log, damage or a stop came first. Nothing has changed. */
  | { readonly kind: 'cancelled' }
  | { readonly kind: 'failed'; readonly error: DiskError };
