/** A job keeps its unique key while it runs, so a change during that run is missed. */
import * as real from '../../../../actors/protocol/jobs/marks.ts';

export * from '../../../../actors/protocol/jobs/marks.ts';

export const withState: typeof real.withState = (mark, ...rest) => ({
  ...real.withState(mark, ...rest),
  unique: mark.unique,
});
