/** A caller who aborts is notified that its job was not added, although the batch is on its way. */
import * as real from '../../../../client/common/errors.ts';

export * from '../../../../client/common/errors.ts';

export const withOutcome: typeof real.withOutcome = (error, outcome) =>
  error.code === 'ABORTED' ? error : real.withOutcome(error, outcome);
