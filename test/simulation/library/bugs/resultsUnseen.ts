/** A worker never notices that a handler reads a stream for which its lease has results. */
import type * as real from '../../../../client/workers/ownResults.ts';

export * from '../../../../client/workers/ownResults.ts';

export const writesTo: typeof real.writesTo = () => false;
