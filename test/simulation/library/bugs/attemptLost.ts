/** A job's attempts lack its first failure. */
import * as real from '../../../../actors/protocol/jobs/messages.ts';

export * from '../../../../actors/protocol/jobs/messages.ts';

export const attemptsOf: typeof real.attemptsOf = (failed, outcome) => real.attemptsOf(failed.slice(1), outcome);
