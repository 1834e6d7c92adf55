/** A job that has used all its tries is ready again, and becomes a dead letter only when a worker claims it. */
import * as real from '../../../../database/table/groups/failures.ts';

export * from '../../../../database/table/groups/failures.ts';

export const afterFailure: typeof real.afterFailure = (...args) => {
  const position = real.afterFailure(...args);
  return position.isBackingOff === 'forLetter' ? { ...position, isBackingOff: false } : position;
};
