/** An `addAll` of several writes fails with the error of one of them, as if the others had not happened. */
import type * as real from '../../../../client/queues/adding/adding.ts';

export * from '../../../../client/queues/adding/adding.ts';

export const partly: typeof real.partly = (error) => error;
