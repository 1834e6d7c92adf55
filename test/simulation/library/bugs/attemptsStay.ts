/** A job's outcome forgets that it has attempts, so their stream is never deleted. */
import * as real from '../../../../database/schema/jobMetadata.ts';

export * from '../../../../database/schema/jobMetadata.ts';

export const withOutcome: typeof real.withOutcome = (...args) => ({
  ...real.withOutcome(...args),
  hasAttempts: undefined,
});
