/** The outbox's window ignores the size of jobs, so it lets a flood of large ones through at once. */
import type * as real from '../../../../client/queues/adding/outbox.ts';

export * from '../../../../client/queues/adding/outbox.ts';

export const weightOf: typeof real.weightOf = (count) => count;
