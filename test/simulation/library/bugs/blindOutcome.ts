/** An outcome does not expect the tail that was read. So a job can be both done and cancelled. */
import * as real from '../../../../client/queues/layout.ts';
import type { Append } from '../../../../client/types.ts';

export * from '../../../../client/queues/layout.ts';

export const lastAppend = (layout: real.Layout, stream: string, message: unknown): Append =>
  real.lastAppend(layout, stream, message);
