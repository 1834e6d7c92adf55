/** A job's attempts lack its first failure. */
import * as real from '../../../../database/reading/jobMessages.ts';

export * from '../../../../database/reading/jobMessages.ts';

export const attemptsOf: typeof real.attemptsOf = (failed, outcome) => real.attemptsOf(failed.slice(1), outcome);
