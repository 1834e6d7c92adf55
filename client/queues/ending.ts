/** How a job has ended. */
export type Ending =
  | { readonly state: 'done'; readonly result?: unknown }
  | { readonly state: 'dead'; readonly error?: string }
  | { readonly state: 'cancelled' | 'skipped' | 'unknown' };
