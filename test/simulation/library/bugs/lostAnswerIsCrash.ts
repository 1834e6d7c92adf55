/** An embedded node charges a crash for each lease that it ends. */
import * as real from '../../../../server/embedded/goneLeases.ts';

export * from '../../../../server/embedded/goneLeases.ts';

export const endLeases: typeof real.endLeases = (streams, isMeant) => real.endLeases(streams, isMeant, true);
