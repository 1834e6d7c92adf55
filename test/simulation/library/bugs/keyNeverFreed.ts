/** A job keeps its unique key while it runs, so a change during that run is missed. */
import * as real from '../../../../database/schema/jobMetadata.ts';

export * from '../../../../database/schema/jobMetadata.ts';

export const withState: typeof real.withState = (mark, ...rest) => ({
  ...real.withState(mark, ...rest),
  unique: mark.unique,
});
