/** A client's appends to one stream do not wait for each other. */
import type * as real from '../../../../client/queues/adding/order.ts';

export * from '../../../../client/queues/adding/order.ts';

export const streamKeysOf: typeof real.streamKeysOf = () => [];
