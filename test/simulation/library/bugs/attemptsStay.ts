/** A job's outcome forgets that it has attempts, so their stream is never deleted. */
import * as real from '../../../../actors/protocol/jobs/marks.ts';

export * from '../../../../actors/protocol/jobs/marks.ts';

export const withOutcome: typeof real.withOutcome = (...args) => ({
  ...real.withOutcome(...args),
  hasAttempts: undefined,
});
