/** A step of a call on many jobs leaves one of them out, but counts it. */
import * as real from '../../../../database/decide/jobs/actions.ts';

export * from '../../../../database/decide/jobs/actions.ts';

export const planAction: typeof real.planAction = (table, request, ...rest) => {
  const plan = real.planAction(table, { ...request, jobs: request.jobs.slice(1) }, ...rest);
  return typeof plan === 'string' ? plan : { ...plan, count: plan.count + Math.min(1, request.jobs.length) };
};
